import { join } from 'node:path'
import t from 'tap'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { scrubLog } from '../../../../src/log/operations/scrub/log-scrub.ts'
import { ScrubPace } from '../../../../src/log/operations/scrub/pace.ts'
import type { Flaw } from '../../../../src/log/operations/scrub/segment-scrub.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import {
  batch,
  batchOf,
  cutAtOnce,
  DIR,
  denyReads,
  holesOf,
  LogWorld,
  NOW_MS,
  offsetsIn,
  threeSegments,
} from '../../world.ts'

const CONFIG = { 'index.interval.bytes': 100 }
const BATCH_BYTES = 4096
const fileOf = (offset: number, suffix = '.log') => join(DIR, String(offset).padStart(20, '0') + suffix)

/** Returns three segments of four batches. Transactions at 2 and 8 are aborted at 7 and 11, after a commit at 1. */
async function filled(): Promise<LogWorld> {
  const w = new LogWorld(CONFIG)
  const producer = { producerId: 1, producerEpoch: 0 }
  for (let offset = 0; offset < 12; offset++) {
    const [timestamp, baseSequence] = [NOW_MS + offset, [0, 2, 8].indexOf(offset)]
    const header = baseSequence < 0 ? {} : { ...producer, baseSequence, isTransactional: true }
    const marker = buildMarker({ ...producer, isCommit: offset === 1, coordinatorEpoch: 0, timestamp })
    if (offset === 4 || offset === 8) w.log.roll()
    if ([1, 7, 11].includes(offset)) w.append(marker, { origin: 'coordinator' })
    else w.append(batchOf(BATCH_BYTES, { timestamp, ...header }))
  }
  await w.reopenClean({ highWatermark: 12 })
  return w
}

async function scrub({ log, environment }: LogWorld): Promise<Flaw[]> {
  const flaws: Flaw[] = []
  await scrubLog(log, 0, {
    pace: new ScrubPace(environment),
    mend: (segment) => log.repair.rewrite(segment),
    onFlaw: (flaw) => flaws.push(flaw),
    onProgress() {},
  })
  return flaws
}

type Damage = (disk: MemoryDisk, file: string) => void
const flip =
  (at: number, mask = 1): Damage =>
  (disk, file) =>
    disk.tamper(file, Buffer.from(disk.peek(file).map((byte, i) => (i === at ? byte ^ mask : byte))))
const cut =
  (size: number): Damage =>
  (disk, file) =>
    disk.tamper(file, disk.peek(file).subarray(0, size))
const badBlock =
  (at: number): Damage =>
  (disk, file) =>
    disk.failReads(file, { start: at, end: at + 1 })
const extend: Damage = (disk, file) => disk.tamper(file, Buffer.concat([disk.peek(file), disk.peek(fileOf(8))]))
const lose: Damage = (disk, file) => disk.lose(file)

const abortedFrom = async ({ log }: LogWorld, offset: number) =>
  (await log.read({ offset, maxBytes: 1, upTo: 12, minOneBatch: true, isolated: true })).abortedTransactions

t.test('a round finds damaged records that nothing reads, and leaves the log online', async (t) => {
  const cases: [name: string, segment: number, Damage, from: number, to: number][] = [
    ['a value', 4, flip(BATCH_BYTES + 100), 5, 6],
    ['a base offset', 4, flip(BATCH_BYTES + 7, 2), 5, 6],
    ['a length', 4, flip(BATCH_BYTES + 11), 5, 6],
    ['a cut between batches', 4, cut(2 * BATCH_BYTES), 6, 8],
    ['a bad block', 4, badBlock(BATCH_BYTES), 5, 6],
    ['a lost file', 4, lose, 4, 8],
    ['the active segment', 8, flip(3 * BATCH_BYTES + 70), 11, 12],
  ]
  for (const [name, segment, damage, from, to] of cases) {
    const w = await filled()
    t.same([await scrub(w), holesOf(w.log)], [[], []])
    damage(w.disk, fileOf(segment))
    t.same([await scrub(w), holesOf(w.log), w.log.isClosed], [[], [{ from, to }], false], name)
  }
})

t.test('a round restores the files that follow from intact records', async (t) => {
  const cases: Record<string, Damage[]> = {
    [fileOf(4, '.index')]: [flip(3, 2), flip(7), lose, badBlock(0)],
    [fileOf(4, '.timeindex')]: [flip(7), flip(11), cut(12), lose, badBlock(0)],
    [fileOf(4, '.txnindex')]: [flip(9), flip(17), flip(17, 2), flip(25), flip(33), cut(0), lose, badBlock(0)],
    [fileOf(4)]: [flip(BATCH_BYTES + 15), extend],
    [fileOf(8)]: [lose],
  }
  for (const [file, damages] of Object.entries(cases)) {
    for (const [index, damage] of damages.entries()) {
      const w = await filled()
      const original = w.disk.readFile(file)
      damage(w.disk, file)
      t.match(await scrub(w), { length: 1, 0: { isRepaired: true } }, `${file}, case ${index}`)
      t.same([w.disk.readFile(file).equals(original), await scrub(w), holesOf(w.log)], [true, [], []])
    }
  }
})

t.test('a round finds no flaw if compaction removes an aborted transaction that it has begun to read', async (t) => {
  const w = new LogWorld({ 'cleanup.policy': ['compact'] })
  const { log } = w
  const producer = { producerId: 1, producerEpoch: 0 }
  const endSegment = async (records: Buffer, origin: 'client' | 'coordinator' = 'client') => {
    w.append(records, { origin })
    log.highWatermark = log.logEndOffset
    log.roll()
    await log.flush()
  }
  const resources = { slices: w.slices, maxKeyBytes: 1e6, loadFactor: 0.9, maxBytesPerSecond: Number.MAX_VALUE }
  await endSegment(batch({ ...producer, baseSequence: 0, isTransactional: true }))
  await endSegment(buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS }), 'coordinator')
  await endSegment(batch({ ...producer, baseSequence: 1 }))

  const scrubSegment = log.repair.scrub.bind(log.repair)
  log.repair.scrub = async (...args) => {
    log.repair.scrub = scrubSegment
    const flaw = await scrubSegment(...args)
    // The first pass removes the aborted record, and the second its entry in the transaction index.
    for (let pass = 0; pass < 2; pass++) {
      await endSegment(batch())
      await log.compaction.run(log.compaction.plan(), resources)
    }
    return flaw
  }
  t.same(await scrub(w), [])
  t.same(
    [...log.segments].flatMap(({ txnIndex }) => [...txnIndex.entries()]),
    [],
    'the entry is gone',
  )
})

t.test('a round removes foreign bytes that a start has taken for a part of their segment', async (t) => {
  for (const at of [BATCH_BYTES, Number.POSITIVE_INFINITY]) {
    const w = await filled()
    await w.log.close()
    const original = w.disk.peek(fileOf(4))
    w.disk.tamper(fileOf(4), Buffer.concat([original.subarray(0, at), Buffer.alloc(99, 7), original.subarray(at)]))
    w.open({ clean: true, highWatermark: 12 })
    t.match(await scrub(w), { length: 1, 0: { isRepaired: true } })
    t.same([w.disk.peek(fileOf(4)).equals(original), await scrub(w), holesOf(w.log)], [true, [], []])
  }
})

t.test('the transaction index of the active segment is written whole again if its file was cut', async (t) => {
  const w = await filled()
  const file = fileOf(8, '.txnindex')
  const original = w.disk.readFile(file)
  cut(0)(w.disk, file)
  w.append(batchOf(BATCH_BYTES))
  await w.log.close()
  t.same(w.disk.readFile(file), original)
})

t.test('a kill at any step of rebuilding a transaction index leaves a log that the next round mends', async (t) => {
  const w = await filled()
  await w.log.close()
  for (const file of [fileOf(4, '.txnindex'), `${DIR}/txn-index-checkpoint`]) lose(w.disk, file)
  w.open({ clean: true, highWatermark: 12 })
  t.same(await abortedFrom(w, 2), [])
  const disks: MemoryDisk[] = []
  w.disk.observer = () => disks.push(w.disk.copy())
  await scrub(w)
  w.disk.observer = undefined
  for (const after of [w, ...disks.map((disk) => new LogWorld(CONFIG, { disk, recoveryPoint: 12 }))]) {
    await scrub(after)
    t.same([await abortedFrom(after, 2), holesOf(after.log)], [[{ producerId: 1, firstOffset: 2 }], []])
  }
})

t.test('a file that cannot be written anew is reported, and the log stays online', async (t) => {
  const w = await filled()
  lose(w.disk, fileOf(4, '.index'))
  w.disk.hook = ({ kind }) => (kind === 'write' ? new DiskError('ENOSPC', 'no space') : undefined)
  t.same(await scrub(w), [{ file: fileOf(4, '.index'), reason: 'it is missing (no space)' }])
  t.notOk(w.log.isClosed)
})

t.test('offsets are readable again after a round in which the disk has read them', async (t) => {
  const w = await filled()
  badBlock(0)(w.disk, fileOf(4))
  await scrub(w)
  t.equal(w.log.repair.holeOffset, 4)
  w.disk.failReads(fileOf(4), undefined)
  await scrub(w)
  t.equal(w.log.repair.holeOffset, undefined)
})

t.test('a damaged producer snapshot is removed before a repair relies on it', async (t) => {
  const w = await filled()
  badBlock(0)(w.disk, fileOf(4, '.snapshot'))
  lose(w.disk, fileOf(4, '.txnindex'))
  await scrub(w)
  t.same(await abortedFrom(w, 2), [{ producerId: 1, firstOffset: 2 }])
})

t.test('a start rebuilds an empty transaction index without waiting for a round', async (t) => {
  const w = await filled()
  cut(0)(w.disk, fileOf(4, '.txnindex'))
  await w.reopenClean()
  t.same(await abortedFrom(w, 2), [{ producerId: 1, firstOffset: 2 }])
})

t.test('a truncation leaves no empty transaction index for the next start to distrust', async (t) => {
  const w = await filled()
  cutAtOnce(w.log, 10)
  t.notOk((await w.reopenClean()).segments.some(({ isRecovered }) => isRecovered))
})

t.test('a scrub removes an abort that has no marker, which would hide committed records', async (t) => {
  const w = await filled()
  const { txnIndex } = w.log.segments[0]!
  txnIndex.append({ producerId: 1, firstOffset: 0, lastOffset: 3, lastStableOffset: 4 })
  txnIndex.persist()
  t.match(await scrub(w), [{ reason: /^1 of its transactions have no marker/, isRepaired: true }])
  t.equal(w.log.segments[0]!.txnIndex.count, 0)
})

t.test('a scrub takes a truncation during its pass for no damage', async (t) => {
  const w = await filled()
  const scrubbing = scrub(w)
  cutAtOnce(w.log, 2)
  t.same([await scrubbing, holesOf(w.log), offsetsIn(w.log)], [[], [], [0, 1]])
})

t.test('a round restores a file that another program has replaced, from the file that is still open', async (t) => {
  const w = await filled()
  const original = w.disk.readFile(fileOf(4))
  w.environment.files.use(fileOf(4), ({ underlying }) => Object.assign(underlying, { isReplacedAt: () => true }))
  w.disk.replaceFile(fileOf(4), Buffer.alloc(original.length))
  t.match(await scrub(w), [{ reason: 'another program has replaced it', isRepaired: true }])
  t.ok(w.disk.readFile(fileOf(4)).equals(original))
})

t.test('a round leaves an empty segment alone that another program has replaced', async (t) => {
  const w = await filled()
  w.log.roll()
  w.environment.files.use(fileOf(12), ({ underlying }) => Object.assign(underlying, { isReplacedAt: () => true }))
  const rewrites = t.capture(w.log.repair, 'rewrite', async () => {})
  t.same([await scrub(w), rewrites().length], [[], 0])
})

t.test('a round finds that a segment was cut or emptied during a stop', async (t) => {
  for (const left of [2, 0]) {
    const w = await threeSegments()
    await w.log.close()
    cut(left * 200)(w.disk, fileOf(3))
    w.open({ clean: true, highWatermark: 9 })
    await scrub(w)
    t.same(holesOf(w.log), [{ from: 3 + left, to: 6 }])
  }
})

t.test('batches stay readable if the list of leader epochs lacks their epoch', async (t) => {
  const w = new LogWorld()
  for (const leaderEpoch of [0, 0, 1, 1, 1]) w.append(batch(), { leaderEpoch })
  const log = await w.reopenClean({ highWatermark: 5 })
  log.epochs.truncateEnd(2)
  t.same([await scrub(w), holesOf(log), log.segments[0]!.hasUnlistedEpochs], [[], [], true])
  t.same(offsetsIn(log), [0, 1, 2, 3, 4])
})

t.test('a round finds the missing offsets of an empty segment that the start has accepted', async (t) => {
  const w = await threeSegments()
  cut(0)(w.disk, fileOf(3))
  Object.defineProperties(w.log.segments[1]!, { sizeBytes: { value: 0 }, writtenBytes: { value: 0 } })
  t.same([holesOf(w.log), await scrub(w), holesOf(w.log)], [[], [], [{ from: 3, to: 6 }]])
})

t.test('a segment with a file that may not be opened is reported as not checked, and is not rewritten', async (t) => {
  const closed = await filled()
  denyReads(closed.disk, /04\.timeindex$/)
  const active = await filled()
  active.log.segments[2]!.offsetIndex.release()
  denyReads(active.disk, /08\.index$/)
  const reason = 'it was not checked (permission denied)'
  t.same([await scrub(closed), await scrub(active)], [[{ file: fileOf(4), reason }], [{ file: fileOf(8), reason }]])
})

t.test('a round creates the lost file of an empty active segment, which then gets the next records', async (t) => {
  const w = await filled()
  w.log.roll()
  lose(w.disk, fileOf(12))
  t.same(await scrub(w), [{ file: fileOf(12), reason: 'it is missing', isRepaired: true }])
  w.append(batch())
  t.same(offsetsIn(w.reopenUnclean(), 12), [12])
})
