import t from 'tap'
import { encodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { batch, failOn, NOW_MS, offsetsIn, threeSegments } from '../../world.ts'

const TIERED = { 'remote.storage.enable': true }

t.test('no segment leaves the disk unless a restart will know that the log is tiered', async (t) => {
  for (const [offloaded, code, localStart] of [
    [0, 'ENOSPC', 0],
    [3, 'EIO', 3],
    [3, 'ENOSPC', 6],
  ] as const) {
    const w = await threeSegments(TIERED)
    w.log.tiering.offloadBelow(offloaded)
    failOn(w.disk, 'write', /remote-range/, code)
    if (localStart === offloaded) t.throws(() => w.log.tiering.offloadBelow(6), { code })
    else w.log.tiering.offloadBelow(6)
    t.equal(w.log.localLogStartOffset, localStart)
    w.disk.hook = undefined
    t.equal(w.reopenUnclean().logStartOffset, 0)
  }
})

t.test('a restored first snapshot brings back a transaction that is still open', async (t) => {
  const w = await threeSegments(TIERED)
  w.log.tiering.offloadBelow(3)
  w.log.producers.snapshots.remove(3)
  t.ok(w.log.tiering.lacksFirstSnapshot)
  t.equal(await w.log.tiering.producerSnapshot(6), undefined, 'nothing is uploaded meanwhile')
  const last = { lastSequence: 0, lastOffset: 1, offsetDelta: 0, timestamp: NOW_MS }
  const open = { producerId: 7, epoch: 0, ...last, coordinatorEpoch: -1, currentTxnFirstOffset: 1 }
  await w.log.repair.restoreFirstSnapshot(3, encodeProducerSnapshot([open]))
  t.same([w.log.tiering.lacksFirstSnapshot, w.log.producers.firstUnstableOffset], [false, 1])
  t.equal(w.reopenUnclean().producers.firstUnstableOffset, 1)
})

t.test('a broker without a store counts no local record as uploaded', async (t) => {
  const { log } = await threeSegments(TIERED)
  log.tiering.offloadBelow(3)
  t.equal(log.tiering.uploadedEnd(), 3)
})

t.test('a search by time asks the store about a segment that leaves the disk meanwhile', async (t) => {
  const { log } = await threeSegments(TIERED)
  t.capture(log.tiering, 'offsetForTimestamp', async () => ({ offset: 1, timestamp: NOW_MS + 1, leaderEpoch: 0 }))
  const search = log.offsetForTimestamp(NOW_MS + 1)
  log.tiering.offloadBelow(3)
  t.equal((await search)?.offset, 1)
})

t.test('a tiered log that is truncated below its start keeps its next records over a restart', async (t) => {
  const w = await threeSegments(TIERED)
  w.log.advanceLogStart(5)
  w.log.tiering.offloadBelow(3)
  await w.log.truncate({ kind: 'cut', to: 4 })
  w.append(batch())
  t.same(offsetsIn(await w.reopenClean()), [4])
})
