import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import { segmentFile } from '../../../src/log/file-names.ts'
import type { Log } from '../../../src/log/log.ts'
import { readNewestTimestampMs } from '../../../src/log/segment/segment-age.ts'
import { batchOf, DIR, flipBit, LogWorld, leaveOnlyReserve, NOW_MS } from '../world.ts'

const BATCH_BYTES = 128
const CONFIG = { 'internal.segment.bytes': 5 * BATCH_BYTES, 'index.interval.bytes': 1, 'retention.ms': 1000 }
const ASCENDING = Array.from({ length: 15 }, (_, offset) => NOW_MS - 1000 + 10 * offset)

async function closedWith(timestamps: readonly number[]): Promise<LogWorld> {
  const w = new LogWorld(CONFIG)
  for (const timestamp of timestamps) w.append(batchOf(BATCH_BYTES, { timestamp }))
  await w.log.close()
  return w
}

/** Opens the log once for each damage to a time index: lost, cut at each entry, and with a flip in each byte. */
function* withDamagedIndex(w: LogWorld, baseOffset: number) {
  const file = segmentFile(DIR, baseOffset, '.timeindex')
  const bytes = w.disk.peek(file)
  const cut = Array.from({ length: bytes.length / 12 }, (_, entries) => bytes.subarray(0, 12 * entries))
  const flipped = [1, 2].flatMap((bit) => Array.from(bytes, (byte, at) => Buffer.from(bytes.with(at, byte ^ bit))))
  for (const damaged of [undefined, ...cut, ...flipped]) {
    const disk = w.disk.copy()
    if (damaged) disk.tamper(file, damaged)
    else disk.lose(file)
    yield new LogWorld(CONFIG, { disk, clean: true, highWatermark: w.log.logEndOffset }).log
  }
}

t.test('a search by time finds each record, whatever has happened to a time index', async (t) => {
  const w = await closedWith(ASCENDING)
  const results = new Set<string>()
  for (const baseOffset of [0, 5, 10]) {
    for (const log of withDamagedIndex(w, baseOffset)) {
      const found = await Promise.all(ASCENDING.map((timestamp) => log.offsetForTimestamp(timestamp)))
      results.add(found.map((record) => record?.offset).join())
    }
  }
  t.same([...results], [[...ASCENDING.keys()].join()])
})

t.test('a search by time begins again if a segment is replaced meanwhile', async (t) => {
  const w = await closedWith(ASCENDING)
  const log = w.open({ clean: true })
  const [first, second] = log.segments
  const replaced = log.repair.rewrite(second!)
  const readAsync = first!.readAsync.bind(first)
  first!.readAsync = (reading) => replaced.then(() => readAsync(reading))
  t.match(await log.offsetForTimestamp(ASCENDING[6]!), { offset: 6 })
})

t.test('a search behind the newest record reads nothing once the log has had an append', async (t) => {
  const w = await closedWith(ASCENDING.slice(0, 12))
  const log = w.open({ clean: true })
  w.append(batchOf(BATCH_BYTES))
  const reads = log.segments.map((segment) => t.capture(segment, 'readAsync', segment.readAsync))
  t.same([await log.offsetForTimestamp(NOW_MS + 1), reads.flatMap((calls) => calls())], [undefined, []])
})

t.test('a search by time fails at a batch whose timestamp damage has lowered', async (t) => {
  for (const offset of [0, 2, 4]) {
    const w = await closedWith(ASCENDING)
    w.disk.open(segmentFile(DIR, 0, '.log')).write(offset * BATCH_BYTES + 37, [Buffer.of(0)])
    await t.rejects(w.open({ clean: true }).offsetForTimestamp(ASCENDING[offset]!), { code: ErrorCode.CORRUPT_MESSAGE })
  }
})

t.test('a search by time is right or fails, whichever byte of a header is damaged', async (t) => {
  const w = await closedWith(ASCENDING)
  const open = () => new LogWorld(CONFIG, { disk: w.disk.copy(), clean: true, highWatermark: ASCENDING.length })
  const wrong: string[] = []
  for (const offset of [0, 2, 4, 5, 9, 13, 14]) {
    const searches: Record<string, (log: Log) => Promise<unknown>> = {
      exact: (log) => log.offsetForTimestamp(ASCENDING[offset]!),
      earlier: (log) => log.offsetForTimestamp(ASCENDING[offset]! - 1),
      later: (log) => log.offsetForTimestamp(ASCENDING[offset]! + 1),
      largest: (log) => log.maxTimestamp(),
    }
    const file = segmentFile(DIR, offset - (offset % 5), '.log')
    for (const [name, search] of Object.entries(searches)) {
      const right = JSON.stringify(await search(open().log))
      for (let at = 0; at < 2 * BATCH_OVERHEAD; at++) {
        const { disk, log } = open()
        flipBit(disk, file, (offset % 5) * BATCH_BYTES + (at >> 1), at & 1)
        const found = await search(log).then(JSON.stringify, ({ code }) => code)
        if (found !== right && found !== ErrorCode.CORRUPT_MESSAGE) wrong.push(`${name} ${offset} ${at >> 1}: ${found}`)
      }
    }
  }
  t.same(wrong, [])
})

t.test('a search by time goes on behind a segment whose largest timestamp damage has raised', async (t) => {
  const w = new LogWorld({ ...CONFIG, 'index.interval.bytes': 4096 })
  for (const timestamp of ASCENDING) w.append(batchOf(BATCH_BYTES, { timestamp }))
  await w.log.close()
  w.disk.open(segmentFile(DIR, 0, '.log')).write(BATCH_BYTES + 37, [Buffer.of(3)])
  t.match(await w.open({ clean: true }).offsetForTimestamp(ASCENDING[6]!), { offset: 6 })
})

t.test('retention keeps a recent record between old ones, whatever has happened to the time index', async (t) => {
  const w = await closedWith([5000, 4000, 0, 5000, 5000, 0].map((ageMs) => NOW_MS - ageMs))
  t.same(new Set(Array.from(withDamagedIndex(w, 0), (log) => log.applyRetention())), new Set([0]))
})

t.test('retention keeps a recent record before the batch that a wrong time index names', async (t) => {
  const w = await closedWith([5000, 0, 5000, 5000, 5000, 0].map((ageMs) => NOW_MS - ageMs))
  const entry = Buffer.alloc(12)
  entry.writeBigInt64BE(BigInt(NOW_MS - 4000))
  entry.writeInt32BE(4, 8)
  w.disk.tamper(segmentFile(DIR, 0, '.timeindex'), entry)
  t.equal(w.open({ clean: true, highWatermark: 6 }).applyRetention(), 0)
})

t.test('retention keeps a recent record far from both ends of a segment whose time index is cut', async (t) => {
  const w = new LogWorld({ 'retention.ms': 1000 })
  for (let i = 0; i < 8; i++) w.append(batchOf(500_000, { timestamp: i === 5 ? NOW_MS - 500 : NOW_MS - 100_000 }))
  await w.log.close()
  const file = segmentFile(DIR, 0, '.timeindex')
  w.disk.tamper(file, w.disk.peek(file).subarray(0, 12))
  const log = w.open({ clean: true, highWatermark: 8 })
  t.equal(log.applyRetention(), 0)
  await log.repair.readDoubtfulAge()
  t.same([log.applyRetention(), log.repair.readDoubtfulAge()], [0, undefined])
  await w.time.advance(501)
  t.equal(log.applyRetention(), 4_000_000)
})

t.test('retention reports a timestamp that damage has raised', async (t) => {
  const w = await closedWith(ASCENDING.map((timestamp) => timestamp - 100_000))
  w.disk.open(segmentFile(DIR, 0, '.log')).write(BATCH_BYTES + 37, [Buffer.of(17)])
  await w.open({ clean: true, highWatermark: 15 }).repair.readDoubtfulAge()
  t.match(w.log.damage.ranges, [{ start: 1, end: 2 }])
})

t.test('an append does not make a search trust an emptied time index', async (t) => {
  const w = await closedWith(ASCENDING.slice(0, 3))
  w.disk.tamper(segmentFile(DIR, 0, '.timeindex'), Buffer.alloc(0))
  w.open({ clean: true })
  w.append(batchOf(BATCH_BYTES, { timestamp: ASCENDING[0]! }))
  t.match(await w.log.offsetForTimestamp(ASCENDING[1]!), { offset: 1 })
})

t.test('a wrong time index gives way to the newest batch, however far that is from the indexed ones', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 5; i++) w.append(batchOf(600_000, { timestamp: i === 3 ? NOW_MS : NOW_MS - 5000 }))
  w.log.roll()
  await w.log.close()
  const entry = Buffer.alloc(12)
  entry.writeBigInt64BE(BigInt(NOW_MS - 4000))
  w.disk.tamper(segmentFile(DIR, 0, '.timeindex'), entry)
  const segment = w.open({ clean: true }).segments[0]!
  t.equal(segment.readSync(readNewestTimestampMs(segment)), NOW_MS)
})

t.test(
  'on a full disk, retention deletes expired segments without waiting for a scan, and keeps the others',
  async (t) => {
    const w = await closedWith(ASCENDING.map((timestamp, offset) => (offset === 7 ? NOW_MS : timestamp - 100_000)))
    const log = w.open({ clean: true, highWatermark: 15 })
    t.equal(log.applyRetention(), 0)
    leaveOnlyReserve(w)
    log.applyRetention()
    t.equal(log.logStartOffset, 5)
  },
)

t.test('a segment without timestamps does not count as ancient if its time index is wrong', async (t) => {
  for (const ageMs of [4000, 100_000]) {
    const w = await closedWith(new Array(6).fill(-1))
    const entry = Buffer.alloc(12)
    entry.writeBigInt64BE(BigInt(NOW_MS - ageMs))
    w.disk.tamper(segmentFile(DIR, 0, '.timeindex'), entry)
    await w.open({ clean: true, highWatermark: 6 }).repair.readDoubtfulAge()
    t.equal(w.log.applyRetention(), 0)
    await w.time.advance(1001)
    t.equal(w.log.applyRetention(), 6 * BATCH_BYTES)
  }
})
