import t from 'tap'
import { silentLogger } from '../../src/base/logger.ts'
import { createLogEnvironment } from '../../src/log/environment.ts'
import { MetadataLog } from '../../src/quorum/metadata-log.ts'
import { snapshotBatches } from '../../src/quorum/snapshot.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'

/** Returns a metadata log on a memory disk, with nine records in several segments. */
function filled() {
  const disk = new MemoryDisk()
  const time = new ManualTime()
  const system = { clock: time, timers: time, random: new SeededRandom(1), disk }
  const open = () =>
    new MetadataLog({
      environment: createLogEnvironment(system, silentLogger),
      dir: '/meta',
      isController: true,
      hasOtherControllers: true,
      config: { 'metadata.log.segment.bytes': 200, 'metadata.log.segment.ms': 1e9 },
    })
  const log = open()
  for (let i = 0; i < 9; i++) {
    log.appendRecords([{ type: 'TopicRecord', version: 0, value: { name: `t${i}`, topicId: log.log.topicId } }], 1)
  }
  const { path, baseOffset } = log.log.segments[1]!
  /** Simulates a power failure that leaves the log's second segment empty, and then reopens the log. */
  const reopen = () => {
    log.log.abandon()
    disk.open(path).truncate(0)
    return open()
  }
  return { log, holeOffset: baseOffset, reopen }
}

t.test('if a power failure loses the end of a segment, the later segments are removed too', async (t) => {
  const { holeOffset, reopen } = filled()
  t.equal(reopen().endOffset, holeOffset)
})

t.test(
  'if the log is truncated and appended to while a disk read is pending, the read does not return the new records',
  async (t) => {
    const log = filled().reopen()
    const read = log.read({ offset: 0, maxBytes: 1000 })
    log.truncateTo(0)
    log.appendRecords([{ type: 'TopicRecord', version: 0, value: { name: 'new', topicId: log.log.topicId } }], 2)
    t.same(await read, [])
    t.equal((await log.read({ offset: 0, maxBytes: 1000 })).length, 1)
  },
)

async function addSnapshot(log: MetadataLog, offset: number): Promise<void> {
  const writer = log.snapshots.create({ offset, epoch: 1 })
  const options = { records: [], voters: undefined, lastTimestamp: 0, nowMs: 0, epoch: 1 }
  for (const batch of snapshotBatches(options)) writer.write(batch)
  await writer.finish(() => true)
}

t.test(
  'if a power failure empties a segment in the middle of the log and no snapshot covers all of its records, the later segments are removed',
  async (t) => {
    const { log, holeOffset, reopen } = filled()
    t.ok(log.log.segments[2]!.baseOffset > holeOffset + 1)
    await addSnapshot(log, holeOffset + 1)
    const { startOffset, endOffset } = reopen()
    t.same([startOffset, endOffset], [holeOffset + 1, holeOffset + 1])
  },
)

t.test(
  'if a power failure empties a segment in the middle of the log but a snapshot covers all of its records, the records after the snapshot are kept',
  async (t) => {
    const { log, reopen } = filled()
    await addSnapshot(log, 7)
    const { startOffset, endOffset } = reopen()
    t.same([startOffset, endOffset], [7, 9])
  },
)
