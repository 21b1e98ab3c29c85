import t from 'tap'
import { encodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { BatchField, BatchView } from '../../../../protocol/records/batch.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { acceptLoss } from '../../../../src/log/operations/repair/accept-loss.ts'
import { Segment } from '../../../../src/log/segment/segment.ts'
import type { CopySource } from '../../../../src/log/state/damage/copies.ts'
import {
  batchOf,
  cutAtOnce,
  failOn,
  flipBit,
  holesOf,
  LogWorld,
  NOW_MS,
  offsetsIn,
  threeSegments,
} from '../../world.ts'
import { append, committed } from './transactions.ts'

/** Returns a source of the batches that the log has now. */
function copyOf(w: LogWorld, beforeRead: (copy: BatchView[]) => void = () => {}): CopySource {
  const all = [...w.log.batches()].map((bytes) => BatchView.at(Buffer.from(bytes)))
  return {
    async read(offset, end) {
      const copy = all.slice(offset, end)
      beforeRead(copy)
      return { batches: copy, next: end }
    },
  }
}

async function damage({ disk, log }: LogWorld, segment: number, position: number): Promise<void> {
  flipBit(disk, log.segments[segment]!.path, position)
  await log.repair.examine(log.segments[segment]!)
}

const leftovers = (w: LogWorld) => Object.keys(w.files()).filter((name) => /cleaned|swap/.test(name))

t.test('a repair brings back the aborts in later segments of transactions that began in the damage', async (t) => {
  for (const appendedBytes of [100, 600_000]) {
    const w = new LogWorld()
    const ids = [0, 1, 2]
    for (const producerId of ids)
      w.append(batchOf(100, { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true }))
    for (const producerId of [0, 1]) {
      w.log.roll()
      w.append(buildMarker({ producerId, producerEpoch: 0, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS }), {
        origin: 'coordinator',
      })
    }
    await w.log.flush()
    const source = copyOf(w, () => {
      for (let i = 0; i < 2; i++) w.append(batchOf(appendedBytes))
    })
    for (const id of ids) flipBit(w.disk, w.log.segments[0]!.path, 100 * id + 90)
    w.log.producers.snapshots.removeWhere(() => true)
    const state = async () => {
      const slice = await w.log.read({ offset: 0, maxBytes: 300, upTo: 2, minOneBatch: true, isolated: true })
      return [slice.abortedTransactions, w.log.lastStableOffset()]
    }
    const expected = [[0, 1].map((id) => ({ producerId: id, firstOffset: id })), 2]
    w.reopenUnclean({ recoveryPoint: 1, highWatermark: 7 })
    await w.log.repair.run(source, w.log.damage.ranges)
    t.same(await state(), expected)
    await w.log.close()
    w.disk.crash('synced')
    w.open({ clean: true, highWatermark: 7 })
    t.same(await state(), expected, 'after a restart')
  }
})

t.test('a repair that a truncation overtakes brings no records back', async (t) => {
  const w = await threeSegments()
  const source = copyOf(w, () => cutAtOnce(w.log, 4))
  await damage(w, 1, 500)
  await t.rejects(w.log.repair.run(source, w.log.damage.ranges), { code: ErrorCode.OPERATION_NOT_ATTEMPTED })
  t.same([leftovers(w), offsetsIn(w.reopenUnclean())], [[], [0, 1, 2, 3]])
})

t.test('a repair that meets more damage lists it, and the next repair mends both', async (t) => {
  const w = await threeSegments()
  const source = copyOf(w)
  await damage(w, 1, 100)
  flipBit(w.disk, w.log.segments[1]!.path, 500)
  await t.rejects(w.log.repair.run(source, w.log.damage.ranges), { code: ErrorCode.CORRUPT_MESSAGE })
  t.same(
    holesOf(w.log).map(({ from }) => from),
    [3, 5],
  )
  await w.log.repair.run(source, w.log.damage.ranges)
  t.same(offsetsIn(w.log, 3), [3, 4, 5, 6, 7, 8])
})

t.test('a segment stays as it is if its new file is damaged, or would fill the disk', async (t) => {
  for (const [freeBytes, code] of [
    [10_000, ErrorCode.CORRUPT_MESSAGE],
    [749, 'ENOSPC'],
  ] as const) {
    const w = await threeSegments()
    const source = copyOf(w, ([first]) => first!.bytes.fill(0, 150))
    await damage(w, 1, 300)
    const segment = w.log.segments[1]!
    w.disk.capacityBytes = w.disk.usedBytes + freeBytes
    await t.rejects(w.log.repair.run(source, w.log.damage.ranges), { code })
    t.same([segment.isRemoved, leftovers(w), holesOf(w.log)], [false, [], [{ from: 4, to: 5 }]])
  }
})

t.test('a segment is written anew only if the producer state before it is known, and keeps its holes', async (t) => {
  const w = await threeSegments()
  await damage(w, 0, 500)
  await w.log.repair.rewrite(w.log.segments[0]!)
  await w.log.repair.rewrite(w.log.segments[1]!)
  t.same(holesOf(w.log), [{ from: 2, to: 3 }])
  w.log.producers.snapshots.remove(3)
  await t.rejects(w.log.repair.rewrite(w.log.segments[1]!), { code: ErrorCode.CORRUPT_MESSAGE })
})

t.test('disowned records of the active segment are not served from memory, and hide no known damage', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 3; i++) w.append(batchOf(100))
  for (const start of [1, 2])
    w.log.repair.disown(w.log.segments[0]!, [
      { from: 100 * start, to: 100 * start + 100, start, end: start + 1, disowned: 'records' },
    ])
  t.same(holesOf(w.log), [{ from: 1, to: 2 }])
  await t.rejects(async () => w.log.read({ offset: 1, maxBytes: 100, upTo: 3, minOneBatch: true }), {
    code: ErrorCode.CORRUPT_MESSAGE,
  })
})

for (const when of ['as they are disowned', 'before the repair', 'during the repair'])
  t.test(`a repair replaces all disowned records, although their segment is scanned ${when}`, async (t) => {
    const [w, peer] = [new LogWorld(), new LogWorld()]
    for (const key of 'xbyd') w.append(batchOf(100, { key }))
    for (const key of 'abcd') peer.append(batchOf(100, { key }))
    w.log.roll()
    const { repair, segments } = w.log
    const scanIf = (now: string) => when === now && repair.examine(segments[0]!)
    const scanning = scanIf('as they are disowned')
    repair.disown(
      segments[0]!,
      [0, 2].map((start) => ({ from: 100 * start, to: 100 * start + 100, start, end: start + 1, disowned: 'records' })),
    )
    const { ranges } = w.log.damage
    await scanning
    await scanIf('before the repair')
    const read: CopySource['read'] = async (offset, end) => {
      await scanIf('during the repair')
      return copyOf(peer).read(offset, end)
    }
    t.strictSame(await repair.run({ read }, ranges), ranges)
    const [own, right] = [w, peer].map(({ log }) => Array.from(log.batches(), (bytes) => BatchView.at(bytes).crc))
    t.strictSame(own, right)
  })

t.test('an accepted loss keeps the leader epochs that began in it', async (t) => {
  const w = new LogWorld()
  for (const leaderEpoch of [1, 1, 1, 2, 2, 3]) w.append(batchOf(100), { leaderEpoch })
  for (const position of [190, 290, 390]) await damage(w, 0, position)
  await acceptLoss(w.log)
  const stored = [...w.log.batches()].map((bytes) => BatchView.at(bytes))
  t.same(
    stored.map((one) => `${one.baseOffset}-${one.lastOffset}@${one.partitionLeaderEpoch}`),
    ['0-0@1', '1-2@1', '3-3@2', '4-4@2', '5-5@3'],
  )
})

t.test('after an accepted loss and a restart, only a batch that is still there counts as a duplicate', async (t) => {
  const w = new LogWorld()
  const send = (producerId: number) =>
    w.append(batchOf(100, { producerId, producerEpoch: 0, baseSequence: 0 })).duplicate
  for (const id of [0, 1, 2]) send(id)
  await damage(w, 0, 190)
  await acceptLoss(w.log)
  await w.reopenClean()
  t.same([0, 1, 2].map(send), [true, false, true])
})

t.test('a repair of other batches does not forget which batches a truncation has replaced', async (t) => {
  const w = await threeSegments()
  const replaced = BatchView.at(Buffer.from([...w.log.batches(8)][0]!))
  cutAtOnce(w.log, 8)
  w.append(batchOf(200), { leaderEpoch: 1 })
  const source = copyOf(w)
  await damage(w, 2, 100)
  await w.log.repair.run(source, w.log.damage.ranges)
  t.same([offsetsIn(w.log, 6), w.log.repair.hasReplaced(replaced)], [[6, 7, 8], true])
})

t.test('a check of the leader epochs that meets a damaged header lists the damage', async (t) => {
  const w = await threeSegments()
  const log = await w.reopenClean()
  flipBit(w.disk, log.segments[1]!.path, 200 + BatchField.MAGIC, 6)
  await log.repair.checkEpochsAt(5)
  t.same(holesOf(log), [{ from: 4, to: 5 }])
})

t.test('a copy that would exceed 2 GiB is given up, and the old segment stays', async (t) => {
  const w = await threeSegments()
  const { write } = Segment.prototype
  const source = copyOf(w)
  flipBit(w.disk, w.log.segments[0]!.path, 300)
  await t.rejects(async () => w.log.read({ offset: 1, maxBytes: 200, upTo: 9, minOneBatch: true }))
  t.capture(Segment.prototype, 'write', function (this: Segment, ...args: Parameters<typeof write>) {
    write.apply(this, args)
    this.sizeBytes = 2 ** 31 - 400
  })
  await t.rejects(w.log.repair.run(source, w.log.damage.ranges), { code: ErrorCode.RECORD_LIST_TOO_LARGE })
  t.same([holesOf(w.log), offsetsIn(w.log, 2)], [[{ from: 1, to: 2 }], [2, 3, 4, 5, 6, 7, 8]])
  t.notMatch(Object.keys(w.files()).join(), /cleaned/)
})

t.test("a repaired active segment follows the topic's current config", async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 4; i++) w.append(batchOf(100))
  await w.log.flush()
  const source = copyOf(w)
  await damage(w, 0, 190)
  // The offset index has room for five entries, and the first batch gets none.
  w.log.config = { ...w.log.config, 'segment.index.bytes': 40, 'index.interval.bytes': 1 }
  await w.log.repair.run(source, w.log.damage.ranges)
  t.equal(w.log.segments[0]!.offsetIndex.count, 3)
  for (let i = 0; i < 12; i++) w.append(batchOf(100))
  t.equal(Math.max(...w.log.segments.map(({ offsetIndex }) => offsetIndex.count)), 5)
})

t.test('a disk error in a check of the leader epochs takes the log offline, although no caller waits', async (t) => {
  const w = await threeSegments()
  const log = await w.reopenClean()
  flipBit(w.disk, log.segments[1]!.path, 200 + BatchField.MAGIC, 6)
  failOn(w.disk, 'write', /damage-checkpoint/, 'EIO')
  void log.repair.checkEpochsAt(5)
  await w.time.run(100)
  t.throws(() => log.repair.checkEpochsAt(5), { code: ErrorCode.KAFKA_STORAGE_ERROR })
})

/** Returns a tiered log without a snapshot at its local start 3, and that snapshot. It has an open transaction of a. */
async function withoutFirstSnapshot() {
  const w = await threeSegments({ 'remote.storage.enable': true })
  w.log.tiering.offloadBelow(3)
  w.log.producers.snapshots.remove(3)
  const last = { lastSequence: 0, lastOffset: 1, offsetDelta: 0, timestamp: NOW_MS }
  const open = { producerId: 'a'.charCodeAt(0), epoch: 0, ...last, coordinatorEpoch: -1, currentTxnFirstOffset: 1 }
  return { w, snapshot: encodeProducerSnapshot([open]) }
}

t.test('a first snapshot is not restored across damage, which may hold a marker, or at another offset', async (t) => {
  for (const offset of [3, 6]) {
    const { w, snapshot } = await withoutFirstSnapshot()
    if (offset === 3) await damage(w, 0, 300)
    await t.rejects(w.log.repair.restoreFirstSnapshot(offset, snapshot), { code: ErrorCode.OPERATION_NOT_ATTEMPTED })
    t.ok(w.log.tiering.lacksFirstSnapshot)
  }
})

t.test('a large active segment is closed before it is replayed for a first snapshot', async (t) => {
  const { w, snapshot } = await withoutFirstSnapshot()
  for (let i = 0; i < 2; i++) w.append(batchOf(600_000))
  for (const word of ['a', 'a-', 'x']) append(w, word)
  await w.log.repair.restoreFirstSnapshot(3, snapshot)
  t.same([w.log.segments.at(-1)!.baseOffset, await committed(w.log, 11)], [14, '13'])
})
