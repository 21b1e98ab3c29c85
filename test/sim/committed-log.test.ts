import t from 'tap'
import { buildBatch } from '../../protocol/records/build.ts'
import { CommittedLog } from './checkers/committed-log.ts'
import { Leaders } from './checkers/leaders.ts'
import type { Violation } from './violation.ts'

type VerifiedLog = Parameters<CommittedLog['verify']>[1]

type Record = [value: string, epoch: number]

/** Returns a log with one record per batch. */
const logOf = (...records: Record[]): VerifiedLog => logWithEpochs(records)

/**
 * Returns a log with one record per batch. `epochs` gives the epoch that the leader epoch cache reports for each
 * offset.
 */
function logWithEpochs(records: readonly Record[], epochs?: readonly number[]): VerifiedLog {
  const stored = records.map(([value, leaderEpoch], baseOffset) =>
    buildBatch({ baseOffset, leaderEpoch, records: [{ timestamp: 1, key: null, value: Buffer.from(value) }] }),
  )
  return {
    logStartOffset: 0,
    logEndOffset: stored.length,
    writtenEndOffset: stored.length,
    repair: { holeOffset: undefined },
    epochOf: (offset) => epochs?.[offset] ?? records[offset]![1],
    *batches(from = 0) {
      yield* stored.slice(from)
    },
  } as VerifiedLog
}

/** Runs `check`, and returns the `kind` of the invariant violation that it throws, or undefined if it throws none. */
function kindOf(check: () => void): string | undefined {
  try {
    check()
    return undefined
  } catch (error) {
    return (error as Violation).kind
  }
}

t.test(
  'the checker reports a replica that has a different committed batch, lacks one, or has truncated one',
  async (t) => {
    const log = new CommittedLog('t-0')
    const first = logOf(['x', 1], ['y', 1])
    log.verify('a', first, 1)
    log.verify('b', logOf(['x', 1], ['other, not committed', 1]), 1)
    log.verify('a', first, 2)
    t.equal(log.end, 2)
    t.equal(
      kindOf(() => log.verify('b', logOf(['x', 1], ['other', 1]), 2)),
      'committed records differ',
    )
    t.equal(
      kindOf(() => log.verify('c', logOf(['x', 2]), 1)),
      'committed records differ',
    )
    t.equal(
      kindOf(() => log.verify('d', logOf(['x', 1]), 2)),
      'a replica lacks committed records',
    )
    t.equal(
      kindOf(() => log.verify('a', Object.assign(first, { logEndOffset: 1 }), 1)),
      'committed records were truncated',
    )
    log.verify('a, restarted', logOf(['x', 1], ['y', 1], ['z', 2]), 2)
  },
)

t.test('the checker reports a leader epoch cache that disagrees with the batches of its log', async (t) => {
  const log = new CommittedLog('t-0')
  log.verify(
    'a',
    logWithEpochs(
      [
        ['x', 1],
        ['y', 2],
      ],
      [1, 2],
    ),
    2,
  )
  t.equal(
    kindOf(() =>
      log.verify(
        'b',
        logWithEpochs(
          [
            ['x', 1],
            ['y', 2],
          ],
          [-1, 2],
        ),
        2,
      ),
    ),
    'leader epochs are wrong',
  )
})

t.test('the checker reports two leaders of a partition in the same epoch', async (t) => {
  const leaders = new Leaders()
  leaders.claim('t-0', 1, 1, 'n1')
  leaders.claim('t-0', 1, 1, 'n2')
  leaders.claim('t-0', 2, 2, 'n2')
  leaders.claim('t-1', 1, 3, 'n3')
  t.equal(
    kindOf(() => leaders.claim('t-0', 2, 1, 'n1')),
    'two leaders in one epoch',
  )
})
