import t from 'tap'
import { API_KEY, type ApiKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { startCluster } from '../../src/entry/library/start-cluster.ts'
import { batchOf, type RequestOf, type ResponseOf, valuesOf, Wire } from '../api/harness.ts'
import { eventually } from '../until.ts'

const PARTITIONS = [0, 1, 2]
const READ_COMMITTED = 1
const transactionalId = 'billing'

t.test('a transaction goes on after its coordinator was killed, and is committed in all partitions', async (t) => {
  const cluster = await startCluster({ topics: { orders: { partitions: PARTITIONS.length } } })
  t.teardown(() => cluster.stop())
  const living = () => [1, 2, 3].map((id) => cluster.node(id)).filter(({ isRunning }) => isRunning)

  const ask = async <Key extends ApiKey>(id: number, key: Key, version: number, body: RequestOf<Key>) => {
    const wire = await Wire.open(cluster.node(id).port)
    try {
      return (await wire.send(key, version, body)) as ResponseOf<Key>
    } finally {
      wire.close()
    }
  }
  const coordinator = async (): Promise<number> => {
    const body = { keyType: 1, coordinatorKeys: [transactionalId] }
    const { coordinators } = await ask(living()[0]!.id, API_KEY.FIND_COORDINATOR, 4, body)
    if (coordinators[0]!.errorCode !== ErrorCode.NONE) throw new Error('there is no coordinator yet')
    return coordinators[0]!.nodeId
  }
  const leaderOf = async (partition: number): Promise<number> => {
    const { topics } = await ask(living()[0]!.id, API_KEY.METADATA, 9, { topics: [{ name: 'orders' }] })
    return topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)!.leaderId
  }

  const { producerId, producerEpoch } = await eventually(
    async () =>
      ask(await coordinator(), API_KEY.INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 60_000 }),
    ({ errorCode }) => errorCode === ErrorCode.NONE,
  )
  const producer = { transactionalId, producerId, producerEpoch }
  const produce = async (partition: number, baseSequence: number, value: string) => {
    const batch = { producerId: Number(producerId), producerEpoch, baseSequence, isTransactional: true }
    const partitionData = [{ index: partition, records: batchOf([value], batch) }]
    const topicData = [{ name: 'orders', partitionData }]
    const body = { transactionalId, acks: -1, timeoutMs: 5000, topicData }
    await eventually(
      async () => ask(await leaderOf(partition), API_KEY.PRODUCE, 12, body),
      ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode === ErrorCode.NONE,
    )
  }
  // Each partition's leader asks the transaction coordinator to add that partition to the transaction. The request goes
  // over the network, unless the leader is on the same node as the coordinator.
  for (const partition of PARTITIONS) await produce(partition, 0, `before-${partition}`)

  await cluster.node(await coordinator()).kill()
  for (const partition of PARTITIONS) await produce(partition, 1, `after-${partition}`)
  const ended = await eventually(
    async () => ask(await coordinator(), API_KEY.END_TXN, 5, { ...producer, committed: true }),
    ({ errorCode }) => errorCode === ErrorCode.NONE,
  )
  t.match(ended, { producerId, producerEpoch: producerEpoch + 1 })

  for (const partition of PARTITIONS) {
    const partitions = [{ partition, fetchOffset: 0, partitionMaxBytes: 1 << 20 }]
    const topics = [{ topic: 'orders', partitions }]
    const body = { isolationLevel: READ_COMMITTED, maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
    const { responses } = await eventually(
      async () => ask(await leaderOf(partition), API_KEY.FETCH, 11, body),
      ({ responses }) => (responses[0]!.partitions[0]!.records?.length ?? 0) > 0,
    )
    const { records, abortedTransactions } = responses[0]!.partitions[0]!
    t.strictSame(valuesOf(records).slice(0, 2), [`before-${partition}`, `after-${partition}`])
    t.notOk(abortedTransactions?.length)
  }
  const described = await ask(await coordinator(), API_KEY.DESCRIBE_TRANSACTIONS, 0, {
    transactionalIds: [transactionalId],
  })
  t.match(described.transactionStates, [{ errorCode: ErrorCode.NONE, producerId, producerEpoch: producerEpoch + 1 }])
})
