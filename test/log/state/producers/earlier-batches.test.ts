import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { decodeEarlierBatches } from '../../../../protocol/checkpoint/earlier-batches.ts'
import { decodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { BatchField, BatchView } from '../../../../protocol/records/batch.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { segmentFile } from '../../../../src/log/file-names.ts'
import { acceptLoss } from '../../../../src/log/operations/repair/accept-loss.ts'
import { batch, DIR, denyReads, failOn, flipBit, LogWorld, NOW_MS } from '../../world.ts'

const sent = (baseSequence: number, producerId = 7) =>
  batch({ producerId, producerEpoch: 0, baseSequence, timestamp: NOW_MS + (baseSequence % 1000) })
const fileAt = (offset: number, suffix = '.batches') => segmentFile(DIR, offset, suffix)
const batchFiles = (w: LogWorld) => Object.keys(w.files()).filter((name) => name.endsWith('.batches'))
const recognized = ({ log }: LogWorld) =>
  [0, 1, 2].map((sequence) => log.producers.findDuplicate(BatchView.at(sent(sequence)))?.lastOffset)
const ONLY_THE_LAST = [undefined, undefined, 2]

function withThreeBatches(): LogWorld {
  const w = new LogWorld()
  for (const sequence of [0, 1, 2]) w.append(sent(sequence))
  return w
}

t.test('the retries of three batches get their offsets after a stop, and after a roll and a kill', async (t) => {
  for (const end of ['stop', 'kill']) {
    const w = withThreeBatches()
    if (end === 'kill') w.log.roll()
    await w.time.settle()
    await (end === 'stop' ? w.reopenClean() : w.reopenUnclean({ recoveryPoint: 3 }))
    const answers = [0, 1, 2].map((sequence) => w.append(sent(sequence)))
    t.match(
      answers,
      [0, 1, 2].map((at) => ({ firstOffset: at, duplicate: true, logAppendTimeMs: NOW_MS + at })),
      end,
    )
  }
})

t.test('the file has its format, and the snapshot that of Apache Kafka', async (t) => {
  const w = withThreeBatches()
  await w.log.close()
  const [bytes, snapshot] = [w.disk.readFile(fileAt(3)), w.disk.readFile(fileAt(3, '.snapshot'))]
  const int64 = (value: number) => value.toString(16).padStart(16, '0')
  const row = (at: number) => `${int64(7)}0000000${at}${int64(at)}00000000${int64(NOW_MS + at)}`
  t.equal(bytes.toString('hex', 0, 2), '0000')
  t.equal(bytes.toString('hex', 6), snapshot.toString('hex', 2, 6) + row(0) + row(1))
  t.same([snapshot.length, decodeProducerSnapshot(snapshot).length], [56, 1])
})

t.test('a log remembers the same batches with and without stops, kills, rolls and cuts', async (t) => {
  const kind = fc.constantFrom('send', 'send', 'send', 'send', 'roll', 'stop', 'kill', 'cut')
  const steps = fc.array(fc.record({ kind, number: fc.nat(2) }), { minLength: 20, maxLength: 50 })
  const property = fc.property(steps, async (steps) => {
    const w = new LogWorld()
    const stored: number[] = []
    const offsetsOf = (id: number) => stored.flatMap((producerId, offset) => (producerId === id ? offset : []))
    for (const { kind, number } of steps) {
      if (kind === 'send') w.append(sent(offsetsOf(number).length, number))
      if (kind === 'send') stored.push(number)
      if (kind === 'roll' && w.log.segments.at(-1)!.sizeBytes > 0) w.log.roll()
      if (kind === 'stop') await w.reopenClean()
      if (kind === 'kill') w.reopenUnclean({ recoveryPoint: w.log.recoveryPoint })
      if (kind === 'cut') stored.length = Math.max(0, stored.length - 1 - number)
      if (kind === 'cut') w.log.truncateAtOnce({ kind: 'cut', to: stored.length }, {})
      await w.time.settle()
      for (const id of [0, 1, 2]) {
        const known = w.log.producers.producers.get(id)?.batches.map(({ lastOffset }) => lastOffset)
        assert.deepEqual(known ?? [], offsetsOf(id).slice(-5))
      }
      for (const name of batchFiles(w)) assert.ok(name.replace('.batches', '.snapshot') in w.files())
    }
  })
  await t.resolves(fc.assert(property, { numRuns: 30 }))
})

t.test('a snapshot in steps has the earlier batches from before its first step', async (t) => {
  const w = withThreeBatches()
  const others = Array.from({ length: 1001 }, (_, id) => sent(0, 100 + id))
  w.append(Buffer.concat([...others, sent(0, 8), sent(1, 8)]), { origin: 'coordinator' })
  const { logEndOffset, producers } = w.log
  const steps = producers.takeSnapshotInSteps()
  steps.next()
  w.append(sent(2, 8))
  Array.from(steps)
  const { byProducer } = decodeEarlierBatches(w.disk.readFile(fileAt(logEndOffset)))
  t.same(
    [...byProducer].map(([id, batches]) => [id, batches.map(({ lastSequence }) => lastSequence)]),
    [
      [7, [0, 1]],
      [8, [0]],
    ],
  )
})

t.test('without an intact file, a log starts and knows the last batch', async (t) => {
  const intact = withThreeBatches()
  await intact.log.close()
  const bytes = intact.disk.readFile(fileAt(3))
  const flipped = [...bytes.keys()].map((at) => Buffer.from(bytes).fill(bytes[at]! ^ 1, at, at + 1))
  for (const content of [undefined, Buffer.alloc(0), bytes.subarray(0, 42), Buffer.alloc(1000), ...flipped]) {
    const w = withThreeBatches()
    await w.log.close()
    if (content === undefined) w.disk.lose(fileAt(3))
    else w.disk.tamper(fileAt(3), content)
    w.open({ clean: true, recoveryPoint: 3 })
    assert.deepEqual([recognized(w), batchFiles(w), w.log.damage.ranges], [ONLY_THE_LAST, [], []])
  }
  t.pass('no content has changed the log')
})

/** Appends the batches, and starts the log again without its `.batches` files. */
async function withoutFiles(...steps: (Buffer | 'roll')[]): Promise<LogWorld> {
  const w = new LogWorld()
  for (const step of steps) void (step === 'roll' ? w.log.roll() : w.append(step))
  const recoveryPoint = w.log.logEndOffset
  await w.log.close()
  for (const name of batchFiles(w)) w.disk.lose(`${DIR}/${name}`)
  w.open({ clean: true, recoveryPoint })
  return w
}

const OUT_OF_ORDER = { code: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER }

t.test('without the file, a retry is found in the log, also across a roll and a wrap of the sequence', async (t) => {
  const sequences = [0x7ffffffe, 0x7fffffff, 0]
  const [first, second, third] = sequences.map((sequence) => sent(sequence))
  const w = await withoutFiles(sent(0x7ffffffe, 8), first!, 'roll', batch(), second!, third!)
  t.match(
    sequences.map((sequence) => w.append(sent(sequence))),
    [1, 3, 4].map((firstOffset) => ({ firstOffset, duplicate: true })),
  )
})

t.test('that search also follows a truncation that loads such a snapshot', async (t) => {
  const w = await withoutFiles(sent(0), sent(1), 'roll', batch(), batch())
  w.log.truncateAtOnce({ kind: 'cut', to: 3 }, {})
  t.match(w.append(sent(0)), { firstOffset: 0, duplicate: true })
})

t.test('after an accepted loss and a restart, only the retries of intact batches are duplicates', async (t) => {
  for (const hasFiles of [true, false]) {
    const w = new LogWorld()
    for (const sequence of [0, 1, 2, 3]) {
      w.append(sent(sequence))
      if (sequence > 0) w.log.roll()
    }
    w.append(batch())
    await w.log.close()
    if (!hasFiles) for (const name of batchFiles(w)) w.disk.lose(`${DIR}/${name}`)
    for (const offset of [2, 3]) flipBit(w.disk, fileAt(offset, '.log'), 70)
    await w.open({ clean: true, recoveryPoint: 5 }).repair.examineBelow(4)
    await acceptLoss(w.log)
    await w.reopenClean()
    t.match(
      [0, 1].map((sequence) => w.append(sent(sequence))),
      [0, 1].map((firstOffset) => ({ firstOffset, duplicate: true })),
    )
    if (hasFiles) t.equal(w.append(sent(2)).firstOffset, 5)
    else t.throws(() => w.append(sent(2)), OUT_OF_ORDER)
  }
})

t.test('a replica that begins between a batch and its marker takes the next sequence of that producer', async (t) => {
  const producer = { producerId: 7, producerEpoch: 0 }
  const next = (baseSequence: number, more = {}) => batch({ ...producer, baseSequence, isTransactional: true, ...more })
  const copied = (baseOffset: number) => {
    const w = new LogWorld()
    w.log.truncateFullyAndStartAt(baseOffset)
    const marker = buildMarker({ ...producer, baseOffset, isCommit: true, coordinatorEpoch: 0, timestamp: NOW_MS })
    w.log.appendAsFollower(marker, { leaderEpoch: 0 })
    return w
  }
  for (const restarts of [false, true]) {
    const w = copied(30)
    if (restarts) await w.reopenClean()
    t.notOk(w.log.producers.knowsSequence(7))
    t.equal(w.append(next(2)).firstOffset, 31)
    t.throws(() => w.append(next(4)), OUT_OF_ORDER)
  }
  t.throws(() => copied(0).append(next(2)), OUT_OF_ORDER, 'a whole log would have the earlier batches')
  t.throws(() => copied(30).append(next(2, { producerEpoch: 1 })), OUT_OF_ORDER, 'a new epoch begins at 0')
  const w = copied(30)
  w.log.producers.startVerification({ producerId: 7, epoch: 0, lowestSequence: 2, supportsEpochBump: true, sinceMs: 0 })
  t.throws(() => w.append(next(2)), OUT_OF_ORDER, 'so does each transaction of version 2')
})

t.test('a batch that was overtaken, and never stored, is still refused', async (t) => {
  const w = await withoutFiles(sent(0, 8), sent(1), sent(2))
  t.throws(() => w.append(sent(0)), OUT_OF_ORDER)
})

t.test("a flipped bit does not make another producer's batch pass for it", async (t) => {
  const w = await withoutFiles(sent(0, 6), 'roll', sent(1), sent(2))
  w.disk.open(fileAt(0, '.log')).write(BatchField.PRODUCER_ID + 7, [Buffer.of(7)])
  t.throws(() => w.append(sent(0)), OUT_OF_ORDER)
})

t.test('a log that has its list of earlier batches is not searched', async (t) => {
  const w = new LogWorld()
  for (const sequence of [1, 2]) w.append(sent(sequence))
  w.log.roll()
  await w.reopenClean()
  const reads = t.capture(w.log.segments[0]!, 'readSync')
  t.throws(() => w.append(sent(0)), OUT_OF_ORDER)
  t.equal(reads().length, 0)
})

t.test('the search ends after 8 MiB, and at damage', async (t) => {
  const large = () => buildBatch({ records: [{ timestamp: NOW_MS, key: null, value: Buffer.alloc(1_000_000) }] })
  const apart = (count: number) => withoutFiles(sent(0), ...Array.from({ length: count }, large), sent(1))
  t.match((await apart(7)).append(sent(0)), { firstOffset: 0, duplicate: true })
  const far = await apart(10)
  t.throws(() => far.append(sent(0)), OUT_OF_ORDER)
  const damaged = await withoutFiles(batch(), sent(0), 'roll', sent(1))
  damaged.disk.open(fileAt(0, '.log')).write(0, [Buffer.alloc(30)])
  t.throws(() => damaged.append(sent(0)), OUT_OF_ORDER)
  t.equal(damaged.log.failure, undefined)
})

t.test('a file is dropped if another program has replaced or removed its snapshot', async (t) => {
  const other = new LogWorld()
  for (const sequence of [0, 1, 2]) other.append(sent(sequence + 1))
  await other.log.close()
  const w = withThreeBatches()
  await w.log.close()
  for (const offset of [2, 3]) w.disk.replaceFile(fileAt(offset), other.disk.readFile(fileAt(3)), { sync: true })
  w.open({ clean: true, recoveryPoint: 3 })
  t.same([recognized(w), batchFiles(w)], [ONLY_THE_LAST, []])
})

t.test('a disk without room for the file fails no roll', async (t) => {
  const w = withThreeBatches()
  failOn(w.disk, 'write', /\.batches$/, 'ENOSPC')
  w.log.roll()
  await w.time.settle()
  t.same([w.log.failure, batchFiles(w), recognized(w)], [undefined, [], [0, 1, 2]])
})

t.test('producers with one batch need no file', async (t) => {
  const w = new LogWorld()
  for (const id of [1, 2]) w.append(sent(0, id))
  await w.log.close()
  t.same(batchFiles(w), [])
})

t.test('a snapshot in steps needs no room for the file either', async (t) => {
  const w = withThreeBatches()
  failOn(w.disk, 'write', /\.batches$/, 'ENOSPC')
  Array.from(w.log.producers.takeSnapshotInSteps())
  t.same([w.log.producers.snapshots.offsets, batchFiles(w)], [[3], []])
})

t.test('a file that may not be read fails the start, and stays', async (t) => {
  const w = withThreeBatches()
  await w.log.close()
  denyReads(w.disk, /\.batches$/)
  t.throws(() => w.open({ clean: true, recoveryPoint: 3 }), { code: 'EACCES' })
  t.equal(batchFiles(w).length, 1)
})

t.test('a disk error in the search takes the log offline', async (t) => {
  const w = await withoutFiles(sent(0), 'roll', sent(1))
  w.log.segments[0]!.closeFile()
  denyReads(w.disk, /00\.log$/)
  t.throws(() => w.append(sent(0)), { code: 'EACCES' })
  t.equal(w.log.failure?.code, 'EACCES')
})
