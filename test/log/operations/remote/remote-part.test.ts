import t from 'tap'
import { encodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { SIDE_FILES } from '../../../../src/log/file-names.ts'
import { statusWithoutStore } from '../../../../src/log/operations/remote/remote-logs.ts'
import { RemoteRangeFile } from '../../../../src/log/state/side-files/remote-range-file.ts'
import { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { batch, DIR, denyReads, failOn, LogWorld, NOW_MS, offsetsIn, threeSegments } from '../../world.ts'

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

t.test('a truncation to the local start writes no empty snapshot in place of the lost one', async (t) => {
  const w = await threeSegments(TIERED)
  w.log.tiering.offloadBelow(3)
  w.log.producers.snapshots.remove(3)
  await w.reopenClean()
  w.log.truncateAtOnce({ kind: 'cut', to: 3 }, {})
  t.same([w.log.tiering.lacksFirstSnapshot, w.log.producers.snapshots.offsets], [true, []])
})

t.test('a broker without a store counts no local record as uploaded', async (t) => {
  const { log } = await threeSegments(TIERED)
  log.tiering.offloadBelow(3)
  t.same([log.tiering.uploadedEnd(), log.tiering.lastUploaded()], [3, 2])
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

t.test('a broker without a store reports the logs whose start it cannot read, and still deletes records', async (t) => {
  const [{ log }, { log: local }] = [await threeSegments(TIERED), await threeSegments(TIERED)]
  log.tiering.offloadBelow(3)
  log.advanceLogStart(1)
  await t.resolves(log.tiering.noteStart())
  t.match(statusWithoutStore([local, log], NOW_MS), [
    { topic: 't', partition: 0, readFailure: { offset: 1, reason: /start it with --tiered-storage/, atMs: NOW_MS } },
  ])
})

t.test('an offload below the first local segment changes nothing', async (t) => {
  const w = await threeSegments(TIERED)
  w.log.tiering.offloadBelow(3)
  w.disk.observer = ({ kind, path }) => t.fail(`${kind} ${path}`)
  await w.log.tiering.expectOffload(1)
  t.same([w.log.tiering.offloadBelow(1), w.log.localLogStartOffset], [0, 3])
})

t.test('only a failed disk takes the log offline when an offload is prepared', async (t) => {
  for (const code of ['ENOSPC', 'ENOENT', 'EIO']) {
    const w = await threeSegments(TIERED)
    failOn(w.disk, 'sync', /\.snapshot$/, code)
    const thrown = await w.log.tiering.expectOffload(3).catch((error) => error.code)
    const expected = code === 'EIO' ? code : undefined
    t.same([thrown, w.log.failure?.code], [expected, expected], code)
  }
})

t.test('an offload that was prepared blocks for no sync, also without a producer snapshot', async (t) => {
  const w = await threeSegments(TIERED)
  w.log.producers.snapshots.remove(3)
  await w.log.tiering.expectOffload(3)
  failOn(w.disk, 'sync', /./, 'EIO')
  t.equal(w.log.tiering.offloadBelow(3), 600)
})

t.test('of two remote ranges that are saved at the same time, the file gets the first', async (t) => {
  const disk = new MemoryDisk()
  disk.makeDir(DIR)
  const open = () => new RemoteRangeFile({ disk, dir: DIR, isClosed: false })
  const file = open()
  await Promise.all([3, 6].map((end) => file.save({ start: 0, end })))
  t.same(open().read(new Set([SIDE_FILES.remoteRange.name])), { start: 0, end: 3 })
})

t.test('nothing can be compacted while a transaction is open that begins in the store', async (t) => {
  const w = new LogWorld(TIERED)
  w.append(batch({ producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true }))
  for (let i = 0; i < 2; i++) {
    w.log.roll()
    w.append(batch())
  }
  w.log.highWatermark = 3
  await w.log.flush()
  w.log.tiering.offloadBelow(1)
  t.match(w.log.compaction.plan(), { from: 0, to: 0, dirtyBytes: 0 })
})

t.test('a tiered log that has failed without a segment still answers for its start and its producers', async (t) => {
  const w = await threeSegments(TIERED)
  w.log.tiering.offloadBelow(3)
  failOn(w.disk, 'create', /\.log$/, 'EIO')
  t.throws(() => w.log.truncateFullyAndStartAt(20), { code: 'EIO' })
  t.same([w.log.segments, w.log.localLogStartOffset], [[], 0])
  await t.rejects(w.log.tiering.producerSnapshot(6), { code: ErrorCode.KAFKA_STORAGE_ERROR })
})

t.test('a producer snapshot that may not be read is not taken for a damaged one', async (t) => {
  const w = await threeSegments(TIERED)
  denyReads(w.disk, /\.snapshot$/)
  await t.rejects(w.log.tiering.producerSnapshot(3), { code: 'EACCES' })
  t.same(w.log.producers.snapshots.offsets, [3, 6])
})
