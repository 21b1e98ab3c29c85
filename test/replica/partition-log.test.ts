import t from 'tap'
import { BatchView } from '../../protocol/records/batch.ts'
import type { Log } from '../../src/log/log.ts'
import type { Partition } from '../../src/replica/partition.ts'
import { registration, StubLog, setUp } from './stub-partition.ts'
import { batch } from './world.ts'

type Target = Parameters<Partition['truncate']>[0]
type Options = NonNullable<Parameters<Partition['truncate']>[1]>

const STORE = { logStartOffset: 3, offset: 9, epochs: [], producerSnapshot: undefined }

/** Returns a replica with records, whose truncations wait for `proceed`. `cuts` lists those that have happened. */
function replicaWith(records: number, leader: number) {
  const stub = setUp()
  const { log, partition, append } = stub
  const cuts: Target[] = []
  const waiting: (() => void)[] = []
  const truncateAtOnce = (target: Target, { afterCut }: Options) => {
    cuts.push(target)
    log.logEndOffset = target.kind === 'cut' ? Math.min(target.to, log.logEndOffset) : target.at
    afterCut?.()
    return true
  }
  const truncate = (target: Target, options: Options) =>
    new Promise((resolve) => waiting.push(() => resolve(options.isWanted!() && truncateAtOnce(target, options))))
  Object.assign(log, { truncate, truncateAtOnce })
  partition.apply(registration({ leader }))
  append(records)
  return { ...stub, cuts, proceed: () => waiting.shift()?.() }
}

const copyOf = (log: StubLog) => Object.assign(new StubLog(), { logEndOffset: log.logEndOffset }) as unknown as Log

t.test('a log that replaces a moved one gets its config and its handler of damage', async (t) => {
  const { log, partition } = setUp()
  const onFound = () => {}
  Object.assign(log.damage, { onFound })
  partition.moveTo(copyOf(log))
  t.ok(partition.log.config === partition.config && partition.log.damage.onFound === onFound)
})

t.test('the offsets for a Fetch are kept until a change, and not while a transaction is open', async (t) => {
  const { log, partition } = replicaWith(10, 2)
  log.highWatermark = 10
  const kept = partition.stableOffsets
  t.same(kept, { highWatermark: 10, lastStableOffset: 10, logStartOffset: 0 })
  t.equal(partition.stableOffsets, kept)
  log.lastStableOffset = () => 4
  partition.log.onChange!()
  t.equal(partition.stableOffsets, undefined)
})

t.test('a late write does not lower the ackable end, and each waiter is taken once', async (t) => {
  const { partition } = replicaWith(10, 1)
  partition.written(5)
  t.equal(partition.ackableEnd, 10)
  partition.whenWritten({ written() {}, failed() {} })
  t.same([partition.takeWriteWaiters().length, partition.takeWriteWaiters().length], [1, 0])
})

t.test("a follower adopts its leader's log start once it has copied that far", async (t) => {
  const { log, partition } = replicaWith(10, 2)
  Object.assign(log, { advanceLogStart: (logStartOffset: number) => Object.assign(log, { logStartOffset }) })
  t.same([partition.applyLeaderOffsets(0, 11), log.logStartOffset], [false, 0])
  t.same([partition.applyLeaderOffsets(0, 10), log.logStartOffset], [true, 10])
})

t.test('a truncation that waits is given up if the log, the epoch, the state or its caller has changed', async (t) => {
  for (const change of ['nothing', 'log', 'epoch', 'state', 'caller']) {
    const { log, partition, proceed } = replicaWith(10, 2)
    const isDone = partition.truncate({ kind: 'cut', to: 5 }, { isWanted: () => change !== 'caller' })
    if (change === 'log') partition.moveTo(copyOf(log))
    if (change === 'epoch') partition.apply(registration({ leader: 3, leaderEpoch: 1, partitionEpoch: 1 }))
    if (change === 'state') partition.goOffline()
    proceed()
    t.equal(await isDone, change === 'nothing', change)
  }
})

t.test('a cut makes no unwritten record ackable, and a future copy learns its offset', async (t) => {
  const { log, partition, proceed } = replicaWith(4, 2)
  const told: number[] = []
  partition.future = { truncated: (offset: number) => told.push(offset) } as never
  log.logEndOffset = 10
  void partition.truncate({ kind: 'cut', to: 7 })
  proceed()
  t.same([partition.ackableEnd, told], [4, [7]])
})

t.test('a leader that awaits tiered storage restarts its log once, with the history if there is any', async (t) => {
  for (const [logStartOffset, history] of [
    [3, STORE],
    [9, undefined],
  ] as const) {
    const { log, partition, cuts, proceed } = replicaWith(2, 1)
    partition.awaitsStore = true
    const moving = partition.continueAfter(history ?? { ...STORE, logStartOffset })
    proceed()
    await moving
    t.same(cuts, [{ kind: 'restart', at: 9, history }])
    t.same([log.epochs.at(-1), log.highWatermark], [[0, 9], 9])
  }
})

t.test('the move past tiered storage happens at once if the wait for it has run out meanwhile', async (t) => {
  const { partition, cuts, proceed } = replicaWith(2, 1)
  partition.awaitsStore = true
  const moving = partition.continueAfter(STORE)
  partition.awaitsStore = false
  proceed()
  await moving
  t.match(cuts, [{ at: 9 }])
})

t.test('the move past tiered storage ends when the replica goes offline, or its log is closed', async (t) => {
  for (const isClosed of [false, true]) {
    const { log, partition, cuts, proceed } = replicaWith(2, 1)
    partition.awaitsStore = true
    const moving = partition.continueAfter(STORE)
    if (isClosed) Object.assign(log, { isClosed })
    else partition.goOffline()
    partition.awaitsStore = false
    proceed()
    await moving
    t.same([cuts, log.highWatermark], [[], 0])
  }
})

t.test('a fill moves the start of an empty log only, and begins the leader epoch there', async (t) => {
  for (const [records, start, begin] of [
    [0, 5, 5],
    [0, 0, 0],
    [2, 5, 0],
  ] as const) {
    const { log, partition, cuts } = replicaWith(records, 1)
    partition.fill([], start)
    t.same([cuts.length, partition.epochStartOffset, log.epochs.at(-1)], [Math.sign(begin), begin, [0, begin]])
  }
})

t.test(
  'filled batches get the leader epoch, and only the marker of an open transaction keeps its producer',
  async (t) => {
    const { log, partition } = replicaWith(1, 1)
    Object.assign(log, { producers: { producers: new Map([[7, { txnFirstOffset: 0 }]]) }, appendAsFollower() {} })
    const stored = (producerId: number, isControl: boolean) =>
      BatchView.at(batch(['v'], { producerId, producerEpoch: 0, isControl, isTransactional: true, leaderEpoch: 5 }))
    const batches = [stored(7, true), stored(7, false), stored(8, true)]
    partition.fill(batches, 0)
    t.same(
      batches.map(({ producerId, partitionLeaderEpoch }) => [producerId, partitionLeaderEpoch]),
      [
        [7, 0],
        [-1, 0],
        [-1, 0],
      ],
    )
  },
)
