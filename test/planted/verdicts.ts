// Bugs that each take one reason out of a decision with several.
import type { KnownBug } from './bugs.ts'

const ISR_TESTS = ['test/replica/partition.test.ts']
const LOOK = { file: 'src/tools/findings/ok-to-stop/look.ts', tests: ['test/tools/findings/ok-to-stop.long.test.ts'] }
const GAPS = { file: 'src/log/state/load/gap-verdict.ts', tests: ['test/log/state/load/gap-verdict.test.ts'] }

export const DROPPED_REASONS: readonly KnownBug[] = [
  {
    name: 'follower-joins-before-epoch-start',
    breaks: 'a member of the ISR has all records that former leaders have committed',
    tests: ISR_TESTS,
    patches: [{ file: 'src/replica/isr/isr.ts', find: ' && remote.logEndOffset >= epochStartOffset', replace: '' }],
  },
  {
    name: 'pending-addition-counts-for-minimum',
    breaks: 'only the committed ISR counts for min.insync.replicas',
    tests: ISR_TESTS,
    patches: [
      {
        file: 'src/replica/partition.ts',
        find: 'this.#isr.length >= this.effectiveMinIsr',
        replace: '(this.leaderState?.maximalIsr ?? this.#isr).length >= this.effectiveMinIsr',
      },
    ],
  },
  {
    name: 'stopping-voter-counts',
    breaks: 'ok-to-stop counts no voter that is shutting down',
    tests: LOOK.tests,
    patches: [{ file: LOOK.file, find: '!mayBeStopping(id, partitions)', replace: 'true' }],
  },
  {
    name: 'abstaining-voter-counts',
    breaks: 'ok-to-stop counts no voter that may not vote',
    tests: LOOK.tests,
    patches: [{ file: LOOK.file, find: 'report.abstention === undefined && ', replace: '' }],
  },
  {
    name: 'hidden-minimum-counts-as-one',
    breaks: 'ok-to-stop says what it has not seen',
    tests: LOOK.tests,
    patches: [{ file: LOOK.file, find: 'unset.length > 0', replace: 'false' }],
  },
  {
    name: 'gap-after-foreign-crash-is-not-compared',
    breaks: 'after a crash of another program, the replicas are asked about a gap',
    tests: GAPS.tests,
    patches: [{ file: GAPS.file, find: ' && one.clean', replace: '' }],
  },
  {
    name: 'mixed-differences-count-as-damage',
    breaks: 'a gap is damage only if a loss explains all differences',
    tests: GAPS.tests,
    patches: [{ file: GAPS.file, find: 'differences.size === 1 && ', replace: '' }],
  },
]
