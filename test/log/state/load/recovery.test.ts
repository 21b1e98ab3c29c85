import t from 'tap'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { buildMessageSet } from '../../../../protocol/records/legacy.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { filler } from '../../../../src/log/state/damage/copies.ts'
import { batch, batchOf, DIR, holesOf, LogWorld, NOW_MS, offsetsIn, threeSegments } from '../../world.ts'

/**
 * Creates a log of ten batches: three segments with three batches each, followed by one more batch. Each batch has 300
 * bytes and one record.
 */
async function filled(changes: Record<string, unknown> = {}) {
  const w = new LogWorld({ 'internal.segment.bytes': 1000, 'index.interval.bytes': 0, ...changes })
  w.log.assignEpoch(0, 0)
  for (let i = 0; i < 10; i++) {
    w.append(batchOf(300, { timestamp: NOW_MS + i, producerId: 1, producerEpoch: 0, baseSequence: i }))
  }
  await w.time.settle()
  return w
}

function damage(w: LogWorld, name: string, position: number): void {
  const file = w.disk.open(`${DIR}/${name}`)
  const byte = Buffer.alloc(1)
  file.read(position, byte)
  file.write(position, [Buffer.from([byte[0]! ^ 0xff])])
}

const SECOND = '00000000000000000003.log'

t.test('opening a log after a clean shutdown does not check its segments or rebuild its indexes', async (t) => {
  const w = await filled()
  await w.log.close()
  const before = w.disk.files()
  damage(w, SECOND, 400)
  const changed: string[] = []
  w.disk.hook = ({ kind, path }) => {
    if (kind !== 'makeDir') changed.push(`${kind} ${path}`)
    return undefined
  }
  const log = w.open({ clean: true, recoveryPoint: 0 })
  t.same(changed, [])
  t.equal(log.logEndOffset, 10)
  t.equal(log.recoveryPoint, 10)
  t.equal(log.segments.length, 4)
  t.equal(log.producers.producers.get(1)?.lastSequence, 9)
  t.equal(before.size, w.disk.files().size)
  await t.rejects(async () => log.read({ offset: 4, maxBytes: 300, upTo: 10, minOneBatch: true }), { code: 2 })
})

t.test('a clean close trims the indexes and writes a producer snapshot', async (t) => {
  const w = await filled()
  await w.log.close()
  const files = w.files()
  t.equal(files['00000000000000000009.index'], 0)
  t.equal(files['00000000000000000009.timeindex'], 12)
  t.equal(files['00000000000000000006.index'], 16)
  t.equal(files['00000000000000000010.snapshot'], 56)
})

t.test('the first append after a clean restart does not lengthen the indexes of the active segment', async (t) => {
  const w = await filled()
  await w.reopenClean()
  w.append(batchOf(300))
  t.equal(w.files()['00000000000000000009.index'], 0)
})

t.test('a partial last batch is truncated', async (t) => {
  const w = await filled()
  const file = w.disk.open(`${DIR}/00000000000000000009.log`)
  file.write(300, [batchOf(300, { baseOffset: 10 }).subarray(0, 200)])
  const log = w.reopenUnclean()
  t.equal(log.logEndOffset, 10)
  t.equal(w.files()['00000000000000000009.log'], 300)
  t.equal(w.append(batch()).firstOffset, 10)
})

t.test('damage above the recovery point stays in place, with all batches behind it', async (t) => {
  const w = await filled()
  damage(w, SECOND, 400)
  const log = w.reopenUnclean({ recoveryPoint: 0 })
  t.match(log, { logEndOffset: 10, wasIncomplete: true, damage: { ranges: [{ start: 4, end: 5 }] } })
  t.equal(w.files()[SECOND], 900)
  t.equal(log.producers.producers.get(1)?.lastSequence, 9)
})

t.test(
  'recovery reports the first missing offset of a gap between two segments, and truncating the log to that offset removes the gap',
  async (t) => {
    for (const bytes of [0, 300]) {
      const w = await filled()
      t.equal(w.reopenUnclean({ recoveryPoint: 0 }).repair.holeOffset, undefined)
      w.disk.open(`${DIR}/${SECOND}`).truncate(bytes)
      const log = w.reopenUnclean({ recoveryPoint: 0 })
      t.equal(log.logEndOffset, 10)
      t.equal(log.repair.holeOffset, 3 + bytes / 300)
      await log.truncate({ kind: 'cut', to: log.repair.holeOffset! })
      t.match([log.logEndOffset, log.repair.holeOffset], [3 + bytes / 300, undefined])
    }
  },
)

t.test('damage below the recovery point is not detected', async (t) => {
  const w = await filled()
  damage(w, SECOND, 400)
  t.equal(w.reopenUnclean({ recoveryPoint: 6 }).logEndOffset, 10)
})

t.test(
  'recovery reports a batch whose base offset is lower than that of the previous batch, even if the checksum is valid',
  async (t) => {
    const w = await filled()
    w.disk.open(`${DIR}/${SECOND}`).write(300, [Buffer.alloc(8)])
    t.same(holesOf(w.reopenUnclean()), [{ from: 4, to: 5 }])
  },
)

t.test('recovery removes zeros that a power failure has left after the last batch', async (t) => {
  const w = await filled()
  w.disk.open(`${DIR}/00000000000000000009.log`).truncate(5000)
  t.equal(w.reopenUnclean().logEndOffset, 10)
  t.equal(w.files()['00000000000000000009.log'], 300)
})

t.test('recovery rebuilds the indexes, the transaction state, the leader epochs and the producer state', async (t) => {
  const w = await filled()
  w.append(batchOf(300, { producerId: 2, producerEpoch: 0, baseSequence: 0, isTransactional: true }), {
    leaderEpoch: 3,
  })
  const marker = buildMarker({
    producerId: 2,
    producerEpoch: 0,
    isCommit: false,
    coordinatorEpoch: 0,
    timestamp: NOW_MS,
  })
  w.append(marker, { origin: 'coordinator', leaderEpoch: 3 })
  w.log.abandon()
  for (const name of Object.keys(w.files())) if (!name.endsWith('.log')) w.disk.remove(`${DIR}/${name}`)
  const log = w.reopenUnclean()
  t.equal(log.logEndOffset, 12)
  t.same(log.epochs.entries, [
    { epoch: 0, startOffset: 0 },
    { epoch: 3, startOffset: 10 },
  ])
  t.equal(log.segments.at(-1)?.txnIndex.entries().length, 1)
  t.equal(log.producers.producers.get(1)?.lastSequence, 9)
  t.equal(log.segments[0]!.offsetIndex.count, 2)
  t.same(log.segments[1]!.maxTimestamp, { timestamp: NOW_MS + 5, offset: 5 })
})

t.test(
  'after a clean shutdown a missing offset index is rebuilt, and index files without a segment file are removed',
  async (t) => {
    const w = await filled()
    await w.log.close()
    w.disk.remove(`${DIR}/00000000000000000003.index`)
    w.disk.replaceFile(`${DIR}/00000000000000000777.timeindex`, 'x')
    const log = w.open({ clean: true })
    t.equal(log.segments[1]!.offsetIndex.count, 2)
    t.notOk(w.files()['00000000000000000777.timeindex'])
    t.equal(log.logEndOffset, 10)
  },
)

t.test('a damaged transaction index causes a recovery of its segment', async (t) => {
  const w = await filled()
  await w.log.close()
  w.disk.replaceFile(`${DIR}/00000000000000000003.txnindex`, 'too short')
  const log = w.open({ clean: true })
  t.equal(log.logEndOffset, 10)
  t.same(log.segments[1]!.txnIndex.entries(), [])
  t.equal(w.files()['00000000000000000003.txnindex'], undefined)
  t.equal(log.producers.producers.get(1)?.lastSequence, 9)
})

/** Appends an aborted transaction. */
function abort(w: LogWorld): void {
  const producer = { producerId: 2, producerEpoch: 0 }
  w.append(batch({ ...producer, baseSequence: 0, isTransactional: true }))
  w.append(buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS }), {
    origin: 'coordinator',
  })
}

t.test('after recovery has rebuilt a transaction index, a power failure does not lose the index entries', async (t) => {
  const w = new LogWorld()
  abort(w)
  w.reopenUnclean()
  await w.reopenClean()
  w.append(batch())
  w.log.roll()
  await w.log.flush()
  const { recoveryPoint } = w.log
  w.log.abandon()
  w.disk.crash('synced')
  w.open({ recoveryPoint })
  t.equal(w.log.segments[0]!.txnIndex.entries().length, 1)
})

t.test(
  'the checkpointed recovery point moves past a segment only once the indexes of that segment are flushed',
  async (t) => {
    const w = new LogWorld()
    abort(w)
    await w.log.flush()
    t.same([w.log.recoveryPoint, w.log.checkpointOffset], [2, 1])
    w.log.roll()
    t.equal(w.log.checkpointOffset, 1)
    await w.log.flush()
    t.equal(w.log.checkpointOffset, 2)
  },
)

t.test('a rebuilt index survives a power failure even if its segment is below the recovery point', async (t) => {
  const w = new LogWorld()
  abort(w)
  w.log.roll()
  await w.log.close()
  w.disk.replaceFile(`${DIR}/00000000000000000000.txnindex`, 'too short')
  w.open({ clean: true })
  await w.log.flush()
  w.log.abandon()
  w.disk.crash('synced')
  w.open({ recoveryPoint: 2 })
  t.equal(w.log.segments[0]!.txnIndex.entries().length, 1)
})

t.test('an interrupted compaction is completed or reverted', async (t) => {
  const w = await filled()
  await w.log.close()
  const content = w.file('00000000000000000000.log')
  const put = (name: string, bytes: Buffer | string = 'x') => w.disk.replaceFile(`${DIR}/${name}`, bytes)
  put('00000000000000000003.log.deleted')
  put('00000000000000000006.log.cleaned')
  put('00000000000000000006.log.swap')
  put('00000000000000000000.log.swap', Buffer.concat([content, w.file(SECOND)]))
  put('00000000000000000000.index.swap', '')
  const log = w.open({ clean: true })
  t.same(
    log.segments.map(({ baseOffset }) => baseOffset),
    [0, 6, 9],
  )
  t.equal(w.files()['00000000000000000000.log'], 1800)
  t.notOk(Object.keys(w.files()).some((name) => /deleted|cleaned|swap/.test(name)))
  t.equal([...log.batches()].length, 10)
})

t.test('a log that ends below its log start offset is emptied and restarts at that offset', async (t) => {
  const w = await filled()
  const log = await w.reopenClean({ logStartOffset: 50 })
  t.same([log.logStartOffset, log.logEndOffset], [50, 50])
  t.same(
    log.segments.map(({ baseOffset }) => baseOffset),
    [50],
  )
  t.same(log.epochs.entries, [])
  t.equal(w.append(batch()).firstOffset, 50)
})

t.test(
  'if all producer snapshots are missing after a clean shutdown, the log assumes that it has no producers and writes new snapshots',
  async (t) => {
    const w = await filled()
    await w.log.close()
    for (const name of Object.keys(w.files())) if (name.endsWith('.snapshot')) w.disk.remove(`${DIR}/${name}`)
    const log = w.open({ clean: true })
    t.same(
      Object.keys(w.files())
        .filter((name) => name.endsWith('.snapshot'))
        .map((name) => Number(name.slice(0, 20))),
      [6, 9, 10],
    )
    t.equal(log.producers.producers.size, 0)
  },
)

t.test('a checkpointed high watermark is clamped between the log start offset and the log end offset', async (t) => {
  const w = await filled()
  t.equal(w.reopenUnclean({ highWatermark: 99 }).highWatermark, 10)
  t.equal(w.reopenUnclean({ logStartOffset: 4 }).highWatermark, 4)
  t.equal(w.reopenUnclean({ logStartOffset: 4, highWatermark: 2 }).highWatermark, 4)
})

t.test('duplicate batches of a producer are still detected after a clean restart', async (t) => {
  const w = await filled()
  await w.reopenClean()
  const resend = (baseSequence: number) => w.append(batch({ producerId: 1, producerEpoch: 0, baseSequence }))
  t.match(resend(9), { duplicate: true, firstOffset: 9 })
  t.match(resend(5), { duplicate: true, firstOffset: 5 })
  t.throws(() => resend(4), { code: 45 })
})

t.test('a preallocated file is trimmed when the log is closed or recovered', async (t) => {
  const w = new LogWorld({ preallocate: true, 'internal.segment.bytes': 1000 })
  w.append(batchOf(300))
  t.equal(w.files()['00000000000000000000.log'], 1000)
  t.equal(w.reopenUnclean().logEndOffset, 1)
  t.equal(w.files()['00000000000000000000.log'], 300)
  const w2 = new LogWorld({ preallocate: true, 'internal.segment.bytes': 1000 })
  w2.append(batchOf(300))
  await w2.reopenClean()
  t.equal(w2.files()['00000000000000000000.log'], 300)
  t.equal(w2.append(batch()).firstOffset, 1)
})

t.test('segments with message sets of magic 0 and 1 can be read', async (t) => {
  const w = new LogWorld()
  w.log.abandon()
  const entries = [0, 1, 2].map((offset) =>
    buildMessageSet({
      magic: (offset % 2) as 0 | 1,
      records: [{ offset, timestamp: NOW_MS, key: null, value: Buffer.from('v') }],
    }),
  )
  w.disk.open(`${DIR}/00000000000000000000.log`).write(0, entries)
  const log = w.reopenUnclean()
  t.equal(log.logEndOffset, 3)
  const slice = await log.read({ offset: 1, maxBytes: 1000, upTo: 3, minOneBatch: true })
  t.same(Buffer.concat(slice.records), Buffer.concat(entries.slice(1)))
  t.same(await log.offsetForTimestamp(NOW_MS), { offset: 1, timestamp: NOW_MS, leaderEpoch: -1 })
})

t.test('without a checkpoint, the log start offset is the base offset of the first segment', async (t) => {
  const w = await filled()
  w.log.highWatermark = 10
  w.log.removeOldest(2)
  const log = w.reopenUnclean()
  t.equal(log.logStartOffset, 6)
  t.notOk(Object.keys(w.files()).some((name) => name.endsWith('.deleted')))
})

t.test('after a clean shutdown, indexes that do not match the log are rebuilt', async (t) => {
  const garbage = Buffer.from(Array.from({ length: 96 }, (_, i) => (i * 57 + 3) & 0x7f))
  const cases: [string, string, (file: ReturnType<LogWorld['disk']['open']>) => void][] = [
    ['garbage after the offset entries', '.index', (file) => file.write(file.size(), [garbage])],
    ['a position beyond the end', '.index', (file) => file.write(4, [Buffer.from([0, 0, 255, 0])])],
    ['a wrong offset', '.index', (file) => file.write(0, [Buffer.from([0, 0, 0, 2])])],
    ['garbage after the time entries', '.timeindex', (file) => file.write(file.size(), [garbage])],
    ['a time beyond the end', '.timeindex', (file) => file.write(file.size() - 4, [Buffer.from([0, 0, 9, 0])])],
  ]
  for (const [name, suffix, harm] of cases) {
    const w = await filled({ 'internal.segment.bytes': 1_000_000 })
    await w.log.close()
    harm(w.disk.open(`${DIR}/00000000000000000000${suffix}`))
    const log = w.open({ clean: true, recoveryPoint: 10 })
    t.equal(log.logEndOffset, 10, name)
    t.equal(log.producers.producers.get(1)?.lastSequence, 9, name)
    t.equal(w.append(batch()).firstOffset, 10, name)
    await log.close()
    t.equal(w.open({ clean: true }).logEndOffset, 11, name)
  }
})

t.test(
  'if a segment file loses its end while the broker is stopped, the log keeps the batches that are still complete and reports the loss',
  async (t) => {
    for (const [bytes, end] of [
      [1450, 4],
      [1500, 5],
      [0, 0],
    ] as const) {
      const w = await filled({ 'internal.segment.bytes': 1_000_000 })
      await w.log.close()
      w.disk.open(`${DIR}/00000000000000000000.log`).truncate(bytes)
      const errors: string[] = []
      const logger = { ...silentLogger, error: (message: string) => void errors.push(message) }
      const environment = { ...w.environment, logger: { ...logger, child: () => logger } }
      const log = w.open({ clean: true, recoveryPoint: 10, environment })
      t.equal(log.logEndOffset, end)
      t.match(errors, [/records are missing/])
      t.equal(log.producers.producers.get(1)?.lastSequence, end === 0 ? undefined : end - 1)
      t.equal(w.append(batch()).firstOffset, end)
      await log.close()
      t.equal(w.open({ clean: true }).logEndOffset, end + 1)
    }
  },
)

t.test('after a clean shutdown, bytes after the last batch are truncated', async (t) => {
  for (const tail of [
    Buffer.alloc(4096),
    Buffer.alloc(97, 'garbage'),
    batchOf(300, { baseOffset: 10 }).subarray(0, 200),
  ]) {
    const w = await filled({ 'internal.segment.bytes': 1_000_000 })
    await w.log.close()
    const file = w.disk.open(`${DIR}/00000000000000000000.log`)
    file.write(file.size(), [tail])
    const log = w.open({ clean: true, recoveryPoint: 10 })
    t.equal(w.append(batchOf(300)).firstOffset, 10)
    w.forgetTail()
    t.equal((await log.read({ offset: 10, maxBytes: 1000, upTo: 11, minOneBatch: true })).bytes, 300)
  }
})

t.test(
  'if the file of a closed segment ends in an incomplete batch, a read of that batch fails, and the next segment can be read',
  async (t) => {
    for (const left of [20, 250]) {
      const w = await filled()
      await w.log.close()
      w.disk.open(`${DIR}/${SECOND}`).truncate(300 + left)
      const log = w.open({ clean: true })
      const read = (offset: number) => log.read({ offset, maxBytes: 10_000, upTo: 10, minOneBatch: true })
      await read(3)
      await t.rejects(async () => read(4), { code: 2 })
      t.match(await read(6), { segmentBaseOffset: 6, bytes: 900 }, `${left} bytes of a batch are left`)
    }
  },
)

t.test('records are found despite a damaged index of a closed segment', async (t) => {
  const entry = (offset: number, position: number) => {
    const bytes = Buffer.alloc(8)
    bytes.writeInt32BE(offset)
    bytes.writeInt32BE(position, 4)
    return bytes
  }
  for (const [offset, position] of [
    [0, 600],
    [1, 123],
    [0, 5000],
    [-7, 300],
  ] as const) {
    const w = await filled()
    await w.log.close()
    w.disk.replaceFile(`${DIR}/00000000000000000003.index`, entry(offset, position))
    const log = w.open({ clean: true })
    const { records } = await log.read({ offset: 4, maxBytes: 300, upTo: 10, minOneBatch: true })
    t.equal(Number(records[0]!.readBigInt64BE()), 4, `an entry for ${offset} at ${position}`)
    await log.truncate({ kind: 'cut', to: 4 })
    t.equal(log.logEndOffset, 4)
  }
})

/** Returns an environment whose logger adds each warning and error to `messages`. */
function listening(w: LogWorld, messages: string[]): LogWorld['environment'] {
  const add = (message: string) => void messages.push(message)
  const logger = { ...silentLogger, warn: add, error: add }
  return { ...w.environment, logger: { ...logger, child: () => logger } }
}

t.test(
  'recovery keeps the original segments if the compacted segment that should replace them is damaged',
  async (t) => {
    const w = await filled()
    await w.log.close()
    const before = w.files()
    w.disk.replaceFile(`${DIR}/${SECOND}.swap`, w.file(SECOND).subarray(0, 400))
    w.disk.replaceFile(`${DIR}/00000000000000000003.index.swap`, '')
    const messages: string[] = []
    const log = w.open({ clean: true, environment: listening(w, messages) })
    t.same(w.files(), before)
    t.equal([...log.batches()].length, 10)
    t.match(messages, [/^a compacted segment is damaged; keeping/])
  },
)

t.test('opening a log reports which records were lost because a segment is damaged or missing', async (t) => {
  const w = await filled()
  w.log.abandon()
  damage(w, SECOND, 400)
  const messages: string[] = []
  w.open({ environment: listening(w, messages) })
  t.match(messages, [/^records are damaged/])

  const other = await filled()
  await other.log.close()
  other.disk.remove(`${DIR}/${SECOND}`)
  other.open({ clean: true, environment: listening(other, messages) })
  t.match(messages.slice(1), [/^a segment is missing/, /^records are damaged/])
})

t.test(
  'if a segment file was cut short and the log is then truncated to an offset in that segment, records appended afterwards can be read',
  async (t) => {
    const w = await filled()
    await w.log.close()
    w.disk.open(`${DIR}/${SECOND}`).truncate(335)
    await w.open({ clean: true }).truncate({ kind: 'cut', to: 5 })
    t.equal(w.append(batchOf(300)).firstOffset, 4)
    t.equal((await w.reopenClean()).logEndOffset, 5)
  },
)

t.test('a tiny log is closed with the sync of one file, and a power failure after that costs nothing', async (t) => {
  const rest = ['00000000000000000000.timeindex', 'leader-epoch-checkpoint', '00000000000000000001.snapshot']
  for (const lost of [...rest.map((name) => [name]), rest]) {
    for (const clean of [true, false]) {
      const w = new LogWorld()
      await w.time.settle()
      w.append(batch({ producerId: 7, producerEpoch: 0, baseSequence: 0 }), { leaderEpoch: 3 })
      const syncs: string[] = []
      w.disk.hook = ({ kind, path }) => void (kind === 'sync' && syncs.push(path))
      await w.log.close()
      t.equal(syncs.length, 1)
      for (const name of lost) w.disk.remove(`${DIR}/${name}`)
      const log = w.open({ clean, recoveryPoint: 1 })
      const found = [log.epochOf(0), log.segments[0]!.maxTimestamp.timestamp > 0]
      t.strictSame([...found, log.wasIncomplete, log.producers.producers.size], [3, true, false, 1], lost.join())
    }
  }
})

t.test('new logs share a sync of their parent that began after they were created', async (t) => {
  const { environment, disk } = new LogWorld()
  const { dirSyncs } = environment
  const before = dirSyncs.mark
  await dirSyncs.sync(DIR)
  const syncs = t.capture(disk, 'syncDirAsync', async () => {})
  await dirSyncs.sync(DIR, before)
  t.equal(syncs().length, 0)
  await dirSyncs.sync(DIR)
  t.equal(syncs().length, 1)
})

t.test('a torn write above all checkpoints is cut off, and neither set aside nor taken for a loss', async (t) => {
  const w = await filled()
  w.append(batchOf(300))
  w.disk.open(`${DIR}/00000000000000000009.log`).truncate(450)
  const keep = t.capture(w.environment.setAside, 'keep')
  t.match(w.reopenUnclean({ recoveryPoint: 9, highWatermark: 10 }), { logEndOffset: 10, wasIncomplete: false })
  t.same(keep(), [])
})

t.test('a log that ends below the start that another program has saved is no loss after a crash', async (t) => {
  for (const isStartFromOthers of [false, true]) {
    const w = await threeSegments()
    await w.log.close()
    w.environment.ownSegments.hasForeignFiles = () => true
    w.open({ clean: false, lastWriter: 'us', isStartFromOthers, logStartOffset: 20 })
    t.match(w.environment.setAside.list(), [{ start: 0, end: 9, reason: isStartFromOthers ? 'outdated' : 'returned' }])
  }
})

t.test('a log that ends below its start offset is set aside, as a loss if the stop was clean', async (t) => {
  for (const [clean, reason] of [
    [true, 'returned'],
    [false, 'outdated'],
  ] as const) {
    const w = await threeSegments()
    await w.log.close()
    t.equal(w.open({ clean, lastWriter: 'us', logStartOffset: 20 }).logEndOffset, 20)
    t.match(w.environment.setAside.list(), [{ start: 0, end: 9, reason }])
  }
})

t.test('of the batches that overlap the next segment, only those with records are set aside', async (t) => {
  const empty = filler(3, 4, 0).bytes
  const record = batch({ baseOffset: 4, leaderEpoch: 0 })
  for (const [tail, expected] of [
    [[empty], []],
    [[empty, record], [[4, 5]]],
  ] as const) {
    const w = await threeSegments()
    w.disk.open(w.log.segments[0]!.path).write(600, [...tail])
    t.same(offsetsIn(w.reopenUnclean()), [0, 1, 2, 3, 4, 5, 6, 7, 8])
    t.same(
      w.environment.setAside.list().map(({ start, end }) => [start, end]),
      expected,
    )
  }
})

t.test('a bad block in the offset index does not change where a closed segment ends', async (t) => {
  const w = await threeSegments({ 'index.interval.bytes': 1 })
  const segment = (await w.reopenClean()).segments[0]!
  w.disk.failReads(segment.offsetIndex.path, { start: 0, end: 16 })
  t.same([segment.offsetIndex.peekLast(), segment.readEndOffset()], [{ offset: 0, position: 0 }, 3])
})
