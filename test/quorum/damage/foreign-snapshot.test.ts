import t from 'tap'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { record } from '../../../src/metadata/record.ts'
import { contradiction } from '../../../src/quorum/damage/foreign-snapshot.ts'
import { LogFiles, registration } from '../log-files.ts'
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

t.test('a snapshot is foreign if it takes back a committed registration or producer id', async (t) => {
  const files = new LogFiles()
  files.segment(0, [1, producerIdsUpTo(1000n), registration('a', 2n), registration('uncommitted', 3n)])
  files.progress.save({ committed: { epoch: 1, endOffset: 3, timestamp: 7 } })
  const log = files.open()
  const isForeign = (broker: MetadataRecord, ids = 1000n) =>
    contradiction(log, [producerIdsUpTo(ids), broker]) !== undefined
  t.strictSame(
    [1n, 2n, 3n].map((epoch) => isForeign(registration('b', epoch))),
    [true, true, false],
  )
  t.strictSame(
    [999n, 1000n].map((ids) => isForeign(registration('a', 2n), ids)),
    [true, false],
  )
  t.equal(isForeign(registration('b', 1n, { brokerId: 2 })), false)
})
