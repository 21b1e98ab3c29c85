import t from 'tap'
import { decodeTruncations } from '../../../protocol/checkpoint/truncations.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { findProblems } from '../../../src/log/dirs/find-problems.ts'
import { SIDE_FILES, segmentFile } from '../../../src/log/file-names.ts'
import { TruncatedBatches } from '../../../src/log/segment/truncated-batches.ts'
import { pieceOf } from '../../../src/log/state/damage/copies.ts'
import { examineLog } from '../../../src/log/state/load/examine.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { seedsFor } from '../../property-seed.ts'
import { batchOf, DIR, holesOf, LogWorld } from '../world.ts'

const BATCH_BYTES = 128
const FILE = segmentFile(DIR, 4, '.log')
const STARTS = {
  running: (w: LogWorld) => w.forgetTail(),
  clean: (w: LogWorld) => w.reopenClean(),
  unclean: (w: LogWorld) => w.reopenUnclean(),
  'without epochs': (w: LogWorld) => {
    w.disk.lose(`${DIR}/${SIDE_FILES.epochs.name}`)
    return w.reopenClean()
  },
  flushed: (w: LogWorld) => w.reopenUnclean({ recoveryPoint: 11 }),
}

function fill(w: LogWorld, end: number, leaderEpoch: number): void {
  while (w.log.logEndOffset < end) w.append(batchOf(BATCH_BYTES, { key: String(leaderEpoch) }), { leaderEpoch })
}

/** The offsets from `cut` to 7 are first written in `oldEpoch`, and then in `newEpoch`. A segment has four. */
async function rewritten(cut: number, oldEpoch: number, newEpoch: number) {
  const w = new LogWorld({ 'internal.segment.bytes': 4 * BATCH_BYTES })
  fill(w, cut, 2)
  fill(w, 8, oldEpoch)
  await w.log.flush()
  const before = w.disk.peek(FILE)
  await w.log.truncate({ kind: 'cut', to: cut })
  w.reopenUnclean()
  fill(w, 9, newEpoch)
  fill(w, 12, 9)
  await w.log.flush()
  return { w, before }
}

const read = async ({ log }: LogWorld, offset: number) =>
  Buffer.concat((await log.read({ offset, maxBytes: 1000, upTo: 12, minOneBatch: true })).records)

for (const [name, start] of Object.entries(STARTS)) {
  t.test(`batches that are back from before a truncation are refused and repaired: ${name}`, async (t) => {
    for (const cut of [4, 5, 7]) {
      for (const oldEpoch of [2, 3, 5]) {
        const { w, before } = await rewritten(cut, oldEpoch, 4)
        const committed = w.disk.peek(FILE)
        const copy = [...w.log.batches(cut)].map((bytes) => BatchView.at(Buffer.from(bytes)))
        w.disk.tamper(FILE, before)
        t.match([...findProblems(w.environment, DIR)], [{ problem: `the offsets ${cut} to 7 are damaged` }])
        await start(w)
        if (name !== 'running') t.same(holesOf(w.log), [{ from: cut, to: 8 }], 'before a read or an upload')
        if (cut > 4) t.equal((await read(w, 4)).length, (cut - 4) * BATCH_BYTES)
        await t.rejects(read(w, 7), { code: ErrorCode.CORRUPT_MESSAGE })
        t.same(holesOf(w.log), [{ from: cut, to: 8 }])
        await w.log.repair.run({ read: async (offset, end) => pieceOf(w.log, copy, offset, end)! }, w.log.damage.ranges)
        t.same(await read(w, 4), committed)
      }
    }
  })
}

/** Offsets 5 to 7 are replaced after 50 minutes. Returns a function that brings files of their segment back. */
async function replacedLater(w: LogWorld) {
  const add = (end: number, leaderEpoch: number) => {
    while (w.log.logEndOffset < end) w.append(batchOf(BATCH_BYTES, { timestamp: w.time.wallMs() }), { leaderEpoch })
  }
  add(8, 2)
  await w.reopenClean()
  const before = Object.fromEntries(
    ['.log', '.timeindex'].map((kind) => [kind, w.disk.peek(segmentFile(DIR, 4, kind))]),
  )
  await w.time.advance(50 * 60_000)
  await w.log.truncate({ kind: 'cut', to: 5 })
  add(12, 4)
  await w.log.flush()
  return (kind: string) => w.disk.tamper(segmentFile(DIR, 4, kind), before[kind]!)
}

t.test('a search by time does not pass records whose older predecessors are back', async (t) => {
  for (const [name, start] of Object.entries(STARTS)) {
    const w = new LogWorld({ 'internal.segment.bytes': 4 * BATCH_BYTES })
    const bringBack = await replacedLater(w)
    t.match(await w.log.offsetForTimestamp(w.time.wallMs()), { offset: 5 })
    bringBack('.log')
    await start(w)
    await t.rejects(w.log.offsetForTimestamp(w.time.wallMs()), { code: ErrorCode.CORRUPT_MESSAGE }, name)
  }
})

t.test('retention does not take the age of a segment from batches that are back with their time index', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 4 * BATCH_BYTES, 'retention.ms': 60 * 60_000 })
  const bringBack = await replacedLater(w)
  await w.log.close()
  for (const kind of ['.log', '.timeindex']) bringBack(kind)
  await w.time.advance(12 * 60_000)
  w.open({ clean: true, highWatermark: 12 })
  for (let pass = 0; pass < 3; pass++) {
    w.log.applyRetention()
    await w.log.repair.readDoubtfulAge()
  }
  t.same([w.log.logStartOffset, holesOf(w.log)], [4, [{ from: 5, to: 8 }]])
})

t.test('one wrong list makes no intact batch unreadable', async (t) => {
  for (const newEpoch of [2, 4]) {
    for (const [name, text] of [
      [SIDE_FILES.epochs.name, '0\n2\n2 0\n9 1\n'],
      [SIDE_FILES.truncations.name, '0\n1\n2 0 8 replaced 1\n'],
      [SIDE_FILES.truncations.name, '\0'],
    ] as const) {
      const { w } = await rewritten(5, 2, newEpoch)
      await w.log.close()
      w.disk.replaceFile(`${DIR}/${name}`, text)
      w.open({ clean: true })
      t.same(await read(w, 4), w.disk.peek(FILE))
    }
  }
})

t.test('the file goes when the same batches are fetched again, or the log begins behind them', async (t) => {
  t.notOk(SIDE_FILES.truncations.name in (await rewritten(5, 2, 2)).w.files())
  const { w } = await rewritten(5, 2, 4)
  t.same(decodeTruncations(w.file(SIDE_FILES.truncations.name).toString()), [
    { epoch: 2, from: 5, to: 8, isReplaced: true },
  ])
  w.log.highWatermark = 12
  w.log.removeOldest(2)
  await w.log.close()
  t.notOk(SIDE_FILES.truncations.name in w.files())
})

t.test('a start finds such batches in the active segment, also if their replacements were never flushed', async (t) => {
  for (const start of [STARTS.clean, STARTS.unclean]) {
    for (const newEpoch of [2, 4]) {
      const [w, file] = [new LogWorld(), segmentFile(DIR, 0, '.log')]
      fill(w, 5, 2)
      fill(w, 8, 3)
      const before = w.disk.peek(file)
      await w.log.truncate({ kind: 'cut', to: 5 })
      fill(w, 8, newEpoch)
      w.disk.tamper(file, before)
      t.equal((await start(w)).logEndOffset, 5)
    }
  }
})

t.test('batches that were found to be back stay damaged after a power failure before any flush', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 4 * BATCH_BYTES })
  fill(w, 7, 2)
  await w.log.flush()
  const before = w.disk.peek(FILE)
  await w.log.truncate({ kind: 'cut', to: 5 })
  // No flush gets to the file.
  t.capture(TruncatedBatches.prototype, 'save', () => Promise.resolve(false))
  fill(w, 12, 4)
  w.disk.tamper(FILE, before)
  await w.log.repair.examine(w.log.segments[1]!)
  t.same(holesOf(w.log), [{ from: 5, to: 8 }])
  w.log.abandon()
  w.disk.crash('journaled')
  t.same(holesOf(w.open())[0], { from: 5, to: 8 })
})

t.test('no order of truncations, fetches and crashes makes a healthy log look damaged', async (t) => {
  // Each epoch continues the log of its parent at an offset.
  const lineages = [[2], [2, 3], [2, 4], [2, 3, 5]]
  const starts: Record<number, number> = { 2: 0, 3: 4, 4: 3, 5: 6 }
  const wrong: number[] = []
  for (const seed of seedsFor(100)) {
    const [w, random] = [new LogWorld(), new SeededRandom(seed)]
    for (let step = 0; step < 12; step++) {
      const lineage = random.pick(lineages)
      const epochAt = (offset: number) => lineage.findLast((epoch) => starts[epoch]! <= offset)!
      const stored = [...w.log.batches()].map((bytes) => BatchView.at(bytes).partitionLeaderEpoch)
      const shared = [...stored, -1].findIndex((epoch, offset) => epoch !== epochAt(offset))
      await w.log.truncate({ kind: 'cut', to: Math.max(0, shared - random.below(2)) })
      for (let left = random.below(6); left > 0; left--) fill(w, w.log.logEndOffset + 1, epochAt(w.log.logEndOffset))
      if (random.below(3) === 0) await w.log.flush()
      if (random.below(2) === 0) continue
      const end = w.log.logEndOffset
      await w.log.segments[0]!.flush(false)
      w.log.abandon()
      w.disk.crash(random.pick(['written', 'journaled'] as const))
      if (w.open().logEndOffset !== end || holesOf(w.log).length > 0) wrong.push(seed)
    }
  }
  t.same(wrong, [])
})

t.test('a truncated batch of a later epoch never returns under the epoch of the log', async (t) => {
  for (const [cut, newEnd, epochs] of [
    [5, 8, '22222'],
    [8, 8, '222222223'],
  ] as const) {
    const [w, file] = [new LogWorld(), segmentFile(DIR, 0, '.log')]
    fill(w, 8, 2)
    fill(w, 9, 3)
    const before = w.disk.peek(file)
    await w.log.truncate({ kind: 'cut', to: cut })
    fill(w, newEnd, 4)
    await w.log.close()
    w.disk.tamper(file, before)
    const stored = [...w.open({ clean: true }).batches()]
    t.equal(stored.map((bytes) => BatchView.at(bytes).partitionLeaderEpoch).join(''), epochs)
  }
})

t.test('the list does not count after another program has had the log', async (t) => {
  const { w, before } = await rewritten(5, 2, 4)
  await w.log.close()
  w.disk.tamper(FILE, before)
  w.disk.replaceFile('/data/recovery-point-offset-checkpoint', '0\n1\nt 0 12\n')
  t.same([...findProblems(w.environment, DIR)], [])
  t.same(examineLog({ environment: w.environment, dir: DIR, lastWriter: 'others' }).ranges, [])
  w.open({ clean: true, lastWriter: 'others' })
  t.same([await read(w, 4), SIDE_FILES.truncations.name in w.files()], [before, false])
})

t.test('a truncated batch is refused also if the leader had a gap in its place', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 4 * BATCH_BYTES })
  fill(w, 8, 2)
  await w.log.flush()
  const before = w.disk.peek(FILE)
  await w.log.truncate({ kind: 'cut', to: 5 })
  for (const baseOffset of [6, 7, 8, 9])
    w.log.appendAsFollower(batchOf(BATCH_BYTES, { baseOffset, leaderEpoch: 3 }), { leaderEpoch: 3 })
  await w.log.flush()
  w.disk.tamper(FILE, before)
  await w.reopenClean()
  await t.rejects(read(w, 5), { code: ErrorCode.CORRUPT_MESSAGE })
})
