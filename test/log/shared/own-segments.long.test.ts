import * as fc from 'fast-check'
import t from 'tap'
import { segmentFile } from '../../../src/log/file-names.ts'
import { runAtOnce } from '../../../src/log/files/disk-work.ts'
import { readSegmentEnds } from '../../../src/log/shared/own-segments.ts'
import { CountingDisk } from '../counting-disk.ts'
import { batchOf, cutAtOnce, DIR, LogWorld, NOW_MS, threeSegments } from '../world.ts'

const FILE = '/data/own-segment-checkpoint'
const list = (w: LogWorld) => w.environment.ownSegments.list('/data', [w.log])

let written = 0
function append(w: LogWorld, count = 1): void {
  for (let i = 0; i < count; i++) w.append(batchOf(100, { timestamp: NOW_MS + written++ }))
  w.log.highWatermark = w.log.logEndOffset
}

function listedLog(preallocate = false): LogWorld {
  const w = new LogWorld({ 'internal.segment.bytes': 300, preallocate })
  list(w)
  return w
}

const isForeignAfterKill = (w: LogWorld, logStartOffset = w.log.logStartOffset) =>
  w.reopenUnclean({ logStartOffset }).hadForeignFiles

t.test('no change that a log makes itself looks foreign after a kill', async (t) => {
  const within = ({ log }: LogWorld, n: number) => Math.min(log.logStartOffset + n, log.logEndOffset)
  const steps: Record<string, (w: LogWorld, n: number) => unknown> = {
    append,
    cut: (w, n) => cutAtOnce(w.log, within(w, n)),
    hide: (w, n) => w.log.advanceLogStart(within(w, n)),
    remove: (w, n) => w.log.removeOldest(n),
    restart: (w, n) => w.log.truncateFullyAndStartAt(w.log.logEndOffset + n),
    rewrite: async (w, n) => w.log.segments[n]?.sizeBytes && w.log.repair.rewrite(w.log.segments[n]),
    roll: (w) => w.log.roll(),
    list,
    listAfterChanges: (w, n) => {
      const ends = runAtOnce(readSegmentEnds([w.log]))
      cutAtOnce(w.log, Math.max(w.log.logStartOffset, w.log.logEndOffset - (n % 2)))
      append(w, n % 3)
      w.environment.ownSegments.list('/data', [w.log], ends)
    },
  }
  const history = fc.array(fc.tuple(fc.constantFrom('append', 'append', 'kill', ...Object.keys(steps)), fc.nat(5)), {
    size: 'medium',
  })
  for (const [drawn, preallocate] of await fc.sample(fc.tuple(history, fc.boolean()), { numRuns: 60 })) {
    const w = listedLog(preallocate)
    const foreign = []
    for (const [name, n] of [...drawn, ['kill', 0] as const]) {
      if (name !== 'kill') await steps[name]!(w, n)
      else {
        if (isForeignAfterKill(w)) foreign.push(w.files())
        w.log.highWatermark = w.log.logEndOffset
        list(w)
      }
    }
    t.strictSame(foreign, [], drawn.join(' '))
  }
})

t.test('any segment of another run is foreign, also with the same size and beginning', async (t) => {
  for (const base of [0, 3, 6]) {
    const w = listedLog()
    append(w)
    list(w)
    const fork = new LogWorld({ 'internal.segment.bytes': 300 }, { disk: w.disk.copy() })
    for (const one of [w, fork]) append(one, 7)
    const file = segmentFile(DIR, base, '.log')
    w.log.abandon()
    w.disk.tamper(file, fork.disk.peek(file))
    t.ok(w.open().hadForeignFiles, file)
  }
})

t.test('so is a log start that hides records, unless the log has moved it', async (t) => {
  const w = listedLog()
  append(w, 5)
  w.log.advanceLogStart(1)
  t.notOk(isForeignAfterKill(w, 1))
  t.ok(isForeignAfterKill(w, 2))
})

t.test('a segment that the log has removed is foreign when it comes back, unless a crash has left it', async (t) => {
  const w = listedLog()
  append(w, 5)
  const [file, before] = [segmentFile(DIR, 0, '.log'), w.disk.readFile(FILE)]
  w.log.removeOldest(1)
  w.disk.rename(`${file}.deleted`, file)
  const crashed = w.disk.copy()
  t.ok(isForeignAfterKill(w))
  t.match(w.environment.setAside.list(), [{ start: 0, end: 3, reason: 'returned' }])
  crashed.replaceFile(FILE, `${before}t-0 3\n`)
  t.notOk(new LogWorld({}, { disk: crashed }).log.hadForeignFiles)
})

t.test('a copy of a folder under another name is not judged', async (t) => {
  const w = listedLog()
  append(w)
  w.log.abandon()
  w.disk.rename(DIR, `${DIR}.bak`)
  t.notOk(w.open({ dir: `${DIR}.bak` }).hadForeignFiles)
})

t.test('a list that cannot be continued ends, and disowns nothing', async (t) => {
  const w = listedLog()
  w.disk.lose(FILE)
  append(w, 5)
  t.notOk(w.disk.exists(FILE))
  t.ok(w.environment.ownSegments.isDue('/data'))
  t.notOk(isForeignAfterKill(w))
})

t.test('a long list is due to be written anew', async (t) => {
  const w = listedLog()
  const { ownSegments } = w.environment
  for (let offset = 0; !ownSegments.isDue('/data'); offset++) ownSegments.beforeLogStart(DIR, 10 ** 15 + offset)
  t.ok(w.disk.stat(FILE)!.size < 2 ** 21)
  list(w)
  t.equal(String(w.disk.peek(FILE)), '0\n')
  t.notOk(ownSegments.isDue('/data'))
})

t.test('a new list reads the segments in slices', async (t) => {
  const w = listedLog()
  const { ownSegments, worker } = w.environment
  const disk = new CountingDisk(w.disk, w.time)
  append(w, 600)
  await w.time.settle()
  disk.reset()
  const listing = worker.run(readSegmentEnds([w.log])).then((ends) => ownSegments.list('/data', [w.log], ends))
  await Promise.all([listing, w.time.settle()])
  t.ok(disk.worstTurn.operations < w.log.segments.length / 2)
  t.notOk(isForeignAfterKill(w))
})

t.test('a header that a power failure has torn is not foreign, and no loss', async (t) => {
  for (const before of [3, 4]) {
    const w = listedLog()
    append(w, before)
    list(w)
    append(w)
    const file = segmentFile(DIR, 3, '.log')
    w.log.abandon()
    w.disk.tamper(file, w.disk.peek(file).subarray(0, -80))
    t.notOk(w.open({ recoveryPoint: before, highWatermark: before + 1 }).hadForeignFiles)
    t.match(w.environment.setAside.list(), [{ start: before, reason: 'torn' }])
  }
})

t.test('a torn last batch is no loss if the power failure has also taken the end of the list', async (t) => {
  const w = listedLog()
  const earlier = w.disk.peek(FILE)
  append(w, 2)
  const file = segmentFile(DIR, 0, '.log')
  w.log.abandon()
  w.disk.tamper(FILE, earlier)
  w.disk.tamper(file, w.disk.peek(file).subarray(0, -20))
  t.ok(w.open({ highWatermark: 2 }).hadForeignFiles)
  t.match(w.environment.setAside.list(), [{ start: 1, reason: 'torn' }])
})

t.test('a log with records that the list lacks is from another run', async (t) => {
  for (const isListed of [true, false]) {
    const { log, environment } = await threeSegments()
    environment.ownSegments.list('/data', isListed ? [log] : [])
    t.equal(environment.ownSegments.hasForeignFiles(log), !isListed)
  }
})

t.test('a list whose last lines a power failure has taken disowns nothing', async (t) => {
  for (const change of [(w: LogWorld) => append(w, 4), (w: LogWorld) => w.log.advanceLogStart(1)]) {
    const w = listedLog()
    append(w, 2)
    // The journal has all that was done to the list before the first write whose data is lost.
    let journaled: Buffer | undefined
    w.disk.observer = ({ kind, path }) => {
      if (kind === 'write' && path === FILE) journaled ??= w.disk.copy().readFile(FILE)
    }
    change(w)
    await w.log.flush()
    w.disk.tamper(FILE, journaled!)
    t.notOk(isForeignAfterKill(w))
  }
})

t.test('a segment may end before its listed end only if a power failure can have taken the rest', async (t) => {
  for (const state of ['unsynced', 'synced', 'stopped']) {
    const w = listedLog()
    append(w, 3)
    if (state === 'synced') await w.log.flush()
    list(w)
    w.log.abandon()
    w.disk.open(segmentFile(DIR, 0, '.log')).truncate(200)
    t.equal(w.open({ clean: state === 'stopped' }).hadForeignFiles, state !== 'unsynced', state)
  }
})
