import t from 'tap'
import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { BatchView, batches } from '../../../../protocol/records/batch.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { acceptLoss } from '../../../../src/log/operations/repair/accept-loss.ts'
import { type CopySource, pieceOf } from '../../../../src/log/state/damage/copies.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { batch, batchOf, DIR, LogWorld, NOW_MS } from '../../world.ts'

const CONFIG = { 'internal.segment.bytes': 512, 'index.interval.bytes': 200 }
const BATCH_BYTES = 128
const fileOf = (offset: number, suffix = '.log') => `${DIR}/${String(offset).padStart(20, '0')}${suffix}`

/** Returns a log of twelve batches with one record each, in three segments. */
async function filled() {
  const w = new LogWorld(CONFIG)
  for (let i = 0; i < 12; i++) w.append(batchOf(BATCH_BYTES, { timestamp: NOW_MS + i }), { leaderEpoch: 5 })
  await w.log.flush()
  w.forgetTail()
  return { w, original: [...w.log.batches()].map((bytes) => BatchView.at(Buffer.from(bytes))) }
}

const sourceOf = (w: LogWorld, original: BatchView[]): CopySource => ({
  read: async (offset, end) =>
    pieceOf(
      w.log,
      original.filter((one) => one.lastOffset >= offset),
      offset,
      end,
    )!,
})

function flip({ disk }: LogWorld, path: string, position: number, bit = 0): void {
  disk.open(path).write(position, [Buffer.of(disk.readFile(path)[position]! ^ (1 << bit))])
}

/** Reads from each offset. Returns the offsets that are refused, and throws if a read returns anything wrong. */
async function refused({ log }: LogWorld, original: BatchView[], order = [...original.keys()]): Promise<number[]> {
  const offsets: number[] = []
  for (const offset of order) {
    try {
      const { records } = await log.read({ offset, maxBytes: 200, upTo: original.length, minOneBatch: true })
      const read = [...batches(Buffer.concat(records))]
      if (read.length === 0 || read.some((one, i) => !one.bytes.equals(original[offset + i]!.bytes)))
        throw new Error(`a read of offset ${offset} is wrong`)
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== ErrorCode.CORRUPT_MESSAGE) throw error
      offsets.push(offset)
    }
  }
  return offsets
}

t.test('a flipped bit in any field costs at most its batch, and a repair brings that back', async (t) => {
  const wrong: string[] = []
  const starts = {
    running: () => {},
    clean: (w: LogWorld) => w.reopenClean(),
    unclean: (w: LogWorld) => w.reopenUnclean({ recoveryPoint: 1 }),
  }
  const bits = [0, 7, 8, 11, 12, 15, 16, 17, 22, 26, 60, 100].flatMap((byte) =>
    [0, 1, 7].map((bit) => [byte, bit] as const),
  )
  for (const [name, start] of Object.entries(starts)) {
    for (const offset of [0, 5, 6, 7, 10]) {
      for (const [byte, bit] of bits) {
        const { w, original } = await filled()
        flip(w, fileOf(offset - (offset % 4)), (offset % 4) * BATCH_BYTES + byte, bit)
        await start(w)
        const order = bit === 1 ? [...original.keys()].reverse() : undefined
        const before = await refused(w, original, order).catch(String)
        await w.log.repair.run(sourceOf(w, original), w.log.damage.ranges)
        w.reopenUnclean()
        const after = await refused(w, original).catch(String)
        // A wrong leader epoch is corrected without a copy.
        const expected = byte === 12 || byte === 15 ? '' : String(offset)
        if (String(before) !== expected || after.length > 0)
          wrong.push(`${name} ${offset} ${byte}.${bit}: ${before}; ${after}`)
      }
    }
  }
  t.same(wrong, [])
})

t.test('a kill at any step of a repair loses no intact batch', async (t) => {
  const { w, original } = await filled()
  flip(w, fileOf(4), BATCH_BYTES + 100)
  await refused(w, original)
  const disks: MemoryDisk[] = []
  w.disk.observer = () => disks.push(w.disk.copy())
  await w.log.repair.run(sourceOf(w, original), w.log.damage.ranges)
  const results = new Set<string>()
  for (const disk of disks) {
    const hasCopy = disk.exists(fileOf(4, '.log.swap'))
    const offsets = await refused(new LogWorld(CONFIG, { disk, recoveryPoint: 11 }), original)
    if (hasCopy) t.same(offsets, [], 'a copy that has arrived is kept')
    results.add(String(offsets))
  }
  t.same([...results], ['5', ''])
})

t.test('lost oldest segments are a hole, and come back in segments of the usual size', async (t) => {
  const { w, original } = await filled()
  await w.log.close()
  for (const offset of [0, 4]) w.disk.remove(fileOf(offset))
  t.match(w.open({ clean: true }), { logStartOffset: 0, damage: { ranges: [{ start: 0, end: 8 }] } })
  const read = (offset: number) => sourceOf(w, original).read(offset, offset + 1)
  await w.log.repair.run({ read }, w.log.damage.ranges)
  t.same(
    w.reopenUnclean().segments.map(({ baseOffset }) => baseOffset),
    [0, 4, 8],
  )
  t.same(await refused(w, original), [])
})

t.test('after a crash, a lost oldest segment is a hole although a repair has left deleted files', async (t) => {
  const { w, original } = await filled()
  flip(w, fileOf(0), 100)
  await refused(w, original)
  await w.log.repair.run(sourceOf(w, original), w.log.damage.ranges)
  t.ok(w.disk.exists(fileOf(0, '.log.deleted')))
  w.disk.lose(fileOf(0))
  t.match(w.reopenUnclean(), { logStartOffset: 0, damage: { ranges: [{ start: 0, end: 4 }] } })
})

t.test('after a crash, a lost oldest segment is a hole although a later one was being replaced', async (t) => {
  const { w } = await filled()
  w.disk.replaceFile(fileOf(4, '.log.swap'), w.disk.peek(fileOf(4)))
  w.disk.rename(fileOf(4), fileOf(4, '.log.deleted'))
  w.disk.lose(fileOf(0))
  t.match(w.reopenUnclean(), { logStartOffset: 0, damage: { ranges: [{ start: 0, end: 4 }] } })
})

t.test('a start finds the leader epochs that an earlier copy of their file lacks', async (t) => {
  const { w } = await filled()
  const earlier = w.file('leader-epoch-checkpoint')
  for (let i = 0; i < 5; i++) w.append(batchOf(BATCH_BYTES), { leaderEpoch: 6 })
  w.log.roll()
  await w.log.close()
  w.disk.tamper(`${DIR}/leader-epoch-checkpoint`, earlier)
  for (const clean of [true, false]) {
    const { log } = new LogWorld(CONFIG, { disk: w.disk.copy(), clean, recoveryPoint: 17 })
    t.same(log.epochs.entries.at(-1), { epoch: 6, startOffset: 12 })
  }
})

t.test('a raised base offset is damage although the batch that would contradict it is damaged too', async (t) => {
  const { w, original } = await filled()
  flip(w, fileOf(4), 7, 0)
  flip(w, fileOf(4), BATCH_BYTES + 100)
  t.same(await refused(w, original), [4, 5])
  t.match(w.reopenUnclean().damage.ranges, [{ start: 4, end: 6 }])
})

t.test('a flipped epoch between two different ones becomes the one that it differs from in one bit', async (t) => {
  const w = new LogWorld()
  for (const leaderEpoch of [0, 0, 2]) w.append(batchOf(BATCH_BYTES), { leaderEpoch })
  flip(w, fileOf(0), BATCH_BYTES + 13, 0)
  t.same(w.reopenUnclean().epochs.entries.at(-1), { epoch: 2, startOffset: 2 })
})

t.test('a flipped epoch that stays in order is corrected from a list that has the next epoch', async (t) => {
  const w = new LogWorld()
  for (const leaderEpoch of [0, 0, 4]) w.append(batchOf(BATCH_BYTES), { leaderEpoch })
  await w.log.flush()
  flip(w, fileOf(0), BATCH_BYTES + 15, 1)
  t.equal(w.reopenUnclean({ recoveryPoint: 3 }).epochOf(1), 0)
})

t.test(
  'a batch that has got the epoch of the next one is corrected, unless the list may be the damaged one',
  async (t) => {
    for (const [last, epoch] of [
      [3, 0],
      [2, 1],
    ] as const) {
      const w = new LogWorld()
      for (let offset = 0; offset <= last + 1; offset++)
        w.append(batchOf(BATCH_BYTES), { leaderEpoch: +(offset > last) })
      await w.log.flush()
      flip(w, fileOf(0), last * BATCH_BYTES + 15, 0)
      w.forgetTail()
      const stored = [...w.log.batches()].map((bytes) => BatchView.at(bytes).partitionLeaderEpoch)
      t.same([stored[last], w.log.epochOf(last)], [epoch, epoch])
    }
  },
)

t.test('after a crash, its time index alone shows that the oldest segment is lost', async (t) => {
  const { w } = await filled()
  for (const suffix of ['.log', '.index']) w.disk.lose(fileOf(0, suffix))
  t.match(w.reopenUnclean(), { logStartOffset: 0, damage: { ranges: [{ start: 0, end: 4 }] } })
})

t.test('after a crash, oldest segments that are gone with all their files are a hole', async (t) => {
  for (const expired of [0, 1]) {
    for (const others of [[], ['leader-epoch-checkpoint']]) {
      const { w } = await filled()
      w.log.removeOldest(expired)
      for (const name of Object.keys(w.files()))
        if (others.includes(name) || Number.parseInt(name, 10) < 8) w.disk.lose(`${DIR}/${name}`)
      const start = 4 * expired
      t.match(w.reopenUnclean({ lastWriter: 'us' }), {
        logStartOffset: start,
        damage: { ranges: [{ start, end: 8 }] },
      })
    }
  }
})

t.test('no kill during retention or a new beginning leaves a hole', async (t) => {
  const changes = [
    (w: LogWorld) => w.log.removeOldest(1),
    (w: LogWorld) => w.log.truncateFullyAndStartAt(100),
    (w: LogWorld) => w.log.truncateFullyAndStartAt(2),
  ]
  for (const change of changes) {
    const { w } = await filled()
    w.log.removeOldest(1)
    const states: MemoryDisk[] = []
    w.disk.observer = () => void states.push(w.disk.copy())
    change(w)
    const holes = [...states, w.disk.copy()].map(
      (disk) => new LogWorld(CONFIG, { disk, lastWriter: 'us' }).log.damage.ranges,
    )
    t.ok(holes.length > 5)
    t.same(holes.flat(), [])
  }
})

t.test('a mark that a full disk has refused is written when the segments are gone', async (t) => {
  const { w } = await filled()
  w.disk.hook = ({ path }) => (path.includes('first-segment') ? new DiskError('ENOSPC', 'full') : undefined)
  w.log.removeOldest(1)
  w.disk.hook = undefined
  await w.time.advance(w.config['file.delete.delay.ms'] + 1000)
  t.match(w.reopenUnclean({ lastWriter: 'us' }), { logStartOffset: 4, wasIncomplete: false })
})

t.test('records that retention had removed do not count as lost', async (t) => {
  const { w } = await filled()
  w.log.removeOldest(1)
  await w.log.close()
  for (const name of Object.keys(w.files())) if (/^\d/.test(name)) w.disk.lose(`${DIR}/${name}`)
  const { damage, logEndOffset } = w.open({ clean: true, lastWriter: 'us', recoveryPoint: 12, highWatermark: 12 })
  damage.losses.noteLeading(logEndOffset)
  t.same(damage.losses.lost, [{ start: 4, end: 12 }])
})

t.test('the mark of the first segment may be lost, or outdated by another program', async (t) => {
  const { w } = await filled()
  w.log.removeOldest(1)
  await w.log.close()
  w.disk.lose(`${DIR}/first-segment-4`)
  t.match(w.open({ lastWriter: 'us' }), { logStartOffset: 4, wasIncomplete: false })
  t.ok('first-segment-4' in w.files())
  for (const suffix of ['.log', '.index', '.timeindex']) w.disk.remove(fileOf(4, suffix))
  t.match(w.reopenUnclean({ lastWriter: 'others' }), { logStartOffset: 8, wasIncomplete: false })
  t.same(
    Object.keys(w.files()).filter((name) => name.startsWith('first')),
    ['first-segment-8'],
  )
})

t.test('a raised base offset is damage although the file is cut behind its batch', async (t) => {
  const { w } = await filled()
  flip(w, fileOf(4), 7, 0)
  w.disk.tamper(fileOf(4), w.disk.peek(fileOf(4)).subarray(0, BATCH_BYTES))
  t.match(w.reopenUnclean().damage.ranges, [{ start: 4, end: 8 }])
})

t.test('a bad block that a read or a start meets is damage, and the log stays online', async (t) => {
  for (const restarts of [false, true]) {
    const { w, original } = await filled()
    w.disk.failReads(fileOf(4), { start: 0, end: 1 })
    if (restarts) w.reopenUnclean()
    t.same(await refused(w, original), [4, 5, 6, 7])
    await w.log.repair.run(sourceOf(w, original), w.log.damage.ranges)
    t.same(await refused(w, original), [])
  }
})

t.test('a last segment with a bad block stays in place if it cannot be set aside', async (t) => {
  const { w } = await filled()
  w.disk.failReads(fileOf(8), { start: 0, end: 1 })
  w.disk.hook = ({ path }) => (path.includes('set-aside') ? new DiskError('ENOSPC', 'full') : undefined)
  t.throws(() => w.reopenUnclean(), /no room to set aside/)
  w.disk.failReads(fileOf(8), undefined)
  t.equal(w.open({ clean: false }).logEndOffset, 12)
})

t.test('a negative base offset does not keep a start from restoring the leader epochs', async (t) => {
  const { w, original } = await filled()
  await w.log.close()
  w.disk.lose(`${DIR}/leader-epoch-checkpoint`)
  flip(w, fileOf(0), 0, 7)
  t.same(w.open({ clean: true }).epochs.entries, [{ epoch: 5, startOffset: 0 }])
  t.same(await refused(w, original), [0])
})

t.test('valid batches that end before the next segment do not lead a reader past the rest', async (t) => {
  const { w } = await filled()
  w.disk.tamper(fileOf(4), batchOf(4 * BATCH_BYTES, { baseOffset: 4, leaderEpoch: 5 }))
  const read = async (offset: number) => w.log.read({ offset, maxBytes: 1000, upTo: 12, minOneBatch: true })
  await t.rejects(read(5), { code: ErrorCode.CORRUPT_MESSAGE })
})

t.test('a start that cannot read the end of a log keeps that file, which may be readable later', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 2; i++) w.append(batchOf(4096))
  await w.log.flush()
  const whole = w.disk.peek(fileOf(0))
  w.disk.failReads(fileOf(0), { start: 4096, end: 4097 })
  t.match(w.reopenUnclean(), { logEndOffset: 1, wasIncomplete: true })
  t.ok(w.disk.peek(fileOf(0).replace(DIR, w.environment.setAside.list()[0]!.dir)).equals(whole))
})

t.test('a start that is killed at any step still keeps a file whose end it cannot read', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 2; i++) w.append(batchOf(4096))
  await w.log.flush()
  const whole = w.disk.peek(fileOf(0))
  w.disk.failReads(fileOf(0), { start: 4096, end: 4097 })
  const killed: MemoryDisk[] = []
  w.disk.hook = () => void killed.push(w.disk.copy())
  w.reopenUnclean()
  t.ok(killed.some((disk) => !disk.exists(fileOf(0))))
  for (const disk of killed) {
    const { logEndOffset } = new LogWorld({}, { disk }).log
    t.same([logEndOffset, disk.paths().some((path) => disk.peek(path).equals(whole))], [1, true])
  }
})

t.test('a disk that reads nothing takes the log offline, however small its segments are', async (t) => {
  const w = new LogWorld(CONFIG)
  for (let i = 0; i < 70; i++) w.append(batchOf(500))
  await w.log.flush()
  for (const { path } of w.log.segments) w.disk.failReads(path, { start: 0, end: 1 })
  t.throws(() => w.reopenUnclean(), { code: 'EIO' })
})

t.test('a log is compacted from its start after a repair, or if it may be an earlier copy', async (t) => {
  const { w, original } = await filled()
  await w.log.close()
  t.equal(w.open({ compactedTo: 8, recoveryPoint: 20 }).compactedTo, 0)
  await w.log.close()
  t.equal(w.open({ compactedTo: 8, recoveryPoint: 12 }).compactedTo, 8)
  flip(w, fileOf(4), 100)
  await refused(w, original)
  await w.log.repair.run(sourceOf(w, original), w.log.damage.ranges)
  t.equal(w.log.compactedTo, 0)
})

t.test('a batch inside the value of a torn write does not become a part of the log', async (t) => {
  const { w } = await filled()
  const torn = batchOf(1000, { baseOffset: 12, leaderEpoch: 5 }).subarray(0, 600)
  batchOf(BATCH_BYTES, { baseOffset: 13, leaderEpoch: 5 }).copy(torn, 100)
  w.disk.open(fileOf(8)).write(4 * BATCH_BYTES, [torn])
  t.match(w.reopenUnclean(), { logEndOffset: 12, wasIncomplete: false })
})

t.test('a flipped base offset in the last batch does not move the end of the log forward', async (t) => {
  const { w } = await filled()
  flip(w, fileOf(8), 3 * BATCH_BYTES + 6)
  t.match(w.reopenUnclean(), { logEndOffset: 11, wasIncomplete: true })
  t.match(w.environment.setAside.list(), [{ start: 11, reason: 'damaged', bytes: BATCH_BYTES }])
})

t.test('a transaction whose abort marker is damaged is never read as committed', async (t) => {
  const w = new LogWorld()
  const producer = { producerId: 1, producerEpoch: 0 }
  const { sizeBytes } = w.append(batch({ ...producer, baseSequence: 0, isTransactional: true }))
  w.append(buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS }), {
    origin: 'coordinator',
  })
  w.append(batch())
  const original = [...w.log.batches()].map((bytes) => BatchView.at(Buffer.from(bytes)))
  flip(w, fileOf(0), sizeBytes + 70)
  w.reopenUnclean({ highWatermark: 3 })
  const read = async () => w.log.read({ offset: 0, maxBytes: 1000, upTo: 3, minOneBatch: true, isolated: true })
  await t.rejects(read, { code: ErrorCode.CORRUPT_MESSAGE })
  await w.log.repair.run(sourceOf(w, original), w.log.damage.ranges)
  t.same((await read()).abortedTransactions, [{ producerId: 1, firstOffset: 0 }])
  t.equal(w.log.lastStableOffset(), 3)
})

t.test('an accepted loss leaves an empty batch, and sets the damaged bytes aside', async (t) => {
  const { w, original } = await filled()
  flip(w, fileOf(8), 3 * BATCH_BYTES + 100)
  await refused(w, original)
  t.match(
    w.reopenUnclean(),
    { logEndOffset: 12, repair: { holeOffset: 11 } },
    'known damage at the end is no torn write',
  )
  await acceptLoss(w.log)
  t.match(BatchView.at([...w.reopenUnclean().batches()][11]!), { baseOffset: 11, recordCount: 0 })
  t.match(w.environment.setAside.list(), [{ start: 11, end: 12, bytes: BATCH_BYTES }])
})

t.test('the retry of a batch whose loss was accepted is not acknowledged as a duplicate', async (t) => {
  const sent = (baseSequence: number) => batchOf(BATCH_BYTES, { producerId: 7, producerEpoch: 0, baseSequence })
  for (const restarts of [false, true]) {
    const w = new LogWorld(CONFIG)
    for (let i = 0; i < 9; i++) w.append(i < 2 ? sent(i) : batchOf(BATCH_BYTES))
    await w.log.flush()
    flip(w, fileOf(0), BATCH_BYTES + 100)
    await acceptLoss(w.reopenUnclean())
    if (restarts) w.reopenUnclean()
    w.append(sent(1))
    t.equal(w.log.logEndOffset, 10, 'it follows the last batch that is left, so it is stored again')
  }
})

t.test('a damaged segment does not expire with old timestamps in the next one', async (t) => {
  const w = new LogWorld({ ...CONFIG, 'retention.ms': 1000 })
  for (let i = 0; i < 6; i++) w.append(batchOf(BATCH_BYTES, { timestamp: i === 1 ? NOW_MS : NOW_MS - 5000 }))
  await w.log.flush()
  flip(w, fileOf(0), BATCH_BYTES + 100, 0)
  w.reopenUnclean().highWatermark = 6
  t.equal(w.log.applyRetention(8), 0)
  w.time.advance(1001)
  w.log.applyRetention(8)
  t.equal(w.log.logStartOffset, 6)
})

t.test('a start rebuilds a transaction index that is flipped, cut or lost, of any segment', async (t) => {
  const w = new LogWorld(CONFIG)
  const producer = { producerId: 7, producerEpoch: 0 }
  for (let i = 0; i < 6; i++) {
    w.append(batch({ ...producer, baseSequence: i, isTransactional: true }))
    w.append(buildMarker({ ...producer, isCommit: i % 3 === 0, coordinatorEpoch: 0, timestamp: NOW_MS }), {
      origin: 'coordinator',
    })
  }
  await w.log.close()
  const abortsOf = ({ log }: LogWorld) =>
    log.segments
      .map(({ txnIndex }) => txnIndex.entries().map((one) => `${one.producerId}: ${one.firstOffset}-${one.lastOffset}`))
      .join(' | ')
  const found = new Set<string>()
  for (const file of [fileOf(0, '.txnindex'), fileOf(6, '.txnindex')]) {
    const bytes = w.disk.peek(file)
    const flipped = Array.from(bytes, (byte, at) => Buffer.from(bytes.with(at, byte ^ 2)))
    for (const damaged of [undefined, bytes.subarray(0, 34), ...flipped]) {
      const disk = w.disk.copy()
      if (damaged) disk.tamper(file, damaged)
      else disk.lose(file)
      found.add(abortsOf(new LogWorld(CONFIG, { disk, clean: true })))
    }
  }
  t.same([...found], ['7: 2-3,7: 4-5 | 7: 8-9,7: 10-11'])
  t.notOk(
    w.open({ clean: true }).segments.some(({ isRecovered }) => isRecovered),
    'intact indexes are kept',
  )
})

t.test('a damaged time index does not make retention remove a segment', async (t) => {
  const { w } = await filled()
  await w.log.close()
  const index = w.disk.open(fileOf(0, '.timeindex'))
  index.write(index.size() - 10, [Buffer.of(0)])
  t.equal(w.open({ clean: true, highWatermark: 12 }).applyRetention(), 0)
})

t.test('zeros that end in the base offset of the second batch do not move that batch to offset 0', async (t) => {
  const { w, original } = await filled()
  w.disk.open(fileOf(0)).write(100, [Buffer.alloc(BATCH_BYTES + 8 - 100)])
  t.same(await refused(w, original), [0, 1])
})

t.test('a raised epoch in the list does not become the last epoch, which decides an election', async (t) => {
  const latest = new Set<number>()
  for (const end of [8, 9, 10, 12]) {
    for (let start = 0; start < 8 && end - start >= 2; start++) {
      for (const options of [{ recoveryPoint: 8 }, { recoveryPoint: end }, { recoveryPoint: end, clean: true }]) {
        const w = new LogWorld(CONFIG)
        for (let i = 0; i < end; i++) w.append(batchOf(BATCH_BYTES), { leaderEpoch: i < start ? 1 : 4 })
        await w.log.close()
        const file = `${DIR}/leader-epoch-checkpoint`
        w.disk.replaceFile(file, `${w.disk.readFile(file)}`.replace('\n4 ', '\n6 '))
        latest.add(w.open(options).latestEpoch)
      }
    }
  }
  t.same([...latest], [4])
})

t.test('an open log finds its records in a segment that has come back longer', async (t) => {
  const { w, original } = await filled()
  const whole = w.disk.peek(fileOf(4))
  await w.log.close()
  w.disk.tamper(fileOf(4), whole.subarray(2 * BATCH_BYTES))
  w.open({ clean: true })
  w.disk.tamper(fileOf(4), whole)
  t.same(await refused(w, original), [])
})
