import t from 'tap'
import { futureDirName } from '../../../../src/log/file-names.ts'
import type { LogOptions } from '../../../../src/log/log.ts'
import { batchOf, failOn, flipBit, LogWorld, NOW_MS } from '../../world.ts'

const MINUTE_MS = 60_000

/**
 * Creates a log of 400-byte batches that are all below the high watermark. Each batch has its own segment, and the
 * timestamps of the batches are one minute apart.
 */
function filled(config: Record<string, unknown>, count = 6, options: Partial<LogOptions> = {}): LogWorld {
  const w = new LogWorld({ 'internal.segment.bytes': 500, ...config }, options)
  for (let i = 0; i < count; i++) w.append(batchOf(400, { timestamp: NOW_MS + i * MINUTE_MS }))
  w.log.highWatermark = count
  return w
}

t.test(
  'retention removes the oldest segments as long as the remaining log is at least retention.bytes in size',
  async (t) => {
    const w = filled({ 'retention.bytes': 1000 })
    t.equal(w.log.applyRetention(), 3 * 400)
    t.equal(w.log.logStartOffset, 3)
    t.equal(w.log.sizeBytes, 1200)
    t.equal(w.log.applyRetention(), 0)
    w.log.config = { ...w.log.config, 'retention.bytes': 800 }
    t.equal(w.log.applyRetention(), 400, 'a change takes effect with the next check')
  },
)

t.test('retention removes segments whose newest record is older than retention.ms', async (t) => {
  const w = filled({ 'retention.ms': 10 * MINUTE_MS })
  await w.time.run(12 * MINUTE_MS)
  t.equal(w.log.applyRetention(), 2 * 400, 'a record of exactly that age stays')
  t.equal(w.log.logStartOffset, 2)
})

t.test('a log whose records have all expired is empty and keeps its end offset', async (t) => {
  const w = filled({ 'retention.ms': 1000 })
  await w.time.run(60 * MINUTE_MS)
  t.equal(w.log.applyRetention(), 6 * 400)
  t.equal(w.log.logStartOffset, 6)
  t.equal(w.log.segments.length, 1)
  t.equal(w.log.applyRetention(), 0)
  t.equal(w.append(batchOf(400)).firstOffset, 6)
  await w.reopenClean({ logStartOffset: 6 })
  t.equal(w.log.logEndOffset, 7)
})

t.test('retention does not remove records above the high watermark', async (t) => {
  const w = filled({ 'retention.ms': 1000, 'retention.bytes': 0 })
  w.log.highWatermark = 3
  await w.time.run(60 * MINUTE_MS)
  t.equal(w.log.applyRetention(), 3 * 400)
  t.equal(w.log.logStartOffset, 3)
})

t.test(
  'segments below the log start offset are always removed, but other segments are removed only if cleanup.policy includes delete',
  async (t) => {
    for (const policy of [['delete'], ['compact'], ['compact', 'delete'], []]) {
      const w = filled({ 'cleanup.policy': policy, 'retention.ms': -1, 'retention.bytes': 2000 })
      w.log.advanceLogStart(3)
      t.equal(w.log.applyRetention(), 3 * 400, policy.join())
      w.log.config = { ...w.log.config, 'retention.bytes': 0 }
      t.equal(w.log.applyRetention(), policy.includes('delete') ? 3 * 400 : 0, policy.join())
    }
  },
)

t.test('the age of a segment without timestamps is taken from the modification time of its file', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 500, 'retention.ms': MINUTE_MS })
  for (let i = 0; i < 3; i++) {
    w.append(batchOf(400, { timestamp: -1 }))
    await w.time.run(MINUTE_MS)
  }
  w.log.highWatermark = 3
  t.equal(w.log.applyRetention(), 2 * 400)
})

t.test(
  'when a log is copied to another log directory, the copy ignores retention.ms and deletes only segments below the log start offset',
  async (t) => {
    const dir = `/data/${futureDirName({ topic: 't', partition: 0 }, '0'.repeat(32))}`
    const w = filled({ 'retention.ms': 1000 }, 6, { dir })
    await w.time.run(60 * MINUTE_MS)
    t.equal(w.log.applyRetention(), 0)
    w.log.advanceLogStart(2)
    t.equal(w.log.applyRetention(), 2 * 400)
  },
)

t.test('a damaged last segment is as old as the empty one after it, whatever its intact records say', async (t) => {
  const w = new LogWorld({ 'retention.ms': 1000 })
  for (const timestamp of [NOW_MS - 5000, NOW_MS]) w.append(batchOf(100, { timestamp }))
  w.log.roll()
  flipBit(w.disk, w.log.segments[0]!.path, 190)
  w.disk.remove(w.log.segments[0]!.offsetIndex.path)
  await w.reopenClean({ highWatermark: 2 })
  await w.time.run(1000)
  t.equal(w.log.applyRetention(), 0)
  await w.time.run(1)
  t.equal(w.log.applyRetention(), 200)
})

t.test('a disk error in the delayed deletion of a segment takes the log offline', async (t) => {
  const w = filled({})
  w.log.removeOldest(1)
  failOn(w.disk, 'remove', /\.deleted$/, 'EIO')
  await w.time.run(MINUTE_MS + 1)
  t.equal(w.log.failure?.code, 'EIO')
})
