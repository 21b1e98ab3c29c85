import fc from 'fast-check'
import t from 'tap'
import { segmentFile } from '../../../../src/log/file-names.ts'
import type { LogFacts } from '../../../../src/log/state/load/log-facts.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { batchOf, DIR, LogWorld } from '../../world.ts'

const LIST = `${DIR}/segment-gap-checkpoint`
const SUFFIXES = ['.log', '.index', '.timeindex', '.snapshot'] as const
const BATCH_BYTES = 300

const newLog = (interval = 0) =>
  new LogWorld({ 'internal.segment.bytes': 1000, 'index.interval.bytes': interval, 'cleanup.policy': ['compact'] })
const offsetsOf = ({ log }: LogWorld) => [...log.batches()].map((one) => Number(one.readBigInt64BE()))

async function write(w: LogWorld, keys: Iterable<string>) {
  for (const key of keys) w.append(batchOf(BATCH_BYTES, { key }))
  w.log.highWatermark = w.log.logEndOffset
  await w.log.flush()
}

function compact({ log, slices }: LogWorld) {
  const resources = { slices, maxKeyBytes: 10_000, loadFactor: 0.9, maxBytesPerSecond: Number.MAX_VALUE }
  return log.compaction.run(log.compaction.plan(), resources)
}

/** Starts as a single replica does, and returns what it makes of its gaps. */
function verdictOf(w: LogWorld, facts: Partial<LogFacts>) {
  const { damage, repair } = w.open({ lastWriter: 'us', clean: true, recoveryPoint: w.log.logEndOffset, ...facts })
  repair.acceptCompactedGaps()
  if (damage.found > 0) return 'damage'
  return damage.unchecked.after(0).length > 0 ? 'in doubt' : 'compaction'
}

t.test('after a clean stop, a single replica reports each record that a closed segment has lost', async (t) => {
  const keys = (minLength: number) => fc.array(fc.constantFrom(...'abcdefghijkl'), { minLength, maxLength: 20 })
  const harm = fc.constantFrom('keep', 'remove', 'empty', 'cut', 'cut an entry')
  const harms = fc.tuple(harm, harm, harm, harm)
  let losses = 0
  await fc.assert(
    fc.asyncProperty(
      keys(7),
      keys(0),
      fc.constantFrom(0, 4096),
      fc.nat(),
      harms,
      async (old, fresh, interval, pick, done) => {
        const w = newLog(interval)
        await write(w, old)
        await compact(w)
        await write(w, fresh)
        const [{ compactedTo = 0, segments }, offsets] = [w.log, offsetsOf(w)]
        await w.log.close()
        const { baseOffset } = segments[pick % (segments.length - 1)]!
        let hasLost = false
        for (const [at, suffix] of SUFFIXES.entries()) {
          const file = segmentFile(DIR, baseOffset, suffix)
          if (done[at] === 'keep' || !w.disk.exists(file)) continue
          const bytes = w.disk.peek(file)
          const end = { remove: 0, empty: 0, cut: bytes.length >> 1, 'cut an entry': -[BATCH_BYTES, 8, 12, 1][at]! }[
            done[at]!
          ]
          if (done[at] === 'remove') w.disk.lose(file)
          else w.disk.tamper(file, bytes.subarray(0, end))
          hasLost ||= suffix === '.log' && bytes.length > 0
        }
        const verdict = verdictOf(w, { compactedTo })
        losses += Number(hasLost)
        if (hasLost) return verdict === 'damage'
        return done[0] === 'remove' || (verdict === 'compaction' && `${offsetsOf(w)}` === `${offsets}`)
      },
    ),
    {
      numRuns: 150,
      // Compaction has emptied the first segment.
      examples: [
        [Array(7).fill('a'), [], 0, 1, ['keep', 'keep', 'keep', 'keep']],
        [Array(7).fill('a'), [], 0, 1, ['remove', 'remove', 'remove', 'keep']],
      ],
    },
  )
  t.ok(losses > 50)
})

t.test('a gap is compaction, damage or in doubt, by the last writer, the stop, the list and the segment', async (t) => {
  const filesOf = (base: number) => SUFFIXES.slice(0, 3).map((suffix) => segmentFile(DIR, base, suffix))
  const changes: Record<string, (disk: MemoryDisk, earlierList: Buffer) => unknown> = {
    nothing: () => {},
    'no list': (disk) => disk.lose(LIST),
    'earlier list': (disk, earlier) => disk.tamper(LIST, earlier),
    emptied: (disk) => filesOf(9).map((file) => disk.tamper(file, Buffer.alloc(0))),
    'emptied beside indexes': (disk) => disk.tamper(filesOf(9)[0]!, Buffer.alloc(0)),
    removed: (disk) => filesOf(9).map((file) => disk.lose(file)),
  }
  const cases: [string, Partial<LogFacts>, string][] = [
    ['nothing', {}, 'compaction'],
    ['nothing', { clean: false }, 'compaction'],
    ['nothing', { lastWriter: 'others' }, 'compaction'],
    ['no list', {}, 'in doubt'],
    ['no list', { lastWriter: 'others' }, 'in doubt'],
    ['earlier list', {}, 'in doubt'],
    ['earlier list', { clean: false, compactedTo: 9 }, 'in doubt'],
    ['earlier list', { clean: false, compactedTo: 9, isCompactedByOthers: true }, 'in doubt'],
    ['earlier list', { compactedTo: 9, isCompactedByOthers: true }, 'in doubt'],
    ['emptied', {}, 'damage'],
    ['emptied', { clean: false }, 'in doubt'],
    ['emptied', { lastWriter: 'others' }, 'in doubt'],
    ['emptied beside indexes', { clean: false }, 'damage'],
    ['removed', {}, 'damage'],
    ['removed', { clean: false }, 'damage'],
    ['removed', { isCompactedByOthers: true }, 'in doubt'],
    ['removed', { compactedTo: 9, isCompactedByOthers: true }, 'damage'],
  ]
  for (const [change, facts, expected] of cases) {
    const w = newLog()
    await write(w, 'abxcdxefxg')
    await compact(w)
    await write(w, 'hyijyk')
    const earlier = w.disk.peek(LIST)
    await compact(w)
    await w.log.close()
    changes[change]!(w.disk, earlier)
    const name = `${change}, ${JSON.stringify(facts)}`
    t.equal(verdictOf(w, { compactedTo: 15, ...facts }), expected, name)
    w.log.abandon()
    t.equal(verdictOf(w, { compactedTo: 15, ...facts, clean: false }), expected, `${name}, after a kill`)
  }
})

t.test('a gap that another replica has too is no longer in doubt', async (t) => {
  const w = newLog()
  await write(w, 'abxcdxefxg')
  await compact(w)
  await w.log.close()
  w.disk.lose(LIST)
  const { repair, damage } = w.open({ clean: true, compactedTo: 9 })
  repair.acceptCompactedGaps({ isConfirmed: true })
  t.same([damage.ranges, damage.unchecked.after(0)], [[], []])
})

t.test('a doubt that arises on a full disk outlasts a restart, and a confirmed gap stays legal', async (t) => {
  for (const isConfirmed of [false, true]) {
    const w = newLog()
    await write(w, 'abxcdxefxg')
    await compact(w)
    await w.log.close()
    w.disk.lose(LIST)
    const { repair } = w.open({ clean: true, compactedTo: 9 })
    w.disk.capacityBytes = w.disk.usedBytes
    repair.acceptCompactedGaps({ isConfirmed })
    t.notOk(w.disk.exists(w.log.damage.unchecked.path))
    w.disk.capacityBytes = undefined
    await write(w, 'hijk')
    await w.log.close()
    t.ok(w.disk.exists(LIST))
    t.equal(verdictOf(w, { compactedTo: 9 }), isConfirmed ? 'compaction' : 'in doubt')
  }
})
