import t from 'tap'
import type { AddPartitionsToTxnRequest } from '../../../protocol/api/24-add-partitions-to-txn.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { TRANSACTION_STATE_TOPIC } from '../../../src/api/internal-topics.ts'
import type { TransactionRequests } from '../../../src/coordinator/transaction/ports.ts'
import type { MetadataImage } from '../../../src/metadata/image.ts'
import { Connector } from '../../../src/net/connector.ts'
import { BrokerClient } from '../../../src/node/broker/broker-client.ts'
import { TransactionCoordinators } from '../../../src/node/broker/transaction-coordinators.ts'
import { apiVersionsReply, memoryServer } from '../../net/harness.ts'

const REQUEST = { transactionalId: 'tx', producerId: 1, producerEpoch: 0, partitions: [{ topic: 't', partition: 0 }] }
const IMAGE = {
  topics: { byName: new Map([[TRANSACTION_STATE_TOPIC, { partitions: new Map([[0, { leader: 2 }]]) }]]) },
  cluster: { brokers: new Map([[2, { endpoints: [{ name: 'INTER', host: 'localhost', port: 9092 }] }]]) },
} as unknown as MetadataImage

/** Asks a coordinator that has AddPartitionsToTxn up to `newest` to verify, and to add. */
async function ask(newest: number, request: typeof REQUEST) {
  const { system, time } = await memoryServer({
    dispatch: (incoming) => apiVersionsReply(incoming, [[API_KEY.ADD_PARTITIONS_TO_TXN, 0, newest]]),
  })
  const warnings: string[] = []
  const connector = Object.assign(new Connector(system), { warn: (reason: string) => warnings.push(reason) })
  const node = { nodeId: 1, image: () => IMAGE }
  const client = new BrokerClient({
    ...node,
    clientId: 'test',
    listener: 'INTER',
    connector,
    callLocal: async () => {},
  })
  const local = { partitionFor: () => 0 } as unknown as TransactionRequests
  const coordinators = new TransactionCoordinators({ ...node, client, local })
  const [verified, added] = await Promise.allSettled([
    coordinators.verify(request),
    coordinators.add(request),
    time.run(10),
  ])
  client.close()
  return { verified, added, warnings }
}

t.test(
  'a coordinator older than Apache Kafka 3.5 lets a write pass unverified, but never without being added',
  async (t) => {
    const { verified, added, warnings } = await ask(3, REQUEST)
    t.same(verified, { status: 'fulfilled', value: [ErrorCode.NONE] })
    t.equal(added.status, 'rejected')
    t.same(warnings, [])
  },
)

t.test('a request that cannot be encoded fails with a warning, and is no sign of an old coordinator', async (t) => {
  for (const newest of [4, 5]) {
    const { verified, added, warnings } = await ask(newest, { ...REQUEST, producerEpoch: 2 ** 15 })
    t.same([verified.status, added.status], ['rejected', 'rejected'])
    t.match(warnings[0], /^cannot encode a request to localhost:9092: .*producerEpoch/)
  }
})

function answeredBy(respond: (request: AddPartitionsToTxnRequest) => object): TransactionCoordinators {
  const sendAlone = async (_brokerId: number, _key: number, request: AddPartitionsToTxnRequest) => respond(request)
  const local = { partitionFor: () => 0 } as unknown as TransactionRequests
  return new TransactionCoordinators({
    nodeId: 1,
    image: () => IMAGE,
    client: { sendAlone } as unknown as BrokerClient,
    local,
  })
}

const resultOf = (transactionalId: string, name: string, partitionIndex: number, partitionErrorCode = 0) => ({
  transactionalId,
  topicResults: [{ name, resultsByPartition: [{ partitionIndex, partitionErrorCode }] }],
})

t.test('a fenced producer does not get the result of its successor, which waits in the same queue', async (t) => {
  const { NONE, PRODUCER_FENCED } = ErrorCode
  const sent: string[] = []
  const coordinators = answeredBy(({ transactions }) => {
    sent.push(transactions.map(({ transactionalId }) => transactionalId).join(''))
    const resultsByTransaction = transactions.map(({ transactionalId, producerEpoch }) =>
      resultOf(transactionalId, 't', 0, producerEpoch === 1 ? NONE : PRODUCER_FENCED),
    )
    return { errorCode: NONE, resultsByTransaction }
  })
  const add = (transactionalId: string, producerEpoch: number) =>
    coordinators.add({ ...REQUEST, transactionalId, producerEpoch })
  for (const id of 'abcd') void add(id, 1)
  t.same(await Promise.all([add('x', 1), add('x', 0), add('y', 0)]), [[NONE], [PRODUCER_FENCED], [PRODUCER_FENCED]])
  t.same(sent, ['a', 'b', 'c', 'd', 'xy', 'x'])
})

t.test('a partition is not verified by a response that fails as a whole, or that omits it', async (t) => {
  const errorCode = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
  t.same(await answeredBy(() => ({ errorCode, resultsByTransaction: [] })).verify(REQUEST), [errorCode])
  for (const other of [resultOf('other', 't', 0), resultOf('tx', 'other', 0), resultOf('tx', 't', 1)]) {
    const coordinators = answeredBy(() => ({ errorCode: ErrorCode.NONE, resultsByTransaction: [other] }))
    await t.rejects(coordinators.verify(REQUEST), { message: /did not answer for t-0/ })
  }
})
