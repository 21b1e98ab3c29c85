import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { MetadataImage } from '../../../src/metadata/image.ts'
import type { BrokerClient } from '../../../src/node/broker/broker-client.ts'
import { markerPorts } from '../../../src/node/broker/transaction-markers.ts'

t.test('a marker counts as written only by the result for its own producer and partition', async (t) => {
  const resultOf = (producerId: bigint, name: string, partitionIndex: number, errorCode = 0) => ({
    producerId,
    topics: [{ name, partitions: [{ partitionIndex, errorCode }] }],
  })
  const markers = [resultOf(8n, 't', 0), resultOf(7n, 'other', 0), resultOf(7n, 't', 1)]
  const ports = markerPorts(
    { sendAlone: async () => ({ markers }) } as unknown as BrokerClient,
    () => ({}) as MetadataImage,
  )
  const marker = {
    producerId: 7,
    producerEpoch: 1,
    isCommit: true,
    coordinatorEpoch: 0,
    transactionVersion: 2,
    partitions: [{ topic: 't', partition: 0 }],
  } as const
  await t.rejects(ports.write(2, [marker]), { message: 'broker 2 did not answer for t-0' })
  markers.push(resultOf(7n, 't', 0, ErrorCode.NOT_ENOUGH_REPLICAS))
  t.same(await ports.write(2, [marker]), [[ErrorCode.NOT_ENOUGH_REPLICAS]])
})
