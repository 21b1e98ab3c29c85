import t from 'tap'
import { batches } from '../../protocol/records/batch.ts'
import { buildMarker } from '../../protocol/records/control.ts'
import { buildMessageSet } from '../../protocol/records/legacy.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { FetchSlice, Log } from '../../src/log/log.ts'
import { rollJitterMs } from '../../src/log/state/roll.ts'
import { TopicIdFile } from '../../src/log/state/side-files/topic-id-file.ts'
import {
  batch,
  batchOf,
  configWith,
  cutAtOnce,
  DIR,
  failOn,
  LogWorld,
  NOW_MS,
  TOPIC_ID,
  threeSegments,
} from './world.ts'

const DAY = 86_400_000
const all = (log: Log, offset: number, maxBytes = 1_000_000) => ({
  offset,
  maxBytes,
  upTo: log.logEndOffset,
  minOneBatch: true,
})
const offsets = (slice: FetchSlice) => [...batches(Buffer.concat(slice.records))].map(({ baseOffset }) => baseOffset)

t.test('a new partition has the same files as in Apache Kafka', async (t) => {
  const w = new LogWorld({}, { topicId: TOPIC_ID })
  w.log.assignEpoch(0, 0)
  t.same(w.files(), {
    '00000000000000000000.index': 0,
    '00000000000000000000.log': 0,
    '00000000000000000000.timeindex': 0,
    'partition.metadata': 43,
  })
  w.append(batch())
  await w.log.flush()
  t.equal(w.file('leader-epoch-checkpoint').toString(), '0\n1\n0 0\n')
  t.equal(w.file('partition.metadata').toString(), `version: 0\ntopic_id: ${TOPIC_ID}`)
})

t.test('a partition.metadata of zeros is reported as empty', async (t) => {
  const { disk } = new LogWorld({}, { topicId: TOPIC_ID })
  disk.tamper(`${DIR}/partition.metadata`, Buffer.alloc(43))
  const reasons: unknown[] = []
  new TopicIdFile({ disk, dir: DIR, isClosed: false }).read({
    ...silentLogger,
    warn: (_, fields) => reasons.push(fields),
  })
  t.strictSame(reasons, [{ reason: 'it is empty, as after a power failure' }])
})

t.test('a log refuses a topic id that differs from its own', async (t) => {
  const w = new LogWorld({}, { topicId: TOPIC_ID })
  w.log.assignTopicId(TOPIC_ID)
  t.throws(() => w.log.assignTopicId('topic0000000000000002A'), { code: 103 })
  t.equal((await w.reopenClean()).topicId, TOPIC_ID)
})

t.test('appended records are not readable until they have been written to the segment file', async (t) => {
  const w = new LogWorld()
  const info = w.log.appendAsLeader(batch({ count: 3 }), { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
  t.match(info, { firstOffset: 0, lastOffset: 2, logAppendTimeMs: -1, duplicate: false })
  t.equal(w.log.logEndOffset, 3)
  t.equal(w.log.writtenEndOffset, 0)
  t.ok(w.log.hasPending)
  t.match(w.log.read(all(w.log, 0)), { bytes: 0 })
  w.log.write()
  t.equal(w.log.writtenEndOffset, 3)
  t.notOk(w.log.hasPending)
  t.ok((w.log.read(all(w.log, 0)) as FetchSlice).bytes > 0)
})

t.test('all queued batches are written to the file in a single write', async (t) => {
  const w = new LogWorld()
  const writes: number[] = []
  for (const bytes of [100, 70_000, 20_000, 300, 400]) {
    w.log.appendAsLeader(batchOf(bytes), { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
  }
  w.disk.hook = ({ kind, path, bytes }) => {
    if (kind === 'write' && path.endsWith('.log')) writes.push(bytes)
    return undefined
  }
  w.log.write()
  t.same(writes, [90_800])
})

t.test('an append larger than a segment is rejected', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 500 })
  t.throws(() => w.append(batchOf(501)), { code: 18 })
  w.append(batchOf(500))
})

t.test(
  "with LogAppendTime an append returns the broker's time, and a duplicate append returns the timestamp of the original batch",
  async (t) => {
    const w = new LogWorld({ 'message.timestamp.type': 'LogAppendTime' })
    t.equal(w.append(batch({ timestamp: 1 })).logAppendTimeMs, NOW_MS)
    const create = new LogWorld()
    const spec = { producerId: 1, producerEpoch: 0, baseSequence: 0, count: 2, timestamp: 55 }
    t.equal(create.append(batch(spec)).logAppendTimeMs, -1)
    t.match(create.append(batch(spec)), { duplicate: true, firstOffset: 0, lastOffset: 1, logAppendTimeMs: 56 })
    t.equal(create.log.logEndOffset, 2)
  },
)

t.test('appending an incomplete legacy message set adds no records to the log', async (t) => {
  const w = new LogWorld()
  t.match(w.append(Buffer.alloc(5), { version: 1 }), { firstOffset: -1 })
})

t.test('the offset index gets one entry for every 4096 bytes of the segment', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 100; i++) w.append(batchOf(4096))
  const { offsetIndex } = w.log.segments[0]!
  t.equal(offsetIndex.count, 49)
  t.same(
    [0, 1, 48].map((i) => offsetIndex.entry(i)),
    [
      { offset: 2, position: 2 * 4096 },
      { offset: 4, position: 4 * 4096 },
      { offset: 98, position: 98 * 4096 },
    ],
  )
})

t.test(
  'index.interval.bytes is checked for each batch, even if several batches are appended in one call',
  async (t) => {
    const w = new LogWorld({ 'index.interval.bytes': 100 })
    const fetched = [0, 1, 2, 3].map((i) => batchOf(200, { baseOffset: i, leaderEpoch: 2, timestamp: NOW_MS + 10 * i }))
    w.log.appendAsFollower(Buffer.concat(fetched), { leaderEpoch: 2 })
    w.log.write()
    const { offsetIndex, timeIndex } = w.log.segments[0]!
    t.same(
      [0, 1, 2].map((i) => offsetIndex.entry(i)),
      [
        { offset: 1, position: 200 },
        { offset: 2, position: 400 },
        { offset: 3, position: 600 },
      ],
    )
    t.same(timeIndex.entry(0), { timestamp: NOW_MS + 10, offset: 1 })
    t.equal(w.log.latestEpoch, 2)
  },
)

t.test('rolling a full segment writes a producer snapshot and flushes the old segment', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 1000 })
  w.append(batchOf(600))
  w.append(batchOf(400))
  t.equal(w.log.segments.length, 1, 'exactly full')
  w.append(batchOf(100))
  t.same(
    w.log.segments.map(({ baseOffset }) => baseOffset),
    [0, 2],
  )
  await w.time.settle()
  t.equal(w.log.recoveryPoint, 2)
  const files = w.files()
  t.equal(files['00000000000000000000.log'], 1000)
  t.equal(files['00000000000000000000.index'], 0)
  t.equal(files['00000000000000000000.timeindex'], 12)
  t.equal(files['00000000000000000002.snapshot'], 10)
  t.equal(files['00000000000000000002.index'], 0)
})

t.test('a segment is rolled based on the timestamps of its records', async (t) => {
  const w = new LogWorld({ 'segment.ms': 7 * DAY, 'message.timestamp.after.max.ms': 2 ** 63 })
  w.append(batch({ timestamp: NOW_MS }))
  w.append(batch({ timestamp: NOW_MS + 7 * DAY }))
  t.equal(w.log.segments.length, 1)
  w.append(batch({ timestamp: NOW_MS + 7 * DAY + 1 }))
  t.equal(w.log.segments.length, 2)
})

t.test('a segment without timestamps is rolled by wall-clock time, but only when a batch is appended', async (t) => {
  const w = new LogWorld({ 'segment.ms': DAY })
  w.append(batch({ timestamp: -1 }))
  w.time.setWallMs(NOW_MS + DAY)
  w.append(batch({ timestamp: -1 }))
  t.equal(w.log.segments.length, 1)
  w.time.setWallMs(NOW_MS + DAY + 1)
  w.append(batch({ timestamp: -1 }))
  t.equal(w.log.segments.length, 2)
})

t.test('a full index rolls the segment', async (t) => {
  const w = new LogWorld({ 'segment.index.bytes': 24, 'index.interval.bytes': 0 })
  for (let i = 0; i < 12; i++) w.append(batch({ timestamp: NOW_MS + i }))
  t.same(
    w.log.segments.map(({ baseOffset }) => baseOffset),
    [0, 2, 4, 6, 8, 10],
    'two time entries, one of them reserved',
  )
})

t.test(
  'a segment is rolled when a new offset, relative to the base offset of the segment, does not fit in an int32',
  async (t) => {
    const w = new LogWorld()
    w.log.appendAsFollower(batch({ baseOffset: 0, leaderEpoch: 0 }), { leaderEpoch: 0 })
    w.log.appendAsFollower(batch({ baseOffset: 2 ** 31 - 1, leaderEpoch: 0 }), { leaderEpoch: 0 })
    t.equal(w.log.segments.length, 1)
    w.log.appendAsFollower(batch({ baseOffset: 2 ** 31, leaderEpoch: 0 }), { leaderEpoch: 0 })
    t.same(
      w.log.segments.map(({ baseOffset }) => baseOffset),
      [0, 2 ** 31],
    )
  },
)

t.test('segment.jitter.ms shortens the time until a roll', async (t) => {
  const w = new LogWorld({ 'segment.ms': DAY, 'segment.jitter.ms': DAY })
  const jitterMs = rollJitterMs(w.log.segments[0]!, DAY)
  t.ok(jitterMs > 0 && jitterMs < DAY)
  w.append(batch({ timestamp: NOW_MS - DAY }))
  w.append(batch({ timestamp: NOW_MS - jitterMs }))
  t.equal(w.log.segments.length, 1)
  w.append(batch({ timestamp: NOW_MS - jitterMs + 1 }))
  t.equal(w.log.segments.length, 2)
})

t.test(
  'the first batch of a transaction is appended only after the transaction has been verified with its coordinator',
  async (t) => {
    const w = new LogWorld()
    const begin = () => batch({ producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    t.throws(() => w.append(begin(), { verification: null }), { code: 48 })
    const verification = w.log.startVerification({
      producerId: 1,
      epoch: 0,
      lowestSequence: 0,
      supportsEpochBump: false,
    })
    w.append(begin(), { verification: verification ?? null })
    t.ok(w.append(begin(), { verification: null }).duplicate)
  },
)

t.test('a duplicate batch can cause a segment roll, although it is not appended', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 200 })
  const spec = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
  w.append(batchOf(150, spec))
  t.ok(w.append(batchOf(150, spec)).duplicate)
  t.equal(w.log.segments.length, 2)
})

t.test('a read begins with the batch that holds the offset, or with the next batch if none holds it', async (t) => {
  for (const cold of [false, true]) {
    const w = new LogWorld({ 'index.interval.bytes': 100, 'internal.segment.bytes': 600 })
    const at = (baseOffset: number) => batchOf(200, { baseOffset, leaderEpoch: 0 })
    for (const baseOffset of [0, 5, 10, 20, 40]) w.log.appendAsFollower(at(baseOffset), { leaderEpoch: 0 })
    w.log.write()
    if (cold) w.forgetTail()
    t.same(offsets(await w.log.read(all(w.log, 0))), [0, 5, 10], 'one segment only')
    t.same(offsets(await w.log.read(all(w.log, 3))), [5, 10])
    t.same(offsets(await w.log.read(all(w.log, 11))), [20, 40], 'gap at the end of a segment')
    t.same(offsets(await w.log.read(all(w.log, 40))), [40])
  }
})

t.test(
  'a read returns at most maxBytes, except that with minOneBatch it returns the first batch even if that batch is larger',
  async (t) => {
    for (const cold of [false, true]) {
      const w = new LogWorld()
      for (let i = 0; i < 4; i++) w.append(batchOf(500))
      if (cold) w.forgetTail()
      const read = async (offset: number, maxBytes: number, minOneBatch: boolean) => {
        const { bytes, firstBatchIncomplete, position } = await w.log.read({
          ...all(w.log, offset),
          maxBytes,
          minOneBatch,
        })
        return [bytes, firstBatchIncomplete, position]
      }
      t.same(await read(1, 10, true), [500, false, 500])
      t.same(await read(1, 10, false), [10, true, 500])
      t.same(await read(1, 0, false), [0, true, 500])
      t.same(await read(0, 1200, false), [1200, false, 0])
      t.same(await read(0, 1200, true), [1200, false, 0])
      t.same(await read(0, 5000, true), [2000, false, 0])
      t.same(await read(2, 1000, true), [1000, false, 1000])
    }
  },
)

t.test(
  'a read of an offset outside the log fails with OFFSET_OUT_OF_RANGE, and a read returns only batches that end below its upTo offset',
  async (t) => {
    for (const cold of [false, true]) {
      const w = new LogWorld()
      for (let i = 0; i < 4; i++) w.append(batch({ count: 2 }))
      if (cold) w.forgetTail()
      t.throws(() => w.log.read(all(w.log, 9)), { code: 1 })
      t.throws(() => w.log.read(all(w.log, -1)), { code: 1 })
      t.match(w.log.read(all(w.log, 8)), { bytes: 0 })
      t.same(offsets(await w.log.read({ ...all(w.log, 0), upTo: 4 })), [0, 2])
      t.same(offsets(await w.log.read({ ...all(w.log, 0), upTo: 5 })), [0, 2], 'bound within a batch')
      t.match(await w.log.read({ ...all(w.log, 4), upTo: 4 }), { bytes: 0 })
      w.log.advanceLogStart(3)
      t.throws(() => w.log.read(all(w.log, 2)), { code: 1 })
      t.same(offsets(await w.log.read(all(w.log, 3))), [2, 4, 6])
    }
  },
)

t.test('a sequential reader gets every batch once', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 50; i++) w.append(batchOf(3000))
  w.forgetTail()
  const seen: number[] = []
  for (let offset = 0; offset < 50;) {
    const slice = await w.log.read({ ...all(w.log, offset), maxBytes: 10_000 })
    const got = offsets(slice)
    seen.push(...got)
    offset = got.at(-1)! + 1
  }
  t.same(
    seen,
    Array.from({ length: 50 }, (_, i) => i),
  )
})

t.test('a read_committed read lists the aborted transactions that overlap the returned offsets', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 700, 'index.interval.bytes': 0 })
  const txn = (producerId: number, baseSequence = 0) =>
    batchOf(200, { producerId, producerEpoch: 0, baseSequence, isTransactional: true })
  const end = (producerId: number, isCommit: boolean) =>
    w.append(buildMarker({ producerId, producerEpoch: 0, isCommit, coordinatorEpoch: 0, timestamp: NOW_MS }), {
      origin: 'coordinator',
    })
  w.append(txn(1))
  w.append(txn(2))
  end(1, false)
  w.append(batchOf(200))
  w.append(batchOf(200))
  end(2, true)
  w.append(txn(3))
  end(3, false)
  t.same(
    w.log.segments.map(({ baseOffset }) => baseOffset),
    [0, 4],
  )
  const read = async (offset: number) =>
    (await w.log.read({ ...all(w.log, offset), isolated: true })).abortedTransactions
  t.same(await read(0), [{ producerId: 1, firstOffset: 0 }])
  t.same(await read(3), [])
  t.same(await read(5), [{ producerId: 3, firstOffset: 6 }])
  t.equal((await w.log.read(all(w.log, 0))).abortedTransactions, undefined)
  t.equal(w.file('00000000000000000000.txnindex').length, 34)
  t.equal(w.log.lastStableOffset(8), 0, 'markers above the high watermark')
  w.log.highWatermark = 8
  t.equal(w.log.lastStableOffset(), 8)
})

t.test('records are found by timestamp', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 2000, 'index.interval.bytes': 100 })
  t.equal(await w.log.maxTimestamp(), undefined)
  t.equal(await w.log.offsetForTimestamp(0), undefined)
  const times = [100, 300, 200, 500, 400, 600, 600, 550]
  for (const timestamp of times) w.append(batch({ count: 2, timestamp, valueBytes: 200 }), { leaderEpoch: 4 })
  t.ok(w.log.segments.length > 1)
  t.same(await w.log.offsetForTimestamp(0), { offset: 0, timestamp: 100, leaderEpoch: 4 })
  t.same(await w.log.offsetForTimestamp(101), { offset: 1, timestamp: 101, leaderEpoch: 4 })
  t.same(await w.log.offsetForTimestamp(102), { offset: 2, timestamp: 300, leaderEpoch: 4 })
  t.same(await w.log.offsetForTimestamp(302), { offset: 6, timestamp: 500, leaderEpoch: 4 })
  t.same(await w.log.offsetForTimestamp(601), { offset: 11, timestamp: 601, leaderEpoch: 4 })
  t.equal(await w.log.offsetForTimestamp(602), undefined)
  t.same(await w.log.maxTimestamp(), { offset: 11, timestamp: 601, leaderEpoch: 4 })
  w.log.advanceLogStart(4)
  t.same(await w.log.offsetForTimestamp(0), { offset: 4, timestamp: 200, leaderEpoch: 4 })
})

t.test('Log.batches returns all stored batches from an offset on', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 3000, 'index.interval.bytes': 100 })
  const stored: Buffer[] = []
  for (let i = 0; i < 20; i++) {
    const sent = batch({ count: 2, valueBytes: 100 + i })
    w.append(sent)
    stored.push(Buffer.from(sent))
  }
  t.same([...w.log.batches()], stored)
  t.same([...w.log.batches(21)], stored.slice(10))
  t.same([...w.log.batches(40)], [])
})

t.test('Log.batches throws on damaged data instead of ending early', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 3; i++) w.append(batchOf(300))
  w.disk.open(`${DIR}/00000000000000000000.log`).write(308, [Buffer.alloc(4)])
  t.throws(() => [...w.log.batches()], { code: 2 })
  w.forgetTail()
  const slice = await w.log.read({ ...all(w.log, 0), maxBytes: 900 })
  t.equal(slice.bytes, 300, 'a fetch ends before the damage')
})

t.test('moving a log to a new path during a read or a flush is not reported as a disk failure', async (t) => {
  let failed = false
  const w = new LogWorld({}, { onFailure: () => (failed = true) })
  for (let i = 0; i < 3; i++) w.append(batchOf(300))
  w.forgetTail()
  const reading = w.log.read(all(w.log, 0))
  const flushing = w.log.flush()
  w.log.abandon()
  w.log.relocate('/data/t-0.0-delete')
  await flushing
  t.ok((await reading).bytes)
  t.throws(() => w.append(batch()), { name: 'ProtocolError' })
  t.notOk(failed)
})

t.test('a log stays online if its directory is renamed just before a flush syncs it', async (t) => {
  const w = new LogWorld()
  const { disk } = w.environment
  await w.log.flush()
  const synced: string[] = []
  disk.syncDirAsync = async (dir) => {
    if (dir.endsWith('t-0')) w.log.relocate('/data/t-0.0-delete')
    disk.syncDir(dir)
    synced.push(dir)
  }
  w.append(batch())
  w.log.roll()
  await w.log.flush()
  t.equal(w.log.failure, undefined)
  t.ok(synced.includes('/data/t-0.0-delete'))
})

t.test('the flush metric counts a flush only if there was something to flush', async (t) => {
  const w = new LogWorld()
  const { flushes } = w.environment
  w.append(batch())
  await w.log.flush()
  t.equal(flushes.count, 1)
  await w.log.flush()
  t.equal(flushes.count, 1, 'nothing to flush')
})

t.test('once flush.messages records have been appended, Log.write returns a promise for their flush', async (t) => {
  const w = new LogWorld({ 'flush.messages': 3 })
  const append = () => {
    w.log.appendAsLeader(batch(), { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
    return w.log.write()
  }
  t.equal(append(), undefined)
  t.equal(append(), undefined)
  const first = append()
  t.ok(first instanceof Promise)
  const second = append()
  await first
  t.equal(w.log.recoveryPoint, 3)
  await second
  t.equal(w.log.recoveryPoint, 4)
  w.disk.crash('synced')
})

t.test('a flush is due after flush.ms only if the log has unflushed records', async (t) => {
  const w = new LogWorld({ 'flush.ms': 100 })
  t.notOk(w.log.isFlushDue(NOW_MS + 1000), 'nothing to flush')
  w.append(batch())
  t.notOk(w.log.isFlushDue(NOW_MS + 99))
  t.ok(w.log.isFlushDue(NOW_MS + 100))
  await w.log.flush()
  t.notOk(w.log.isFlushDue(NOW_MS + 1000))
})

t.test(
  'truncating a log also rolls back its high watermark, leader epochs, producer state and largest timestamp',
  async (t) => {
    const w = new LogWorld({ 'internal.segment.bytes': 1000, 'index.interval.bytes': 0 })
    for (let i = 0; i < 9; i++)
      w.append(batchOf(300, { count: 1, timestamp: NOW_MS + i, producerId: 1, producerEpoch: 0, baseSequence: i }), {
        leaderEpoch: i < 4 ? 0 : 1,
      })
    t.equal(w.log.segments.length, 3)
    w.log.highWatermark = 8
    t.notOk(cutAtOnce(w.log, 9))
    t.ok(cutAtOnce(w.log, 4))
    t.equal(w.log.logEndOffset, 4)
    t.equal(w.log.writtenEndOffset, 4)
    t.equal(w.log.highWatermark, 4)
    t.equal(w.log.latestEpoch, 0)
    t.equal(w.log.segments.length, 2)
    t.same(offsets(await w.log.read(all(w.log, 3))), [3])
    t.equal(w.log.producers.producers.get(1)?.lastSequence, 3)
    w.append(batch({ producerId: 1, producerEpoch: 0, baseSequence: 4 }), { leaderEpoch: 2 })
    t.same(
      [...w.log.epochs.entries],
      [
        { epoch: 0, startOffset: 0 },
        { epoch: 2, startOffset: 4 },
      ],
    )
    t.same(await w.log.maxTimestamp(), { offset: 3, timestamp: NOW_MS + 3, leaderEpoch: 0 })
    w.log.truncateFullyAndStartAt(100)
    t.same([w.log.logStartOffset, w.log.logEndOffset, w.log.highWatermark], [100, 100, 100])
    t.same(w.append(batch()).firstOffset, 100)
  },
)

t.test('truncated records do not return after a power failure', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 1000 })
  for (let i = 0; i < 9; i++) w.append(batchOf(300, { count: 1, timestamp: NOW_MS + i }), { leaderEpoch: 0 })
  await w.log.flush()
  t.ok(cutAtOnce(w.log, 4))
  w.append(batchOf(300, { count: 1, timestamp: NOW_MS }), { leaderEpoch: 1 })
  w.log.abandon()
  w.disk.crash('synced')
  const log = w.open({ recoveryPoint: 4, highWatermark: 5 })
  t.same([log.logEndOffset, log.highWatermark, log.latestEpoch], [4, 4, 0])
})

t.test('records removed by a full truncation do not return after a power failure', async (t) => {
  const w = new LogWorld()
  w.append(batch(), { leaderEpoch: 0 })
  await w.log.flush()
  w.log.truncateFullyAndStartAt(100)
  w.log.abandon()
  w.disk.crash('synced')
  const log = w.open({ highWatermark: 100 })
  t.same([log.logStartOffset, log.logEndOffset, log.highWatermark, log.latestEpoch], [100, 100, 100, -1])
})

t.test('truncating to an offset below the first segment empties the log and restarts it at that offset', async (t) => {
  const w = new LogWorld()
  w.log.truncateFullyAndStartAt(50)
  w.append(batch())
  t.ok(cutAtOnce(w.log, 20))
  t.same([w.log.logStartOffset, w.log.logEndOffset], [20, 20])
})

t.test(
  'truncating to the log start offset never deletes the first segment file, whose name is needed to recover that offset after a crash',
  (t) => {
    const w = new LogWorld({ 'internal.segment.bytes': 1000 })
    w.log.truncateFullyAndStartAt(50)
    for (let i = 0; i < 9; i++) w.append(batchOf(300, { count: 1 }))
    const removed: string[] = []
    w.disk.hook = ({ kind, path }) => {
      if (kind === 'remove' && path.endsWith('.log')) removed.push(path.slice(-8))
      return undefined
    }
    t.ok(cutAtOnce(w.log, 50))
    t.same(removed, ['0056.log', '0053.log'])
    t.same([w.log.logStartOffset, w.log.logEndOffset, w.log.segments.length], [50, 50, 1])
    t.equal(w.append(batch()).firstOffset, 50)
    t.end()
  },
)

t.test(
  'rolling an empty log never deletes the segment file, whose name is needed to recover the log end offset after a crash',
  (t) => {
    const w = new LogWorld()
    w.log.truncateFullyAndStartAt(50)
    w.disk.hook = () => {
      t.ok(w.disk.exists(`${DIR}/00000000000000000050.log`))
      return undefined
    }
    w.log.config = configWith({ 'segment.index.bytes': 24 })
    w.log.roll()
    t.equal(w.files()['00000000000000000050.index'], 0)
    t.equal(w.append(batch()).firstOffset, 50)
    t.end()
  },
)

t.test('a read during a truncation returns no removed records', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 5; i++) w.append(batch())
  w.forgetTail()
  const reading = w.log.read(all(w.log, 1))
  cutAtOnce(w.log, 3)
  t.same(offsets(await reading), [1, 2])
})

t.test('removing the oldest segments raises the log start, and deletes the files later', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 500, 'file.delete.delay.ms': 1000 })
  for (let i = 0; i < 6; i++) w.append(batchOf(400), { leaderEpoch: i })
  w.log.highWatermark = 6
  t.equal(w.log.removeOldest(2), 800)
  t.equal(w.log.logStartOffset, 2)
  t.same(w.log.epochs.entries[0], { epoch: 2, startOffset: 2 })
  t.ok(w.files()['00000000000000000000.log.deleted'])
  t.throws(() => w.log.read(all(w.log, 1)), { code: 1 })
  await w.time.settle()
  w.time.advance(1000)
  t.notOk(Object.keys(w.files()).some((name) => name.endsWith('.deleted')))
  t.equal(w.log.removeOldest(100), 1200, 'the active segment stays')
  t.equal(w.log.segments.length, 1)
})

t.test('isInOlderSegment(a, b) is true only if offset a lies in an earlier segment than offset b', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 500 })
  for (let i = 0; i < 3; i++) w.append(batchOf(400))
  t.ok(w.log.isInOlderSegment(0, 2))
  t.notOk(w.log.isInOlderSegment(2, 3))
  w.log.highWatermark = 3
  w.log.removeOldest(2)
  t.ok(w.log.isInOlderSegment(0, 2), 'offsets below the first segment, as in tiered storage, count as one segment')
  t.notOk(w.log.isInOlderSegment(0, 1))
})

t.test('a disk error while tiering is turned on takes the log offline', async (t) => {
  const { log, disk } = await threeSegments()
  log.removeOldest(1)
  failOn(disk, 'create', /remote-range/, 'EIO')
  log.config = configWith({ 'remote.storage.enable': true })
  t.equal(log.failure?.code, 'EIO')
})

t.test('a message set in the legacy format v0 is stored as one record batch', async (t) => {
  const w = new LogWorld()
  const records = [0, 1].map((offset) => ({ offset, timestamp: NOW_MS, key: null, value: Buffer.from('v') }))
  t.match(w.append(buildMessageSet({ magic: 0, records }), { version: 0 }), { firstOffset: 0, lastOffset: 1 })
  t.equal([...w.log.batches()].length, 1)
})

t.test(
  'a follower drops a leader epoch without records from its epoch cache when it replicates a batch of an older epoch',
  async (t) => {
    const w = new LogWorld()
    w.log.assignEpoch(6, 0)
    w.log.appendAsFollower(batch({ baseOffset: 0, leaderEpoch: 0 }), { leaderEpoch: 7 })
    w.log.appendAsFollower(batch({ baseOffset: 1, leaderEpoch: 3 }), { leaderEpoch: 7 })
    w.log.assignEpoch(6, 2)
    w.log.appendAsFollower(batch({ baseOffset: 2, leaderEpoch: 5 }), { leaderEpoch: 7 })
    t.same(
      [...w.log.epochs.entries],
      [
        { epoch: 0, startOffset: 0 },
        { epoch: 3, startOffset: 1 },
        { epoch: 5, startOffset: 2 },
      ],
    )
    t.same(w.log.endOffsetForEpoch(0), { epoch: 0, endOffset: 1 })
  },
)
