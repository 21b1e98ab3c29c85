import t from 'tap'
import { batch, configWith, cutAtOnce, LogWorld } from '../../world.ts'

const COMPACT = { 'cleanup.policy': ['compact'] }
const LIMITS = { maxKeyBytes: 1000, loadFactor: 0.9, maxBytesPerSecond: Number.MAX_VALUE }

t.test('a compaction that is interrupted at any await is cancelled, and replaces no further segment', async (t) => {
  const changes: ((w: LogWorld) => unknown)[] = [
    ({ log }) => cutAtOnce(log, 1),
    ({ log }) => log.truncateFullyAndStartAt(5),
    ({ log }) => log.removeOldest(1),
    ({ log }) => log.relocate('/data/u-0'),
    ({ log }) => log.abandon(),
    ({ log }) => log.compaction.cancel(),
  ]
  for (const change of changes) {
    let awaits = 0
    for (; ; awaits++) {
      const w = new LogWorld(COMPACT)
      w.append(batch({ key: 'a', valueBytes: 1 }))
      w.log.roll()
      w.append(batch({ key: 'a', valueBytes: 1 }))
      // Compaction drops this batch and leaves a gap, which costs another sync.
      w.append(batch({ key: 'b', valueBytes: 2000 }))
      w.log.roll()
      w.append(batch({ key: 'b', valueBytes: 1 }))
      w.log.highWatermark = 4
      w.log.roll()
      await w.log.flush()
      w.log.config = configWith({ ...COMPACT, 'internal.segment.bytes': 2220 })
      const compacting = w.log.compaction.run(w.log.compaction.plan(), { ...LIMITS, slices: w.slices })
      for (let i = 0; i < awaits; i++) await undefined
      if (w.log.compactedTo === 4) break
      change(w)
      const segments = [...w.log.segments]
      const error = await compacting.catch((error) => error)
      await w.time.settle()
      const isReplaced = w.log.segments.some((segment) => !segments.includes(segment))
      const leftovers = w.log.isClosed ? [] : w.disk.paths().filter((name) => name.endsWith('.cleaned'))
      w.log.abandon()
      const isCancelled = t.strictSame(
        [error?.name, isReplaced, leftovers, w.environment.files.size],
        ['CompactionCancelled', false, [], 0],
        `${change} at await ${awaits}`,
      )
      if (!isCancelled) break
    }
    t.ok(awaits > 10)
  }
})
