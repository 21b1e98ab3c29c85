import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { LeaderEpochs } from '../../../src/log/state/side-files/leader-epochs.ts'
import { fetcherIndex } from '../../../src/replica/follow/fetcher-manager.ts'
import {
  type FollowerLog,
  reactionTo,
  reasonToKeep,
  truncationAtStart,
  truncationForDivergence,
  truncationOutOfRange,
} from '../../../src/replica/follow/follower.ts'
import { fetchVersion, listOffsetsVersion } from '../../../src/replica/follow/inter-broker-versions.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'

/** Returns a follower's log. Each entry of `epochs` is a leader epoch and its start offset. */
function log(epochs: [number, number][], logEndOffset: number, more: Partial<FollowerLog> = {}): FollowerLog {
  const cache = new LeaderEpochs({ disk: new MemoryDisk(), dir: '/', isClosed: false })
  for (const [epoch, startOffset] of epochs) cache.assign(epoch, startOffset)
  return {
    logStartOffset: 0,
    logEndOffset,
    highWatermark: 0,
    latestEpoch: cache.latest,
    endOffsetForEpoch: (epoch) => cache.endOffsetFor(epoch, logEndOffset),
    ...more,
  }
}

t.test(
  'a replica that starts to follow a leader truncates its log to the high watermark only if the log has no leader epochs',
  (t) => {
    t.same(truncationAtStart(log([[0, 0]], 10)), { kind: 'none' })
    t.same(truncationAtStart(log([], 10, { highWatermark: 4 })), { kind: 'cut', to: 4 })
    t.same(truncationAtStart(log([], 0)), { kind: 'none' })
    t.end()
  },
)

t.test('a diverged log is truncated to the end of the last epoch that it shares with the leader', (t) => {
  const ours = log(
    [
      [1, 5],
      [3, 20],
      [6, 40],
    ],
    50,
  )
  const cases: [what: string, leader: [epoch: number, endOffset: number], to: number][] = [
    ['the same epoch, which ends earlier on the leader', [3, 30], 30],
    ['the same epoch, which ends earlier on the follower', [3, 45], 40],
    ['an epoch that the follower lacks: the end of the previous one', [4, 35], 40],
    ['the same, several epochs earlier', [2, 12], 20],
    ['before the follower’s first epoch', [0, 3], 3],
    ['before the follower’s first epoch, but ending after its start', [0, 9], 5],
    ['no end offset: the fetch offset', [3, -1], 50],
    ['no epoch: the shorter log', [-1, 42], 42],
    ['no epoch, and the leader’s log is longer', [-1, 99], 50],
  ]
  for (const [what, [epoch, endOffset], to] of cases)
    t.same(truncationForDivergence(ours, { epoch, endOffset }, 50), { kind: 'cut', to }, what)
  t.same(
    truncationForDivergence(log([], 50), { epoch: 3, endOffset: 30 }, 50),
    { kind: 'cut', to: 30 },
    'the follower has no epochs',
  )
  t.end()
})

t.test(
  "after OFFSET_OUT_OF_RANGE a follower truncates if it is ahead of the leader, and restarts its log if it is behind the leader's log start",
  (t) => {
    const ours = log([[0, 0]], 50)
    t.same(truncationOutOfRange(ours, { start: 0, end: 40 }), { kind: 'cut', to: 40 })
    t.same(truncationOutOfRange(ours, { start: 60, end: 90 }), { kind: 'restart', at: 60 })
    t.same(truncationOutOfRange(ours, { start: 50, end: 90 }), { kind: 'none' })
    t.same(truncationOutOfRange(ours, { start: 10, end: 90 }), { kind: 'none' })
    t.end()
  },
)

t.test(
  'the error code in a Fetch response decides whether the follower stops fetching, retries, or treats its fetch offset as out of range',
  (t) => {
    t.equal(reactionTo(ErrorCode.FENCED_LEADER_EPOCH, true), 'fail')
    t.equal(reactionTo(ErrorCode.FENCED_LEADER_EPOCH, false), 'retry')
    t.equal(reactionTo(ErrorCode.OFFSET_OUT_OF_RANGE, true), 'out of range')
    const retried = [
      ErrorCode.UNKNOWN_LEADER_EPOCH,
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.UNKNOWN_TOPIC_ID,
      ErrorCode.INCONSISTENT_TOPIC_ID,
      ErrorCode.KAFKA_STORAGE_ERROR,
    ]
    for (const code of retried) t.equal(reactionTo(code, true), 'retry')
    t.end()
  },
)

t.test('partitions are assigned to fetchers with Java’s hash codes, as in Apache Kafka', (t) => {
  // An edge case: in Java, this name hashes to Integer.MIN_VALUE, which Math.abs leaves negative.
  t.equal(fetcherIndex('polygenelubricants', 0, 7), 0)
  t.equal(fetcherIndex('a', 0, 4), (31 * 97) % 4)
  t.equal(fetcherIndex('a', 3, 4), (31 * 97 + 3) % 4)
  for (let partition = 0; partition < 50; partition++) {
    const place = fetcherIndex('orders', partition, 3)
    t.ok(place >= 0 && place < 3)
  }
  t.end()
})

t.test('the versions of requests between brokers depend on metadata.version', (t) => {
  const fetches: [number, number][] = [
    [7, 13],
    [8, 13],
    [9, 14],
    [10, 15],
    [18, 15],
    [19, 16],
    [20, 16],
    [21, 17],
    [26, 17],
    [27, 18],
    [30, 18],
  ]
  for (const [level, version] of fetches) t.equal(fetchVersion(level), version, `Fetch at ${level}`)
  const lists: [number, number][] = [
    [7, 7],
    [8, 7],
    [9, 8],
    [20, 8],
    [21, 9],
    [24, 9],
    [25, 10],
    [28, 10],
    [29, 11],
    [30, 11],
  ]
  for (const [level, version] of lists) t.equal(listOffsetsVersion(level), version, `ListOffsets at ${level}`)
  t.end()
})

t.test(
  'records that a follower copies again are kept, but count as a loss only after an unclean election',
  async (t) => {
    for (const isInSync of [false, true]) {
      for (const to of [0, 5, 9]) {
        const reasonIf = (mayExceedLeader: boolean) =>
          reasonToKeep({ kind: 'cut', to }, { highWatermark: 5, isInSync, isRefetched: true, mayExceedLeader })
        t.same([false, true].map(reasonIf), ['refetched', 'diverged'])
      }
    }
  },
)
