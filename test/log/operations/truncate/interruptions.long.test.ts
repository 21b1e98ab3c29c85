import t from 'tap'
import { batches } from '../../../../protocol/records/batch.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { batch, DIR, LogWorld, threeSegments } from '../../world.ts'

const [END, CUT] = [40, 1]

/** Returns a committed log that takes two cuts, the second one inside a file that has been sent. */
async function filled(): Promise<LogWorld> {
  const w = new LogWorld()
  for (let offset = 0; offset < END; offset++) {
    w.append(batch({ producerId: 7, producerEpoch: 0, baseSequence: offset }))
    if (offset % 2 === 1) w.log.roll()
  }
  await w.log.flush()
  w.log.highWatermark = END
  w.log.segments[0]!.range(0, w.log.segments[0]!.sizeBytes, () => undefined)!.release()
  return w
}

const offsetsOn = (disk: MemoryDisk): number[] =>
  [...disk.files()]
    .flatMap(([path, bytes]) => (path.endsWith('.log') ? [...batches(bytes)] : []))
    .map(({ baseOffset }) => baseOffset)

function flawOf({ log, disk }: LogWorld): string | undefined {
  if (log.logEndOffset < CUT || [...log.batches()].length !== log.logEndOffset) return 'the log lacks records'
  if (log.producers.producers.get(7)?.lastSequence !== log.logEndOffset - 1) return 'the producer state is wrong'
  if (new Set(offsetsOn(disk)).size !== END) return 'records are neither in the log nor set aside'
  return disk.list(DIR).some(({ name }) => name.endsWith('.cut.deleted')) ? 'a copy is left' : undefined
}

t.test('a truncation that is given up at any step leaves a valid log, and a later one completes it', async (t) => {
  const ends = new Set<number>()
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const w = await filled()
    let left = steps
    isDone = await w.log.truncate({ kind: 'cut', to: CUT }, { keepAs: 'diverged', isWanted: () => left-- > 0 })
    ends.add(w.log.logEndOffset)
    const flaw = flawOf(w)
    await w.log.truncate({ kind: 'cut', to: CUT }, { keepAs: 'diverged' })
    t.same([flaw, flawOf(w), w.log.logEndOffset], [undefined, undefined, CUT], `after ${steps} steps`)
  }
  t.equal(ends.size, 3)
})

t.test('a truncation that is given up before its cut reports no loss', async (t) => {
  const w = await filled()
  const hasCopy = () => offsetsOn(w.disk).length > END
  t.notOk(await w.log.truncate({ kind: 'cut', to: END - 1 }, { keepAs: 'diverged', isWanted: () => !hasCopy() }))
  t.same([w.environment.setAside.list(), hasCopy(), w.log.logEndOffset], [[], false, END])
})

t.test('a kill or a power failure before any disk operation of a truncation leaves a valid log', async (t) => {
  const w = await filled()
  const disks: MemoryDisk[] = []
  w.disk.observer = () => disks.push(w.disk.copy())
  await w.log.truncate({ kind: 'cut', to: CUT }, { keepAs: 'diverged' })
  t.ok(disks.length > 80)
  for (const kind of ['written', 'synced', 'journaled'] as const) {
    const flaws = disks.flatMap((stored, at) => {
      const disk = stored.copy()
      disk.crash(kind)
      const flaw = flawOf(new LogWorld({}, { disk }))
      return flaw ? `operation ${at}: ${flaw}` : []
    })
    t.same(flaws, [], kind)
  }
})

t.test('the segments that a cut has set aside outlast a kill, a start and then a power failure', async (t) => {
  const w = await threeSegments()
  w.log.highWatermark = 0
  const disks: MemoryDisk[] = []
  w.disk.observer = () => disks.push(w.disk.copy())
  await w.log.truncate({ kind: 'cut', to: 3 }, { keepAs: 'diverged' })
  const stored = disks.map((disk) => {
    disk.crash('written')
    new LogWorld({}, { disk }).log.abandon()
    disk.crash('synced')
    return new Set(disk.paths().flatMap((path) => /\d+\.log$/.exec(path) ?? [])).size
  })
  t.same([...new Set(stored)], [3])
})

t.test('a cut that a start has seen after a kill is not undone by a later power failure', async (t) => {
  for (const to of [0, 1, 2, 3]) {
    const w = new LogWorld()
    for (let offset = 0; offset < 4; offset++) {
      if (offset === 2) w.log.roll()
      w.append(batch())
    }
    await w.log.flush()
    const disks: MemoryDisk[] = []
    w.disk.observer = () => disks.push(w.disk.copy())
    await w.log.truncate({ kind: 'cut', to })
    t.notOk(w.disk.list(DIR).some(({ name }) => name.includes('unsynced-cut')))
    const undone = disks.flatMap((disk, at) => {
      disk.crash('written')
      const seen = new LogWorld({}, { disk }).log.logEndOffset
      disk.crash('synced')
      return new LogWorld({}, { disk }).log.logEndOffset > seen ? at : []
    })
    t.same(undone, [], `to ${to}`)
  }
})
