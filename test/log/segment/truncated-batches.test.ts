import t from 'tap'
import { BatchView } from '../../../protocol/records/batch.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { batchOf, cutAtOnce, flipBit, holesOf, LogWorld, offsetsIn } from '../world.ts'

/** Returns a flushed log of the offsets 0 to 3, in leader epoch 0. */
async function filled(): Promise<LogWorld> {
  const w = new LogWorld({ 'index.interval.bytes': 1 })
  for (let i = 0; i < 4; i++) w.append(batchOf(100))
  await w.log.flush()
  return w
}

t.test('replaced batches count again when a repair takes them from another replica', async (t) => {
  const w = await filled()
  const copy = [...w.log.batches()].map((bytes) => BatchView.at(Buffer.from(bytes)))
  cutAtOnce(w.log, 2)
  for (let i = 0; i < 2; i++) w.append(batchOf(100), { leaderEpoch: 1 })
  w.log.roll()
  for (const at of [290, 390]) flipBit(w.disk, w.log.segments[0]!.path, at)
  await w.log.repair.examine(w.log.segments[0]!)
  t.ok(w.log.repair.hasReplaced(copy[2]!))
  const read = async (offset: number, end: number) => ({ batches: copy.slice(offset, end), next: end })
  await w.log.repair.run({ read }, w.log.damage.ranges)
  const log = w.reopenUnclean()
  t.same([holesOf(log), offsetsIn(log)], [[], [0, 1, 2, 3]])
})

t.test(
  'batches that return under later segments are a loss if a start had missed them, and none after a cut',
  async (t) => {
    for (const wasLost of [false, true]) {
      const w = await filled()
      const { path } = w.log.segments[0]!
      const before = w.disk.peek(path)
      if (wasLost) {
        w.disk.tamper(path, before.subarray(0, 200))
        w.reopenUnclean({ lastWriter: 'us', recoveryPoint: 4, highWatermark: 4 }).damage.losses.noteLeading(2)
      } else cutAtOnce(w.log, 2)
      w.log.roll()
      w.append(batchOf(100), { leaderEpoch: 1 })
      await w.log.flush()
      w.disk.tamper(path, before)
      w.reopenUnclean({ lastWriter: 'us' })
      t.match(w.environment.setAside.list(), [{ start: 2, end: 4, reason: wasLost ? 'diverged' : 'unconfirmed' }])
    }
  },
)

t.test('a start that may not open an index takes no segment for one from before a truncation', async (t) => {
  const w = await filled()
  cutAtOnce(w.log, 2)
  w.append(batchOf(100), { leaderEpoch: 1 })
  w.log.roll()
  await w.log.close()
  /** Returns how often the start has opened the index. */
  const start = (failing: number): number => {
    const disk = w.disk.copy()
    let opens = 0
    disk.open = (file, options) => {
      if (file.endsWith('00.index') && ++opens === failing) throw new DiskError('EMFILE', 'too many open files')
      return MemoryDisk.prototype.open.call(disk, file, options)
    }
    new LogWorld({}, { disk, clean: true, recoveryPoint: 3 }).log.abandon()
    return opens
  }
  const opens = start(0)
  t.ok(opens > 1)
  for (let failing = 1; failing <= opens; failing++) t.throws(() => start(failing), { code: 'EMFILE' })
})
