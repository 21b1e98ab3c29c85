import * as fc from 'fast-check'
import t from 'tap'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import type { Log } from '../../../../src/log/log.ts'
import {
  batch,
  batchOf,
  cutAtOnce,
  failOn,
  flipBit,
  holesOf,
  LogWorld,
  leaveOnlyReserve,
  NOW_MS,
  offsetsIn,
  threeSegments,
} from '../../world.ts'

const CONFIG = { 'index.interval.bytes': 150 }

function stateOf({ producers, segments, logEndOffset }: Log) {
  const entries = [...producers.producers.values()].sort((one, other) => one.producerId - other.producerId)
  const { firstUnstableOffset } = producers
  const { maxTimestamp, txnIndex } = segments.at(-1)!
  return JSON.stringify({ entries, firstUnstableOffset, logEndOffset, maxTimestamp, aborts: [...txnIndex.from(0)] })
}

const writes = fc.record({
  producerId: fc.nat(3),
  kind: fc.constantFrom('data', 'data', 'commit', 'abort'),
  bumpsEpoch: fc.boolean(),
  timestamp: fc.integer({ min: NOW_MS, max: NOW_MS + 5 }),
})

function write(w: LogWorld, all: readonly (typeof writes extends fc.Arbitrary<infer Write> ? Write : never)[]): void {
  for (const { producerId, kind, bumpsEpoch, timestamp } of all) {
    const { epoch = 0, lastSequence = -1 } = w.log.producers.producers.get(producerId) ?? {}
    const producer = { producerId, producerEpoch: epoch + Number(bumpsEpoch && kind !== 'data'), timestamp }
    const records =
      kind === 'data'
        ? batch({ ...producer, baseSequence: lastSequence + 1, isTransactional: producerId > 0 })
        : buildMarker({ ...producer, coordinatorEpoch: w.log.logEndOffset, isCommit: kind === 'commit' })
    w.append(records, { origin: 'coordinator' })
  }
}

t.test(
  'a truncated log goes on like one that never had the removed batches, wherever its high watermark is',
  async (t) => {
    const some = fc.array(writes, { maxLength: 12 })
    const property = fc.property(some, some, some, fc.nat(16), async (kept, removed, later, highWatermark) => {
      const [cut, model] = [new LogWorld(CONFIG), new LogWorld(CONFIG)]
      write(cut, [...kept, ...removed])
      write(model, kept)
      for (const { log } of [cut, model]) log.highWatermark = highWatermark
      await cut.log.truncate({ kind: 'cut', to: kept.length })
      const wasEqual = stateOf(cut.log) === stateOf(model.log)
      for (const w of [cut, model]) write(w, later)
      return wasEqual && stateOf(cut.log) === stateOf(model.log)
    })
    await t.resolves(fc.assert(property, { numRuns: 60 }))
  },
)

t.test('a cut is synced before a new leader epoch or record can follow it', async (t) => {
  for (const lead of [(w: LogWorld) => w.log.assignEpoch(1, 2), (w: LogWorld) => w.append(batchOf(100))]) {
    const w = new LogWorld()
    for (let i = 0; i < 5; i++) w.append(batchOf(100))
    await w.log.flush()
    await w.log.truncate({ kind: 'cut', to: 2 }, { isWanted: () => w.log.logEndOffset === 5 })
    lead(w)
    w.log.abandon()
    w.disk.crash('synced')
    t.equal(w.open().logEndOffset, 2)
  }
})

t.test('a truncation is given up if a record is appended meanwhile', async (t) => {
  const w = new LogWorld()
  for (let i = 0; i < 5; i++) w.append(batch())
  const truncating = w.log.truncate({ kind: 'cut', to: 2 })
  w.append(batch())
  t.same([await truncating, w.log.logEndOffset], [false, 6])
})

t.test('records that are set aside are reported once, in the step of the first cut', async (t) => {
  const errors = t.capture(silentLogger, 'error')
  for (const [count, to] of [
    [2, 1],
    [2, 0],
    [80, 1],
  ] as const) {
    const w = new LogWorld({ 'internal.segment.bytes': 200 })
    for (let i = 0; i < count; i++) w.append(batchOf(100))
    const reports: number[] = []
    await w.log.truncate({ kind: 'cut', to }, { keepAs: 'diverged', afterCut: () => reports.push(errors().length) })
    t.same([reports[0], Math.max(...reports.slice(1), errors().length)], [1, 0])
  }
})

t.test('a truncation whose read or sync fails takes the log offline', async (t) => {
  for (const call of ['readAsync', 'syncAsync'] as const) {
    const w = await threeSegments()
    const { log, environment } = w
    w.append(batch())
    environment.files.use(log.segments[2]!.path, (file) => {
      file[call] = () => Promise.reject<never>(new DiskError('EBADF', call))
    })
    const isDone = await log.truncate({ kind: 'cut', to: 7 }).catch(() => false)
    t.same([isDone, log.failure?.message], [false, call])
  }
})

t.test('nothing is cut if the recovery point cannot be lowered, unless the disk is full', async (t) => {
  for (const [code, end] of [
    ['EIO', 9],
    ['ENOSPC', 7],
  ] as const) {
    const w = await threeSegments()
    const lowerCheckpoints = () => {
      if (w.log.logEndOffset === 9) throw new DiskError(code, 'cannot write the checkpoint')
    }
    await w.reopenClean({ lowerCheckpoints })
    const isDone = await w.log.truncate({ kind: 'cut', to: 7 }).catch(() => false)
    t.same([isDone, w.reopenUnclean().logEndOffset], [end === 7, end], code)
  }
})

t.test('the caller can stop a truncation whose records find no room to be set aside', async (t) => {
  const { log, disk } = await threeSegments()
  failOn(disk, 'write', /diverged/, 'ENOSPC')
  let hasRoom = true
  const onNoRoom = () => {
    hasRoom = false
  }
  const isDone = await log.truncate({ kind: 'cut', to: 7 }, { keepAs: 'diverged', onNoRoom, isWanted: () => hasRoom })
  t.same([isDone, offsetsIn(log, 6)], [false, [6, 7, 8]])
})

t.test('a truncation below damage restores the producer state, so that snapshots are written again', async (t) => {
  const w = await threeSegments()
  flipBit(w.disk, w.log.segments[2]!.path, 300)
  const log = w.reopenUnclean({ recoveryPoint: 8 })
  w.append(batch())
  const states = [9, 7].map((end) => {
    cutAtOnce(log, end)
    return [log.producers.isPartial, log.producers.snapshots.latest()]
  })
  t.same(states, [
    [true, 6],
    [false, 7],
  ])
})

t.test('a file that is being sent is cut in place only if the disk cannot hold or read a copy', async (t) => {
  for (const [code, end] of [
    ['ENOSPC', 7],
    ['EIO', 7],
    ['EACCES', 9],
  ] as const) {
    const w = await threeSegments()
    w.log.segments[2]!.range(0, 600, () => 9)
    failOn(w.disk, 'write', /6\.log\./, code)
    const isDone = await w.log.truncate({ kind: 'cut', to: 7 }).catch(() => false)
    t.same([isDone, w.reopenUnclean().logEndOffset], [end === 7, end], code)
  }
})

t.test('records are not cut if setting them aside needs the reserve, and the caller wants them kept', async (t) => {
  const w = await threeSegments()
  leaveOnlyReserve(w)
  let hasRoom = true
  const onNoRoom = () => {
    hasRoom = false
  }
  const options = { keepAs: 'diverged', onNoRoom, isWanted: () => hasRoom } as const
  t.same([await w.log.truncate({ kind: 'cut', to: 7 }, options), offsetsIn(w.log, 6)], [false, [6, 7, 8]])
})

t.test('a file that is being sent is cut in place if a copy would need the reserve', async (t) => {
  const w = await threeSegments()
  w.log.segments[2]!.range(0, 600, () => 9)
  leaveOnlyReserve(w)
  failOn(w.disk, 'write', /6\.log\./, 'EACCES')
  t.same([await w.log.truncate({ kind: 'cut', to: 7 }), offsetsIn(w.log, 6)], [true, [6]])
})

t.test('damage just before a cut stays as a hole only if the disk has room for its repair', async (t) => {
  for (const [hasRoom, end, holes] of [
    [true, 8, [{ from: 7, to: 8 }]],
    [false, 7, []],
  ] as const) {
    const w = await threeSegments()
    flipBit(w.disk, w.log.segments[2]!.path, 300)
    await t.rejects(async () => w.log.read({ offset: 7, maxBytes: 200, upTo: 9, minOneBatch: true }))
    if (!hasRoom) leaveOnlyReserve(w)
    await w.log.truncate({ kind: 'cut', to: 8 }, { keepsDamage: true })
    t.same([w.log.logEndOffset, holesOf(w.log)], [end, holes])
  }
})

t.test('a leader epoch that begins in such a hole outlasts the cut and a crash', async (t) => {
  const w = new LogWorld()
  for (const leaderEpoch of [0, 3, 5]) w.append(batchOf(200), { leaderEpoch })
  w.forgetTail()
  flipBit(w.disk, w.log.segments[0]!.path, 300)
  await w.log.repair.examineBelow(3)
  await w.log.truncate({ kind: 'cut', to: 2 }, { keepsDamage: true })
  t.same([w.log.epochOf(1), w.reopenUnclean({ recoveryPoint: 1 }).epochOf(1)], [3, 3])
})

t.test('the stored leader epochs stay until the cut if the stored recovery point cannot be lowered', async (t) => {
  for (const [isLowered, expected] of [
    [true, '0\n1\n0 0\n'],
    [false, '0\n2\n0 0\n1 1\n'],
  ] as const) {
    const w = new LogWorld({}, { saveRecoveryPoint: async () => isLowered })
    for (const leaderEpoch of [0, 1]) w.append(batch(), { leaderEpoch })
    await w.log.flush()
    const beforeCut = () => t.equal(w.file('leader-epoch-checkpoint').toString(), expected)
    t.ok(await w.log.truncate({ kind: 'cut', to: 1 }, { beforeCut }))
  }
})

t.test('a failed sync of a truncation takes the log offline, unless another one has removed the file', async (t) => {
  for (const [isRemoved, code, failure] of [
    [true, 'ENOENT', undefined],
    [true, 'EIO', 'EIO'],
    [false, 'ENOENT', 'ENOENT'],
  ] as const) {
    const w = new LogWorld()
    for (let i = 0; i < 2; i++) w.append(batch())
    w.environment.files.use(w.log.segments[0]!.path, ({ underlying }) => {
      underlying.syncAsync = async () => {
        await Promise.resolve()
        if (isRemoved) w.log.truncateFullyAndStartAt(10)
        throw new DiskError(code, 'cannot sync')
      }
    })
    await w.log.truncate({ kind: 'cut', to: 1 }).catch(() => {})
    t.same([w.log.failure?.code, w.log.logEndOffset], [failure, isRemoved ? 10 : 2])
  }
})
