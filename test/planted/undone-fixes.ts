// Faults that were found by reading the code. They measure what the simulator and the properties find without knowing
// of them.
import type { KnownBug } from './bugs.ts'

const SHORT_RUNS = ['--minutes', '0.3']
const ONE_LOG = ['test/log/all-jobs']
const TWO_OWNERS = ['test/tiered/two-owners.long.test.ts']

export const UNDONE_FIXES: readonly KnownBug[] = [
  {
    name: 'close-drops-waiting-requests',
    breaks: 'the requests that a producer has sent before it closes are run',
    ownTests: ['test/net/connection.test.ts'],
    simulatorFlags: SHORT_RUNS,
    patches: [{ file: 'src/net/connection.ts', find: 'if (this.#hasBacklog) {', replace: 'if (false) {' }],
  },
  {
    name: 'search-ends-at-deleted-records',
    breaks: 'a search by time skips no record',
    tests: ONE_LOG,
    patches: [
      {
        file: 'src/log/operations/read/log-reader.ts',
        find: 'found)\n      if (found !== undefined',
        replace: 'found)\n      if (found !== undefined || segment.baseOffset < from',
      },
      {
        file: 'src/log/operations/read/log-reader.ts',
        find: 'searched.some((segment) => segment.hasChangedSince(mark))',
        replace: 'false',
      },
    ],
  },
  {
    name: 'load-ends-before-unsynced-records',
    breaks: "a coordinator's state has all records of its log",
    ownTests: ['test/replica/serve/read-batches.test.ts'],
    simulatorFlags: SHORT_RUNS,
    likelySeeds: [783, 258, 93],
    patches: [
      {
        file: 'src/replica/serve/read-batches.ts',
        find: 'partition.log.writtenEndOffset',
        replace: 'partition.ackableEnd',
      },
    ],
  },
  {
    name: 'refused-marker-awaits-past-election',
    breaks: 'a decided transaction ends',
    ownTests: ['test/coordinator/transaction/markers.test.ts'],
    simulatorFlags: SHORT_RUNS,
    patches: [
      {
        file: 'src/coordinator/transaction/transaction-shard.ts',
        find: 'this.#context.leaderEpoch() > firstEpoch',
        replace: 'false',
      },
      {
        file: 'src/coordinator/transaction/transaction-shard.ts',
        find: "this.#context.timers.has('retry')",
        replace: 'false',
      },
    ],
  },
  {
    name: 'refused-first-batch-stalls-follower',
    breaks: 'a follower fetches from the end of its log',
    tests: ONE_LOG,
    patches: [
      {
        file: 'src/replica/follow/fetch-state.ts',
        find: 'start, { afterCut: () => this.#moveToLogEnd() }',
        replace: 'start, {}',
      },
    ],
  },
  {
    name: 'truncated-write-is-acknowledged',
    breaks: 'acks=all acknowledges only records that are in the log',
    ownTests: ['test/replica/serve/append.test.ts'],
    simulatorFlags: SHORT_RUNS,
    patches: [{ file: 'src/replica/serve/append.ts', find: 'partition.log.wasCutSince(mark)', replace: 'false' }],
  },
  {
    name: 'wrong-time-index-expires-records',
    breaks: 'records without timestamps are as old as their write',
    tests: ONE_LOG,
    patches: [
      {
        file: 'src/log/segment/segment-age.ts',
        find: 'newest : segment.modifiedMs',
        replace: 'newest : segment.largestTimestampMs',
      },
      { file: 'src/log/segment/segment-age.ts', find: 'isIndexWrong ?', replace: 'false ?' },
    ],
  },
  {
    name: 'only-first-gap-is-compared',
    breaks: 'a replica takes over no gap in which another one has records',
    ownTests: ['test/replica/follow/gap-check.test.ts', 'test/replica/repair/peer-copies.test.ts'],
    simulatorFlags: ['--disk-damage'],
    patches: [
      { file: 'src/replica/follow/gap-check.ts', find: 'firstSkipped(theirs, taken)', replace: 'Infinity' },
      { file: 'src/replica/follow/gap-check.ts', find: '!hasGaps(taken, offset)', replace: 'true' },
      {
        file: 'src/replica/repair/peer-copies.ts',
        find: 'batchesBelow(piece.batches, Math.min(...ends))',
        replace: 'piece.batches',
      },
    ],
  },
  {
    name: 'take-over-ties-with-renewal',
    breaks: 'a take-over holds against a running owner',
    tests: TWO_OWNERS,
    patches: [{ file: 'src/tiered/owner/claims.ts', find: 'TAKE_OVER_LEAD = 1000', replace: 'TAKE_OVER_LEAD = 1' }],
  },
  {
    name: 'two-take-overs-fence-neither',
    breaks: 'the store names one owner after a take-over',
    tests: TWO_OWNERS,
    patches: [
      {
        file: 'src/tiered/owner/ownership.ts',
        find: "other's claim.\n      await this.#displaceSharers(owner)",
        replace: '',
      },
      {
        file: 'src/base/system/object-stores/directory-store.ts',
        find: 'undefined) hasVanished = true',
        replace: 'undefined) continue',
      },
    ],
  },
  {
    name: 'deleted-topic-takes-records',
    breaks: "a name means the topic that the broker's Metadata gives for it",
    ownTests: ['test/replica/serve/append.test.ts'],
    simulatorFlags: SHORT_RUNS,
    patches: [
      { file: 'src/node/broker/broker-part.ts', find: 'newestImage: () => quorum.loader.image,', replace: '' },
      {
        file: 'src/replica/replica-manager.ts',
        find: '!this.#newestImage().topics.byId.has(topicId)',
        replace: 'false',
      },
    ],
  },
  {
    name: 'overtaken-move-stops',
    breaks: 'a move between log directories ends',
    tests: ONE_LOG,
    patches: [{ file: 'src/replica/move/future-replica.ts', find: '&& isOvertaken', replace: '&& false' }],
  },
]
