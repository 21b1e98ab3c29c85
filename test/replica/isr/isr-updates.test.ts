import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { IsrUpdates } from '../../../src/replica/isr/isr-updates.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MAX_LAG_MS, ME, registration, setUp } from '../stub-partition.ts'

const SHRUNK = { isr: [1, 2], leaderEpoch: 0, partitionEpoch: 1 }

/** Returns a leader with 10 records, which follower 2 has, and follower 3 lacks. */
function leader(isr = [1, 2, 3]) {
  const stub = setUp()
  const { partition, append, follower } = stub
  const time = new ManualTime()
  const open: ((response: unknown) => void)[] = []
  const seen = { changes: 0, warnings: [] as string[] }
  const controller = { alterPartition: () => new Promise((resolve) => open.push(resolve)) }
  const updates = new IsrUpdates({
    brokerId: ME,
    ports: { brokerEpoch: () => 1, controller } as never,
    timers: time,
    logger: { ...silentLogger, warn: (text) => void seen.warnings.push(text) },
    maxLagMs: MAX_LAG_MS,
    partitions: () => [partition],
    changed: () => seen.changes++,
  })
  partition.apply(registration({ isr }))
  follower(3, 0)
  append(10)
  follower(2, 10)
  const answer = async (fields: object) => {
    await time.settle()
    const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.NONE, ...fields }]
    open.shift()!({ errorCode: ErrorCode.NONE, topics: [{ topicId: partition.topicId, partitions }] })
    await time.settle()
  }
  const shrink = () => {
    stub.world.nowMs += MAX_LAG_MS + 1
    updates.maybeShrink(partition)
  }
  return { ...stub, time, open, seen, updates, answer, shrink }
}

t.test('an accepted shrink moves the high watermark at once, and is reported', async (t) => {
  const { partition, seen, updates, answer, shrink } = leader()
  shrink()
  await answer(SHRUNK)
  t.same([partition.isr, partition.highWatermark, seen.changes, updates.shrinks], [[1, 2], 10, 1, 1])
})

t.test('an answer from before a new leader epoch changes nothing, and counts as a failure', async (t) => {
  const { partition, seen, updates, answer, shrink } = leader()
  shrink()
  partition.apply(registration({ leaderEpoch: 1, partitionEpoch: 2 }))
  await answer(SHRUNK)
  t.same([partition.isr, seen.changes, updates.shrinks, updates.failures], [[1, 2, 3], 0, 0, 1])
})

t.test('a change that the controller has not made is dropped, unless a newer one is pending', async (t) => {
  const { partition, answer, shrink } = leader()
  const NOT_DONE = { errorCode: ErrorCode.INELIGIBLE_REPLICA }
  shrink()
  await answer(NOT_DONE)
  t.equal(partition.leaderState!.proposal, undefined)
  shrink()
  partition.apply(registration({ partitionEpoch: 1 }))
  const newer = partition.leaderState!.proposeShrink()
  await answer(NOT_DONE)
  t.ok(newer && partition.leaderState!.proposal === newer)
})

t.test('a change with an unknown outcome is sent again, unless new metadata has ended it', async (t) => {
  for (const hasEnded of [false, true]) {
    const { partition, time, open, answer, shrink } = leader()
    shrink()
    await answer({ errorCode: ErrorCode.UNKNOWN_SERVER_ERROR })
    if (hasEnded) partition.apply(registration({ partitionEpoch: 1 }))
    await time.run(100)
    t.equal(open.length, hasEnded ? 0 : 1)
  }
})

t.test('the high watermark stops waiting for a follower that can no longer join, without a fetch', async (t) => {
  const { partition, world, time, seen } = leader([1, 2])
  await time.run(MAX_LAG_MS / 2)
  t.same([partition.highWatermark, seen.changes], [0, 0])
  world.active.delete(3)
  await time.run(MAX_LAG_MS / 2)
  t.same([partition.highWatermark, seen.changes], [10, 1])
})

t.test('after a stop, no answer is applied', async (t) => {
  const { partition, time, updates, answer, shrink } = leader()
  shrink()
  await time.settle()
  updates.close()
  await answer(SHRUNK)
  t.same([partition.isr, time.pending], [[1, 2, 3], 0])
})

t.test('the log says whether a damaged partition was handed over', async (t) => {
  const { partition, seen, updates, answer } = leader()
  for (const [fields, mayBeCompacted] of [
    [{ errorCode: ErrorCode.NEW_LEADER_ELECTED }, false],
    [{ errorCode: ErrorCode.INVALID_REQUEST }, false],
    [SHRUNK, false],
    [{ errorCode: ErrorCode.NEW_LEADER_ELECTED }, true],
  ] as const) {
    Object.assign(partition.log.damage, { ranges: [{ start: 1, end: 2, mayBeCompacted, mayBeExpired: false }] })
    updates.handOver(partition, [2])
    await answer(fields)
  }
  t.same(
    seen.warnings.map((text) => text.split(' a damaged')[0]),
    ['handed', 'cannot hand'],
  )
})
