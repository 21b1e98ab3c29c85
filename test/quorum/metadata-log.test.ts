import t from 'tap'
import { batches } from '../../protocol/records/batch.ts'
import { DiskError } from '../../src/base/disk.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createLogEnvironment } from '../../src/log/shared/environment.ts'
import { MetadataLog } from '../../src/quorum/metadata-log.ts'
import { snapshotBatches } from '../../src/quorum/snapshot.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { topic } from './cluster.ts'
import { flip } from './damage/harness.ts'
import { LogFiles } from './log-files.ts'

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
    await log.truncateTo(0)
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

/** Returns a log with the offsets 2 to 4 in epoch 2, and a snapshot of the earlier ones. */
function stored() {
  const files = new LogFiles()
  files.snapshot(0, [], { epoch: 0 })
  files.snapshot(2, [topic('a')])
  const file = files.segment(2, [2, topic('b'), topic('c')])
  return { disk: files.disk, file, log: files.open() }
}

t.test('a log lacks a batch unless it has the same end, epoch and time, or a snapshot covers it', async (t) => {
  const { log } = stored()
  const { timestamp: now } = log.appendRecords([topic('d'), topic('e')], 2)
  for (const [epoch, endOffset, timestamp, expected] of [
    [9, 2, 9, false],
    [2, 3, 7, false],
    [1, 3, 7, true],
    [2, 5, 8, true],
    [2, 6, now, true],
    [2, 7, now, false],
    [2, 8, now, true],
  ] as const)
    t.equal(log.lacks({ epoch, endOffset, timestamp }), expected, `${epoch} ${endOffset} ${timestamp}`)
})

t.test(
  'a batch that is damaged after the start is neither served nor replayed, and proves no other history',
  async (t) => {
    for (const [field, position] of Object.entries({ offset: 7, timestamp: 40 })) {
      const { disk, file, log } = stored()
      flip(disk, file, [...batches(disk.peek(file))][2]!.start + position, 8)
      const damaged = { name: 'DamagedMetadataError' }
      t.equal(log.lacks({ epoch: 2, endOffset: 5, timestamp: 7 }), false, field)
      t.throws(() => [...log.batches(2)], damaged, field)
      await t.rejects(log.read({ offset: 4, maxBytes: 1000 }), damaged, field)
    }
  },
)

t.test('an epoch from before the log ends with the oldest snapshot', async (t) => {
  t.strictSame(stored().log.endOfEpoch(1), { epoch: 1, endOffset: 2 })
})

t.test('the snapshot of a formatted directory is not served, and ends no epoch', async (t) => {
  const files = new LogFiles()
  files.snapshot(0, [], { epoch: 0 })
  const log = files.open()
  t.equal(log.snapshotSize({ offset: 0, epoch: 0 }), undefined)
  t.strictSame(log.endOfEpoch(1), { epoch: 0, endOffset: 0 })
})

t.test('a snapshot that is damaged after the start is not loaded, and counts as old', async (t) => {
  const {
    disk,
    log: { snapshots },
  } = stored()
  const id = snapshots.latest!
  flip(disk, snapshots.pathOf(id), 30)
  t.throws(() => snapshots.records(id), { name: 'DamagedMetadataError' })
  t.equal(snapshots.timestampOf(id), 0)
})

t.test('a batch whose epoch is damaged after the start is served and replayed with its true epoch', async (t) => {
  const { disk, file, log } = stored()
  flip(disk, file, [...batches(disk.peek(file))][2]!.start + 15, 8)
  const [served] = batches(Buffer.concat(await log.read({ offset: 4, maxBytes: 1000 })))
  const [replayed] = log.batches(4)
  t.strictSame([served!.partitionLeaderEpoch, replayed!.epoch], [2, 2])
})

t.test('segments that a snapshot replaces during a truncation are removed after it', async (t) => {
  const log = filled().reopen()
  const end = log.endOffset
  await addSnapshot(log, end)
  log.appendRecords([topic('d')], 2)
  const truncating = log.truncateTo(end)
  t.ok(log.log.isTruncating)
  log.startAt(end, { rolls: true })
  await truncating
  t.same([log.startOffset, log.endOffset, log.log.sizeBytes], [end, end, 0])
})

t.test('a read that fails during a truncation is no damage', async (t) => {
  const { log } = stored()
  log.log.read = () => Promise.reject(new DiskError('EIO', 'the file is shorter'))
  const read = log.read({ offset: 4, maxBytes: 1000 })
  await log.truncateTo(4)
  t.same(await read, [])
})

t.test('a close notes the end of the log as synced, unless the log has failed', async (t) => {
  for (const hasFailed of [false, true]) {
    const { log } = stored()
    await log.flush()
    log.appendRecords([topic('d')], 2)
    await log.log.flush()
    if (hasFailed) log.log.fail(new DiskError('EIO', 'cannot write'))
    await log.close()
    t.equal(log.progress.current.synced.endOffset, hasFailed ? 5 : 6)
  }
})
