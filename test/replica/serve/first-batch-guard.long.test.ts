import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { startCluster } from '../../../src/index.ts'
import { batchOf, Wire } from '../../api/harness.ts'
import { eventually } from '../../until.ts'

t.test('a new producer is guarded although the broker has forgotten a producer with a higher id', async (t) => {
  await using cluster = await startCluster({ brokers: 3, topics: { orders: 1 } })
  const wires = await Promise.all(
    [1, 2].map((id) => Wire.open(Number(cluster.node(id).bootstrapServers.split(':').at(-1)))),
  )
  const [first, second] = wires as [Wire, Wire]
  for (const wire of wires) {
    t.teardown(() => wire.close())
    await wire.send(API_KEY.API_VERSIONS, 3, { clientSoftwareName: 'apache-kafka-java', clientSoftwareVersion: '4' })
  }
  const newId = async (wire: Wire) => {
    const ask = () => wire.send(API_KEY.INIT_PRODUCER_ID, 1, { transactionalId: null, transactionTimeoutMs: 1 })
    return Number((await eventually(ask, ({ errorCode }) => errorCode === ErrorCode.NONE)).producerId)
  }
  const send = async (producerId: number, baseSequence: number) => {
    const records = batchOf(['a'], { producerId, producerEpoch: 0, baseSequence })
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
    const { responses } = await first.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 60_000, topicData })
    return responses[0]!.partitionResponses[0]!.errorCode
  }
  // Each broker takes its block of ids at its first request.
  const [lower, higher] = [
    { wire: first, id: await newId(first) },
    { wire: second, id: await newId(second) },
  ].sort((one, other) => one.id - other.id)
  await cluster.moveLeader('orders', 0, 1)
  t.equal(await send(higher!.id, 0), ErrorCode.NONE)
  await cluster.reset()
  for (const leader of [2, 1]) await cluster.moveLeader('orders', 0, leader)
  const newest = await newId(lower!.wire)
  t.ok(newest < higher!.id, 'the newest producer has a lower id than the forgotten one')
  t.equal(await send(newest, 1), ErrorCode.NOT_LEADER_OR_FOLLOWER, 'its first batch may be at the former leader')
  t.same([await send(newest, 0), await send(newest, 1)], [ErrorCode.NONE, ErrorCode.NONE])
})
