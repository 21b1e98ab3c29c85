import t from 'tap'
import { record } from '../../../src/metadata/record.ts'
import { create, running, SNAPSHOT_EACH_BATCH } from './harness.ts'

const producerIdsUpTo = (nextProducerId: bigint) =>
  record('ProducerIdsRecord', 0, { brokerId: 1, brokerEpoch: 0n, nextProducerId })

t.test("a node that knows of producer ids catches up from its leader's snapshot", async (t) => {
  const { cluster, leader, third } = await running({
    config: { ...SNAPSHOT_EACH_BATCH, 'metadata.max.retention.bytes': 0, 'metadata.log.segment.ms': 1 },
  })
  void leader.quorum.append([producerIdsUpTo(1000n)])
  await create(cluster, 'd')
  await cluster.settled()
  const end = third.quorum.nextOffset
  third.kill()
  await create(cluster, 'e', 'f')
  await cluster.until(() => leader.quorum.log.logStartOffset > end, 'the deletion of the records that the node lacks')
  third.start()
  await cluster.until(() => third.failure !== undefined || third.names.length === 6)
  t.same([third.failure, third.names.join('')], [undefined, 'abcdef'])
})
