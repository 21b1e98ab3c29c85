import t from 'tap'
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
