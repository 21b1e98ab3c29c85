import * as zlib from 'node:zlib'
import t from 'tap'
import { Codec } from '../../../../protocol/compression/index.ts'
import { BatchField, type BatchView, batches, writeBatchCrc } from '../../../../protocol/records/batch.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { buildMessageSet } from '../../../../protocol/records/legacy.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { LONG_MAX } from '../../../../src/base/config.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import type { CompactionResources } from '../../../../src/log/operations/compact/compaction.ts'
import { acceptLoss } from '../../../../src/log/operations/repair/accept-loss.ts'
import { SeededRandom } from '../../../../src/testing/seeded-random.ts'
import { ODD_ZSTD_FRAME } from '../../../protocol/compression/odd-zstd-frame.ts'
import { configWith, cutAtOnce, LogWorld, NOW_MS } from '../../world.ts'

const DAY_MS = 86_400_000
const SEGMENT_FILE = /\d\.(log|index|timeindex)(\.\w+)?$/
const COMPACT = { 'cleanup.policy': ['compact'] }

interface Producer {
  producerId: number
  producerEpoch: number
  baseSequence: number
  isTransactional?: boolean
}

/**
 * Appends one batch with the records in `text`, which are written as key=value pairs such as 'a=1 b=2'. A pair without
 * a value, such as 'a=', is a tombstone.
 */
function put(w: LogWorld, text: string, producer?: Producer): void {
  const records = text.split(' ').map((record) => {
    const [key = '', value = ''] = record.split('=')
    return { timestamp: w.time.wallMs(), key: Buffer.from(key), value: value === '' ? null : Buffer.from(value) }
  })
  w.append(buildBatch({ ...producer, records }))
}

const resources = (w: LogWorld, changes: Partial<CompactionResources> = {}): CompactionResources => ({
  slices: w.slices,
  maxKeyBytes: 1_000_000,
  loadFactor: 0.9,
  maxBytesPerSecond: Number.MAX_VALUE,
  ...changes,
})

/**
 * Makes all records so far eligible for compaction: moves the high watermark to the end of the log, rolls the active
 * segment, and flushes the log.
 */
async function endSegment(w: LogWorld): Promise<void> {
  w.log.highWatermark = w.log.logEndOffset
  w.log.roll()
  await w.log.flush()
}

const run = (w: LogWorld, changes?: Partial<CompactionResources>): Promise<void> =>
  w.log.compaction.run(w.log.compaction.plan(), resources(w, changes))

async function compact(w: LogWorld, changes?: Partial<CompactionResources>): Promise<void> {
  await endSegment(w)
  await run(w, changes)
}

const stored = (w: LogWorld): BatchView[] => [...w.log.batches()].flatMap((buffer) => [...batches(buffer)])

/** Formats all records of the log as `offset:key=value`, such as '0:a=1'. Transaction markers are left out. */
function content(w: LogWorld): string {
  return stored(w)
    .filter((batch) => !batch.isControl)
    .flatMap((batch) => [...readRecords(batch)])
    .map(({ offset, key, value }) => `${offset}:${key}=${value ?? ''}`)
    .join(' ')
}

t.test('only the newest record of each key remains, with its offset', async (t) => {
  const w = new LogWorld(COMPACT)
  put(w, 'a=1 b=1 c=1')
  put(w, 'b=2 c=2')
  w.log.roll()
  put(w, 'c=3 d=1')
  await compact(w)
  t.equal(content(w), '0:a=1 3:b=2 5:c=3 6:d=1')
  t.equal(w.log.segments.length, 2, 'small segments are merged')
  t.equal(w.log.compactedTo, 7)
  put(w, 'a=2')
  await compact(w)
  t.equal(content(w), '3:b=2 5:c=3 6:d=1 7:a=2')
  await w.reopenClean()
  t.equal(content(w), '3:b=2 5:c=3 6:d=1 7:a=2')
  t.equal(w.log.logEndOffset, 8)
})

t.test('a tombstone is removed by a compaction after delete.retention.ms', async (t) => {
  const w = new LogWorld({ ...COMPACT, 'delete.retention.ms': DAY_MS })
  put(w, 'a=1 b=1')
  put(w, 'a=')
  await compact(w)
  t.equal(content(w), '1:b=1 2:a=')
  t.equal(stored(w)[1]!.deleteHorizonMs, NOW_MS + DAY_MS)
  await w.time.run(DAY_MS - 1)
  put(w, 'c=1')
  await compact(w)
  t.equal(content(w), '1:b=1 2:a= 3:c=1')
  await w.time.run(1)
  put(w, 'd=1')
  await compact(w)
  t.equal(content(w), '1:b=1 3:c=1 4:d=1')
})

t.test(
  'if delete.retention.ms is unlimited, compaction keeps tombstones and does not change their timestamps',
  async (t) => {
    const w = new LogWorld({ ...COMPACT, 'delete.retention.ms': LONG_MAX })
    put(w, 'a=1 b=1')
    put(w, 'a=')
    await compact(w)
    await w.time.run(DAY_MS)
    put(w, 'c=1')
    await compact(w)
    t.equal(content(w), '1:b=1 2:a= 3:c=1')
    t.same(
      stored(w).flatMap((batch) => [...readRecords(batch)].map(({ timestamp }) => timestamp)),
      [NOW_MS, NOW_MS, NOW_MS + DAY_MS],
    )
  },
)

t.test('an emptied batch that Apache Kafka would remove has no timestamp, which could delay retention', async (t) => {
  const w = new LogWorld(COMPACT)
  const nowMs = w.time.wallMs()
  for (const [baseSequence, timestamp] of [nowMs + 60_000, nowMs, nowMs].entries()) {
    const records = [{ key: Buffer.from('a'), value: Buffer.from('1'), timestamp }]
    w.append(buildBatch({ producerId: 7, producerEpoch: 0, baseSequence, records }))
  }
  put(w, 'a=2')
  await compact(w)
  t.same(
    stored(w).map(({ maxTimestamp }) => maxTimestamp),
    [-1, -1, nowMs, nowMs],
  )
  t.equal(w.log.segments[0]!.largestTimestampMs, nowMs)
})

t.test(
  'compaction keeps the batches that an active producer may retry, even if it removes all their records',
  async (t) => {
    const w = new LogWorld(COMPACT)
    put(w, 'a=1', { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    put(w, 'a=2', { producerId: 7, producerEpoch: 0, baseSequence: 1 })
    put(w, 'a=3')
    put(w, 'a=4')
    await compact(w)
    t.equal(content(w), '3:a=4')
    t.same(
      stored(w).map(({ lastOffset, lastSequence, recordCount }) => [lastOffset, lastSequence, recordCount]),
      [
        [0, 0, 0],
        [1, 1, 0],
        [3, -1, 1],
      ],
    )
    const copy = new LogWorld(COMPACT)
    copy.log.appendAsFollower(Buffer.concat([...w.log.batches()]), { leaderEpoch: 0 })
    put(copy, 'a=1', { producerId: 7, producerEpoch: 0, baseSequence: 0 })
    t.equal(content(copy), '3:a=4', 'a replica that has copied the log recognizes the retry')
    w.reopenUnclean()
    t.throws(() => put(w, 'a=5', { producerId: 7, producerEpoch: 0, baseSequence: 3 }), { code: 45 })
    put(w, 'a=5', { producerId: 7, producerEpoch: 0, baseSequence: 2 })
  },
)

t.test(
  'compaction converts v0 and v1 messages to v2 record batches, so that their tombstones can be removed',
  async (t) => {
    const w = new LogWorld({ ...COMPACT, 'delete.retention.ms': DAY_MS })
    const message = (offset: number, key: string, value: string | null) => ({
      offset,
      timestamp: NOW_MS,
      key: Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
    })
    const old = [
      buildMessageSet({ magic: 0, records: [message(0, 'a', '1')] }),
      buildMessageSet({ magic: 1, codec: Codec.GZIP, records: [message(1, 'b', '1'), message(2, 'a', '2')] }),
      buildMessageSet({ magic: 1, records: [message(3, 'a', null), message(4, 'c', '1')] }),
    ]
    w.log.appendAsFollower(Buffer.concat(old), { leaderEpoch: 0 })
    w.log.write()
    await compact(w)
    t.equal(content(w), '1:b=1 3:a= 4:c=1')
    t.same([...new Set(stored(w).map(({ magic }) => magic))], [2])
    await w.time.run(DAY_MS)
    put(w, 'd=1')
    await compact(w)
    t.equal(content(w), '1:b=1 4:c=1 5:d=1')
  },
)

t.test(
  "when the cleaner's table of keys and offsets reaches its memory limit, the remaining keys are left for the next compaction",
  async (t) => {
    const w = new LogWorld(COMPACT)
    put(w, 'a=1 b=1 a=2 b=2 c=1 d=1 e=1 c=2 d=2 e=2 a=3')
    await compact(w, { maxKeyBytes: 24 * 4 })
    t.equal(content(w), '2:a=2 3:b=2 4:c=1 5:d=1 6:e=1 7:c=2 8:d=2 9:e=2 10:a=3')
    t.equal(w.log.compactedTo, 5)
    await compact(w)
    t.equal(content(w), '3:b=2 7:c=2 8:d=2 9:e=2 10:a=3')
  },
)

t.test(
  'records above the last stable offset are not compacted, nor are records younger than min.compaction.lag.ms',
  async (t) => {
    const w = new LogWorld({ ...COMPACT, 'min.compaction.lag.ms': 1000 })
    for (const value of [1, 2, 3, 4]) {
      put(w, `a=${value}`)
      w.log.roll()
      await w.time.run(600)
    }
    w.log.highWatermark = 2
    t.match(w.log.compaction.plan(), { from: 0, to: 2 })
    w.log.highWatermark = 4
    t.match(w.log.compaction.plan(), { from: 0, to: 3 })
  },
)

t.test('an older record is removed only when the newer record of its key has been flushed', async (t) => {
  const w = new LogWorld(COMPACT)
  put(w, 'a=1')
  await endSegment(w)
  put(w, 'a=2')
  w.log.highWatermark = 2
  w.log.roll()
  t.match(w.log.compaction.plan(), { from: 0, to: 1 }, 'a power failure could still take a=2')
  await w.log.flush()
  t.match(w.log.compaction.plan(), { from: 0, to: 2 })
})

t.test(
  'the compaction plan of a log reports its dirty ratio, and marks the compaction as overdue after max.compaction.lag.ms',
  async (t) => {
    const w = new LogWorld({ ...COMPACT, 'max.compaction.lag.ms': 5000 })
    put(w, 'a=1')
    await compact(w)
    const { sizeBytes } = w.log
    t.match(w.log.compaction.plan(), { from: 1, to: 1, dirtyRatio: 0, isOverdue: false })
    put(w, 'b=1')
    t.match(w.log.compaction.plan(), { dirtyRatio: 0 }, 'the active segment does not count')
    await endSegment(w)
    t.match(w.log.compaction.plan(), { dirtyRatio: 1 - sizeBytes / w.log.sizeBytes, isOverdue: false })
    await w.time.run(5001)
    t.match(w.log.compaction.plan(), { from: 1, to: 2, isOverdue: true })
  },
)

t.test(
  'compaction removes aborted records at once, and their transaction marker after delete.retention.ms',
  async (t) => {
    const w = new LogWorld({ ...COMPACT, 'delete.retention.ms': DAY_MS })
    const producer = { producerId: 7, producerEpoch: 0, isTransactional: true }
    const end = (isCommit: boolean) => {
      const marker = buildMarker({ ...producer, isCommit, coordinatorEpoch: 0, timestamp: w.time.wallMs() })
      w.append(marker, { origin: 'coordinator' })
    }
    put(w, 'a=1 b=1')
    put(w, 'a=2', { ...producer, baseSequence: 0 })
    end(false)
    put(w, 'b=2', { ...producer, baseSequence: 1 })
    end(true)
    put(w, 'c=1', { ...producer, baseSequence: 2 })
    end(true)
    await compact(w)
    t.equal(content(w), '0:a=1 4:b=2 6:c=1')
    const markers = () => stored(w).flatMap((batch) => (batch.isControl ? [batch.baseOffset] : []))
    t.same(markers(), [3, 5, 7])
    t.same(w.log.segments[0]!.txnIndex.entries().length, 1, 'its marker is still there')
    put(w, 'd=1')
    await compact(w)
    t.same(markers(), [3, 5, 7], 'now the marker of the aborted transaction has a time')
    t.same(w.log.segments[0]!.txnIndex.entries(), [])
    await w.time.run(DAY_MS)
    put(w, 'e=1')
    await compact(w)
    t.same(markers(), [5, 7])
    t.equal(content(w), '0:a=1 4:b=2 6:c=1 8:d=1 9:e=1')
  },
)

t.test(
  'crash recovery does not mistake an aborted transaction for an open one after compaction has removed the abort marker',
  async (t) => {
    const w = new LogWorld({ ...COMPACT, 'delete.retention.ms': DAY_MS })
    const producer = { producerId: 7, producerEpoch: 0, isTransactional: true }
    put(w, 'a=1', { ...producer, baseSequence: 0 })
    await endSegment(w)
    const marker = buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: w.time.wallMs() })
    w.append(marker, { origin: 'coordinator' })
    // Segments are made so small that compaction does not merge them.
    w.log.config = configWith({ ...w.config, 'segment.bytes': 100 })
    for (const text of ['b=1', 'c=1', 'd=1', 'e=1']) {
      put(w, text)
      await compact(w)
      await w.time.run(DAY_MS)
      w.log.producers.removeExpired()
    }
    t.notOk(stored(w).some((batch) => batch.isControl && batch.recordCount > 0))
    const log = w.reopenUnclean({ recoveryPoint: 1 })
    t.equal(log.lastStableOffset(log.logEndOffset), 6)
  },
)

t.test(
  'if a damaged segment file has lost records, compaction waits until the broker gives up on restoring them from another replica',
  async (t) => {
    const w = new LogWorld(COMPACT)
    for (const text of ['a=1', 'a=2', 'a=3']) {
      put(w, text)
      put(w, text)
      await endSegment(w)
    }
    const [first] = w.log.segments
    w.disk.open(first!.path).truncate(first!.sizeBytes / 2)
    w.reopenUnclean({ recoveryPoint: 0 })
    await w.log.flush()
    w.log.highWatermark = w.log.logEndOffset
    t.match([w.log.repair.holeOffset, w.log.compaction.plan()], [1, { dirtyRatio: 0 }])
    await acceptLoss(w.log)
    t.match(w.log.compaction.plan(), { to: 6 })
  },
)

t.test('a running compaction is cancelled if the log is truncated, loses segments or is moved', async (t) => {
  const changes: ((w: LogWorld) => unknown)[] = [
    ({ log }) => cutAtOnce(log, 1),
    ({ log }) => log.truncateFullyAndStartAt(5),
    ({ log }) => log.removeOldest(1),
    ({ log }) => log.relocate('/data/u-0'),
    ({ log }) => log.abandon(),
    ({ log }) => log.compaction.cancel(),
  ]
  for (const change of changes) {
    const w = new LogWorld(COMPACT)
    put(w, 'a=1')
    w.log.roll()
    put(w, 'a=2')
    await endSegment(w)
    const compacting = run(w)
    change(w)
    await t.rejects(compacting, { name: 'CompactionCancelled' })
    await w.time.settle()
    t.notOk([...w.disk.files().keys()].some((name) => name.endsWith('.cleaned')))
  }
})

t.test(
  'a failure while segments are replaced takes the log offline, and the next start finds all records',
  async (t) => {
    for (let failing = 0; failing < 10; failing++) {
      const w = new LogWorld(COMPACT)
      put(w, 'a=1 b=1')
      w.log.roll()
      put(w, 'a=2')
      let renames = 0
      w.disk.hook = ({ kind, path }) =>
        kind === 'rename' && SEGMENT_FILE.test(path) && renames++ === failing
          ? new DiskError('EIO', 'broken')
          : undefined
      await t.rejects(compact(w), { code: 'EIO' })
      w.disk.hook = undefined
      t.equal(w.log.failure?.code, 'EIO')
      w.reopenUnclean()
      t.match(content(w), /^(0:a=1 )?1:b=1 2:a=2$/, `rename ${failing}`)
    }
  },
)

t.test('compaction leaves the log of a follower unchanged if a replicated batch cannot be decompressed', async (t) => {
  const w = new LogWorld(COMPACT)
  put(w, 'a=1 a=2')
  const records = [{ timestamp: NOW_MS, key: Buffer.from('a'), value: null }]
  const header = buildBatch({ baseOffset: 2, leaderEpoch: 0, records }).subarray(0, BatchField.RECORDS)
  // Append an empty skippable zstd frame to force the use of the WebAssembly decoder. The broker uses Node's native
  // zstd only for data with a single frame.
  const batch = Buffer.concat([header, ODD_ZSTD_FRAME, Buffer.from('502a4d1800000000', 'hex')])
  batch.writeInt32BE(batch.length - 12, BatchField.LENGTH)
  batch.writeInt16BE(Codec.ZSTD, BatchField.ATTRIBUTES)
  writeBatchCrc(batch, 0, batch.length)
  w.log.appendAsFollower(batch, { leaderEpoch: 0 })
  w.log.write()
  const before = w.file('00000000000000000000.log')
  await t.rejects(compact(w), { name: 'ProtocolError', message: /cannot decompress zstd/ })
  t.ok(before.includes(ODD_ZSTD_FRAME))
  t.same(w.file('00000000000000000000.log'), before)
})

t.test('a compaction that finds a damaged record leaves the log unchanged', async (t) => {
  const w = new LogWorld(COMPACT)
  put(w, 'a=1')
  put(w, 'a=2')
  const path = w.log.segments[0]!.path
  const file = w.disk.open(path)
  file.write(file.size() - 1, [Buffer.from('9')])
  const before = w.file('00000000000000000000.log')
  await t.rejects(compact(w), { message: `${path} is damaged at position ${before.length / 2}` })
  t.same(w.file('00000000000000000000.log'), before)
})

t.test(
  "an expired tombstone is kept if its key did not fit into the cleaner's table of keys, since older records of that key may remain",
  async (t) => {
    const w = new LogWorld(COMPACT)
    put(w, 'a=1 b=1 c=1')
    const records = [{ timestamp: NOW_MS, key: Buffer.from('a'), value: null }]
    w.log.appendAsFollower(buildBatch({ baseOffset: 3, leaderEpoch: 0, deleteHorizonMs: NOW_MS - 1, records }), {
      leaderEpoch: 0,
    })
    await compact(w, { maxKeyBytes: 24 * 3 })
    t.equal(w.log.compactedTo, 2)
    t.equal(content(w), '0:a=1 1:b=1 2:c=1 3:a=')
  },
)

t.test('compaction copies the headers of a kept record byte for byte, even if they are not valid UTF-8', async (t) => {
  const w = new LogWorld(COMPACT)
  const record = { timestamp: NOW_MS, key: Buffer.from('k'), value: Buffer.from('v') }
  const bytes = buildBatch({ leaderEpoch: 0, records: [record, { ...record, headers: [{ key: 'h', value: null }] }] })
  bytes[bytes.length - 2] = 0xff
  writeBatchCrc(bytes, 0, bytes.length)
  w.log.appendAsFollower(bytes, { leaderEpoch: 0 })
  await compact(w)
  t.equal(content(w), '1:k=v')
  t.same(stored(w)[0]!.bytes.subarray(-4), bytes.subarray(-4))
})

t.test('a compaction gets more CPU time as its backlog grows', async (t) => {
  const urgencyAt = async (backlogBytes: number) => {
    const w = new LogWorld(COMPACT)
    const { slices } = w
    put(w, 'a=1 a=2')
    await compact(w, { slices, backlogBytes: () => backlogBytes })
    return slices.urgency
  }
  t.same([await urgencyAt(0), await urgencyAt(8 * 2 ** 20), await urgencyAt(2 ** 40)], [1, 9, 64])
})

t.test('a batch that decompresses to 140 MiB can be searched by timestamp and can be compacted', async (t) => {
  const w = new LogWorld(COMPACT)
  const value = Buffer.alloc(2 ** 20)
  const records = Array.from({ length: 140 }, (_, i) => ({ timestamp: NOW_MS + i, key: Buffer.from('k'), value }))
  w.log.appendAsFollower(buildBatch({ leaderEpoch: 0, codec: Codec.GZIP, level: 1, records }), { leaderEpoch: 0 })
  w.log.write()
  t.match(await w.log.offsetForTimestamp(NOW_MS + 135), { offset: 135 })
  await compact(w)
  t.match(stored(w), [{ recordCount: 1, maxTimestamp: NOW_MS + 139 }])
})

t.test('after a restart, compaction does not pass a transaction whose marker is uncommitted', async (t) => {
  const w = new LogWorld(COMPACT)
  const producer = { producerId: 7, producerEpoch: 0, isTransactional: true }
  put(w, 'a=1')
  put(w, 'b=1', { ...producer, baseSequence: 0 })
  put(w, 'a=2')
  await endSegment(w)
  const marker = buildMarker({ ...producer, isCommit: true, coordinatorEpoch: 0, timestamp: NOW_MS })
  w.append(marker, { origin: 'coordinator' })
  await w.reopenClean()
  w.log.highWatermark = 3
  await run(w)
  t.equal(content(w), '0:a=1 1:b=1 2:a=2')
  w.log.highWatermark = 4
  await run(w)
  t.equal(content(w), '1:b=1 2:a=2')
})

const LARGE_BYTES = 100_000
const LARGE_VALUES = Array.from({ length: 25 }, (_, seed) => new SeededRandom(seed + 1).bytes(LARGE_BYTES))

/**
 * Appends a zstd batch with `keys` and then `count` others, whose values repeat after `period` records. gzip finds none of
 * these repetitions, and the broker's zstd not those at the default distance.
 */
function putRepeated(w: LogWorld, keys: string[], count = 90, period = LARGE_VALUES.length): number {
  const all = [...keys, ...Array.from({ length: count }, (_, i) => `filler ${w.log.logEndOffset + i}`)]
  const records = all.map((key, at) => ({
    timestamp: w.time.wallMs(),
    key: Buffer.from(key.replace('=', '')),
    value: key.endsWith('=') ? null : LARGE_VALUES[at % period]!,
  }))
  const bytes = buildBatch({ codec: Codec.ZSTD, level: 10, records })
  w.append(bytes)
  return bytes.length
}

/** Returns a log whose segments have no room for a batch of `putRepeated` that is written again with all its fillers. */
function cramped(config: object): LogWorld {
  const w = new LogWorld({ ...config, 'max.message.bytes': 5_000_000 })
  Object.assign(w.environment, { limits: { maxSegmentBytes: 5_000_000 } })
  return w
}

function replaceFillers(w: LogWorld, count: number): void {
  const keys = Array.from({ length: count }, (_, i) => Buffer.from(`filler ${i}`))
  w.append(buildBatch({ records: keys.map((key) => ({ timestamp: NOW_MS, key, value: key })) }))
}

/** Like `content`, without the fillers, and with `*` for the large value. */
const keysIn = (w: LogWorld): string =>
  stored(w)
    .flatMap((batch) => [...readRecords(batch)].filter(({ key }) => !String(key).startsWith('filler')))
    .map(({ offset, key, value }) => `${offset}:${key}=${value?.length === LARGE_BYTES ? '*' : (value ?? '')}`)
    .join(' ')

async function compactAfterADay(w: LogWorld, changes?: Partial<CompactionResources>): Promise<void> {
  await w.time.run(DAY_MS + 1)
  put(w, 'filler=1')
  await compact(w, changes)
}

t.test('a batch that grows a little when it is compressed again loses its obsolete records', async (t) => {
  const w = new LogWorld(COMPACT)
  const value = (i: number) => Buffer.from(JSON.stringify({ id: i * i, text: 'order '.repeat(i % 50) }))
  const records = Array.from({ length: 2000 }, (_, i) => ({
    timestamp: NOW_MS,
    key: Buffer.from(i === 0 ? 'a' : `filler ${i}`),
    value: value(i),
  }))
  const sent = buildBatch({ codec: Codec.ZSTD, level: 19, records })
  w.append(sent)
  putRepeated(w, ['b'], 20, 1)
  put(w, 'a=2 b=2')
  await compact(w)
  t.equal(keysIn(w), '2021:a=2 2022:b=2')
  t.ok(stored(w)[0]!.sizeInBytes > sent.length)
})

t.test('a deleted value leaves a zstd batch of 10 MB, which stays small where Node has zstd', async (t) => {
  const w = new LogWorld(COMPACT)
  const warnings = t.capture(w.environment.logger, 'warn')
  const size = putRepeated(w, ['a', 'b'], 100, 1)
  put(w, 'a=')
  await compact(w)
  t.same([keysIn(w), warnings.args()], ['1:b=* 102:a=', []])
  const { codec, sizeInBytes, recordCount } = stored(w)[0]!
  const hasZstd = 'createZstdCompress' in zlib
  t.same([codec, sizeInBytes < 2 * size, recordCount], [hasZstd ? Codec.ZSTD : Codec.GZIP, hasZstd, 101])
})

t.test('a batch that would overflow its segment stays as it is, until it can shrink', async (t) => {
  const w = cramped(COMPACT)
  const warnings = t.capture(w.environment.logger, 'warn')
  const size = putRepeated(w, ['a'])
  put(w, 'a=2')
  await compact(w)
  t.match(warnings.args(), [[/has kept replaced or deleted records/, { offset: 0 }]])
  t.same([keysIn(w), stored(w)[0]!.sizeInBytes], ['0:a=* 91:a=2', size])
  t.equal(w.log.compaction.plan().dirtyRatio, 0, 'the cleaner does not try again at once')
  replaceFillers(w, 50)
  put(w, 'a=3')
  await compact(w)
  t.same([keysIn(w), stored(w)[0]!.recordCount], ['142:a=3', 40])
  t.same(warnings.args(), [])
})

t.test('a tombstone stays for as long as an unchanged batch has an older record of its key', async (t) => {
  const w = cramped({ ...COMPACT, 'delete.retention.ms': DAY_MS })
  putRepeated(w, ['a', 'b'])
  put(w, 'b=2 c=1')
  await compact(w)
  put(w, 'a= b= c=')
  await compact(w)
  const kept = '0:a=* 1:b=* 94:a= 95:b='
  await compactAfterADay(w, { maxKeyBytes: 48 })
  t.equal(keysIn(w), `${kept} 96:c=`, 'a tombstone whose key does not fit into the table stays too')
  await compactAfterADay(w)
  t.equal(keysIn(w), kept)
  t.same([w.log.compactedTo, w.log.compactionCheckpoint], [w.log.logEndOffset, 94])
  await w.reopenClean({ compactedTo: w.log.compactionCheckpoint! })
  await compactAfterADay(w)
  t.equal(keysIn(w), kept, 'also after a restart')
  replaceFillers(w, 90)
  await compactAfterADay(w)
  t.same([keysIn(w), w.log.compactionCheckpoint], ['', w.log.logEndOffset])
})

t.test('a tombstone in the same unchanged batch as an older record of its key outlasts that record', async (t) => {
  const w = cramped({ ...COMPACT, 'delete.retention.ms': DAY_MS })
  putRepeated(w, ['a', 'a='])
  await compact(w)
  t.equal(keysIn(w), '0:a=* 1:a=')
  replaceFillers(w, 50)
  await compact(w)
  t.equal(keysIn(w), '1:a=')
})

t.test('batches stay as they are rather than let a segment exceed the largest size', async (t) => {
  const w = new LogWorld({ ...COMPACT, 'delete.retention.ms': DAY_MS })
  // The timestamps become relative to the delete horizon, which takes three more bytes for each record.
  for (let i = 0; i < 10; i++) put(w, `a=${i} ${Array.from({ length: 20 }, (_, key) => `${i}.${key}=`).join(' ')}`)
  const maxSegmentBytes = w.log.sizeBytes + 200
  Object.assign(w.environment, { limits: { maxSegmentBytes } })
  await compact(w)
  t.ok(w.log.sizeBytes <= maxSegmentBytes, `${w.log.sizeBytes} bytes`)
  t.same([stored(w)[0]!.hasDeleteHorizon, stored(w)[9]!.hasDeleteHorizon], [true, false])
  for (let day = 0; day < 3; day++) await compactAfterADay(w)
  t.match(keysIn(w), /^(\d+:a=\d )*189:a=9$/, 'later compactions have the room to remove the tombstones')
})
