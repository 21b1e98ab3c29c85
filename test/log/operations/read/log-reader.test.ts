import t from 'tap'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { BatchField, BatchView } from '../../../../protocol/records/batch.ts'
import { buildBatch, emptyBatchLike } from '../../../../protocol/records/build.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { MemoryFile } from '../../../../src/testing/memory-disk.ts'
import { batch, batchOf, cutAtOnce, flipBit, holesOf, LogWorld, NOW_MS, threeSegments } from '../../world.ts'

const CORRUPT = { code: ErrorCode.CORRUPT_MESSAGE }
const read = async ({ log }: LogWorld, offset: number) =>
  log.read({ offset, maxBytes: 200, upTo: log.logEndOffset, minOneBatch: true })

t.test('a search by time finds the first match among the records that are not deleted', async (t) => {
  const w = new LogWorld()
  const segments = [[[9], [1], [8, 2], [3]], [[4], [7]], [[9]]]
  for (const segment of segments) {
    for (const times of segment)
      w.append(buildBatch({ records: times.map((timestamp) => ({ timestamp, key: null, value: null })) }))
    w.log.roll()
  }
  const times = segments.flat(2)
  for (const start of times.keys()) {
    w.log.advanceLogStart(start)
    const found = await Promise.all(times.map((time) => w.log.offsetForTimestamp(time)))
    t.same(
      found.map((one) => one?.offset),
      times.map((time) => times.findIndex((other, at) => at >= start && other >= time)),
      `from ${start}`,
    )
  }
})

t.test('the largest timestamp is found after a restart, also if a time index has a bad block', async (t) => {
  for (const bad of [undefined, { start: 0, end: 12 }]) {
    const w = await threeSegments()
    w.log.roll()
    w.append(batch())
    await w.log.close()
    w.disk.failReads(w.log.segments[2]!.timeIndex.path, bad)
    t.match(await w.open({ clean: true }).maxTimestamp(), { offset: 8, timestamp: NOW_MS + 8 })
  }
})

t.test('the largest timestamp is that of a record, not of a batch that compaction has emptied', async (t) => {
  // A negative number is an empty batch with that time.
  const cases: [segments: number[][], offset: number | undefined][] = [
    [[[-5, -5, 5, 5], [5]], 2],
    [[[1, 3, -9, 2], [2]], 1],
    [[[1, -9], [4, -8], [3]], 2],
    [[[4], [-9, 4], [4]], 0],
    [[[-9], [-8], [1]], 2],
    [[[-9], [-8]], undefined],
  ]
  for (const [segments, offset] of cases) {
    const { log } = new LogWorld()
    for (const times of segments) {
      for (const time of times) {
        const bytes = batch({ baseOffset: log.logEndOffset, leaderEpoch: 0, timestamp: Math.abs(time) })
        log.appendAsFollower(time < 0 ? emptyBatchLike(BatchView.at(bytes)) : bytes, { leaderEpoch: 0 })
      }
      log.write()
      log.roll()
    }
    t.equal((await log.maxTimestamp())?.offset, offset, JSON.stringify(segments))
  }
})

t.test('a search for the largest timestamp begins again if its segment is truncated or removed', async (t) => {
  for (const end of [8, 5]) {
    const { log } = await threeSegments()
    const search = log.maxTimestamp()
    cutAtOnce(log, end)
    t.equal((await search)?.offset, end - 1)
  }
})

t.test('a search by time does not pass over a damaged batch that may match', async (t) => {
  const { log, disk } = await threeSegments()
  flipBit(disk, log.segments[1]!.path, 300)
  await t.rejects(log.offsetForTimestamp(NOW_MS + 4), CORRUPT)
})

t.test('nor if older records follow the damage, unless the time index shows that it has no match', async (t) => {
  const search = async (segments: number[][], time: number) => {
    const w = new LogWorld({ 'index.interval.bytes': 0 })
    for (const times of segments) {
      for (const timestamp of times) w.append(batchOf(200, { timestamp }))
      w.log.roll()
    }
    w.forgetTail()
    flipBit(w.disk, w.log.segments[0]!.path, 300)
    await w.log.repair.examine(w.log.segments[0]!)
    return (await w.log.offsetForTimestamp(time))?.offset
  }
  await t.rejects(search([[1, 5, 2, 7]], 5), CORRUPT)
  await t.rejects(search([[1, 5, 2], [7]], 5), CORRUPT)
  await t.rejects(search([[1, 5, 2]], 5), CORRUPT)
  t.same([await search([[1, 5, 2, 7]], 6), await search([[1, 5, 2], [7]], 6), await search([[1, 5, 2]], 1)], [3, 3, 0])
})

t.test('a read that ends with a batch after a gap checks its offset against the next batch', async (t) => {
  const w = await threeSegments()
  flipBit(w.disk, w.log.segments[1]!.path, 207)
  await t.rejects(read(w, 4), CORRUPT)
  const compacted = new LogWorld()
  const fetched = [0, 2, 3].map((baseOffset) => batchOf(200, { baseOffset, leaderEpoch: 0 }))
  compacted.log.appendAsFollower(Buffer.concat(fetched), { leaderEpoch: 0 })
  compacted.log.write()
  compacted.forgetTail()
  t.same((await read(compacted, 1)).records, [fetched[1]])
})

t.test('a sequential reader is refused at a damaged header', async (t) => {
  const w = await threeSegments()
  await read(w, 3)
  flipBit(w.disk, w.log.segments[1]!.path, 200 + BatchField.MAGIC, 6)
  await t.rejects(read(w, 4), CORRUPT)
  t.same(holesOf(w.log), [{ from: 4, to: 5 }])
})

t.test('a read does not skip damage that a replay finds before or during it', async (t) => {
  for (const isDuring of [false, true]) {
    const w = await threeSegments()
    await read(w, 3)
    const early = isDuring ? read(w, 4) : undefined
    w.log.segments[1]!.damage.set([{ from: 200, to: 400, start: 4, end: 5 }])
    await t.rejects(early ?? read(w, 4), CORRUPT)
  }
})

t.test('a failed read takes the log offline, unless its segment or the log has gone meanwhile', async (t) => {
  const cases: [meanwhile: (w: LogWorld) => unknown, code: string | number][] = [
    [() => {}, 'EBADF'],
    [({ log }) => log.removeOldest(1), ErrorCode.OFFSET_OUT_OF_RANGE],
    [({ log }) => log.abandon(), ErrorCode.NOT_LEADER_OR_FOLLOWER],
  ]
  for (const [meanwhile, code] of cases) {
    const w = await threeSegments()
    w.environment.files.use(w.log.segments[0]!.path, ({ underlying }) => {
      underlying.readAsync = () => Promise.reject(new DiskError('EBADF', 'cannot read'))
    })
    const reading = read(w, 0)
    meanwhile(w)
    await t.rejects(reading, { code })
    t.same([w.log.failure !== undefined, holesOf(w.log)], [code === 'EBADF', []])
  }
})

t.test('a read at the end, or in a gap before it, returns no records and no aborted transactions', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 300 })
  w.append(batchOf(200))
  w.log.appendAsFollower(batchOf(200, { baseOffset: 5, leaderEpoch: 0 }), { leaderEpoch: 0 })
  const log = w.reopenUnclean()
  t.equal(log.logEndOffset, 5, 'the kill came between the roll and the write')
  for (const offset of [2, 5]) {
    const slice = await log.read({ offset, maxBytes: 200, upTo: 5, minOneBatch: true, isolated: true })
    t.same([slice.records, slice.abortedTransactions], [[], []])
  }
})

t.test('a read that fails again after a scan has found nothing is refused, unless the log was cut', async (t) => {
  for (const isCut of [false, true]) {
    const w = await threeSegments()
    let badReads = 0
    t.capture(MemoryFile.prototype, 'readAsync', async function (this: MemoryFile, position: number, into: Uint8Array) {
      const length = this.read(position, into)
      if (into.length !== 200 || badReads === 2) return length
      into[100]! ^= 1
      if (++badReads === 2 && isCut) cutAtOnce(w.log, 5)
      return length
    })
    if (isCut) t.equal((await read(w, 3)).bytes, 200)
    else await t.rejects(read(w, 3), CORRUPT)
    t.same([badReads, holesOf(w.log)], [2, []])
  }
})

t.test('a search by time ends if the log is closed while its time indexes are loaded', async (t) => {
  const w = await threeSegments()
  const log = await w.reopenClean()
  let nowMs = 0
  t.capture(w.time, 'monotonicMs', () => (nowMs += 1000))
  const refused = t.rejects(log.maxTimestamp(), { code: ErrorCode.NOT_LEADER_OR_FOLLOWER })
  log.abandon()
  await Promise.all([refused, w.time.run(1)])
})
