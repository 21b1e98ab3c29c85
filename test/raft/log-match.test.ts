import t from 'tap'
import { isUpToDate, positionOf, truncationPoint } from '../../src/raft/log-match.ts'
import { MemoryLog } from './memory-log.ts'

/** Returns a log with one record for each argument. The argument is the epoch of the record. */
function logOf(...epochs: number[]): MemoryLog {
  const log = new MemoryLog()
  for (const epoch of epochs) log.append({ epoch, value: '' })
  return log
}

t.test(
  "the leader uses the offset and epoch in a fetch request to detect whether the follower's log has diverged",
  async (t) => {
    const log = logOf(1, 1, 3, 3, 4)
    const valid = { kind: 'valid' }
    t.same(positionOf(log, 0, 0), valid)
    t.same(positionOf(log, 0, 9), valid, 'offset 0 with any epoch')
    t.same(positionOf(log, 2, 1), valid)
    t.same(positionOf(log, 4, 3), valid)
    t.same(positionOf(log, 5, 4), valid)
    t.same(
      positionOf(log, 3, 1),
      { kind: 'diverging', end: { epoch: 1, endOffset: 2 } },
      'the epoch ends earlier in the log',
    )
    t.same(
      positionOf(log, 3, 2),
      { kind: 'diverging', end: { epoch: 1, endOffset: 2 } },
      'an epoch that the log does not have',
    )
    t.same(positionOf(log, 6, 4), { kind: 'diverging', end: { epoch: 4, endOffset: 5 } }, 'above the end of the log')
  },
)

t.test("a follower that fetches from below the leader's log start offset is told to fetch a snapshot", async (t) => {
  const log = logOf(1, 1, 3, 3, 4)
  log.takeSnapshot(3)
  const snapshot = { kind: 'snapshot', id: { offset: 3, epoch: 3 } }
  t.same(positionOf(log, 0, 0), snapshot, 'offset 0, although the log still starts there')
  t.same(positionOf(log, 1, 1), snapshot, 'an epoch below the oldest snapshot')
  log.clean()
  t.same(positionOf(log, 2, 3), snapshot, 'below the log start')
  t.same(positionOf(log, 3, 2), snapshot, 'at the log start with another epoch')
  t.same(positionOf(log, 3, 4), snapshot)
  t.same(positionOf(log, 3, 3), { kind: 'valid' })
  t.same(positionOf(log, 4, 3), { kind: 'valid' })
  t.same(positionOf(log, 5, 3), { kind: 'diverging', end: { epoch: 3, endOffset: 4 } })
})

t.test('a follower truncates its log to the end of the last epoch that it shares with the leader', async (t) => {
  const log = logOf(1, 1, 2, 2, 5)
  t.equal(truncationPoint(log, { epoch: 2, endOffset: 3 }), 3, 'the epoch ends earlier at the leader')
  t.equal(truncationPoint(log, { epoch: 2, endOffset: 9 }), 4, 'the epoch ends earlier at the follower')
  t.equal(truncationPoint(log, { epoch: 4, endOffset: 9 }), 4, 'an epoch that the log does not have')
  t.equal(truncationPoint(log, { epoch: 0, endOffset: 2 }), 2)
  t.equal(truncationPoint(log, { epoch: 0, endOffset: 8 }), 5)
})

t.test('logs are compared by last epoch, then by end offset', async (t) => {
  const log = logOf(1, 3, 3)
  t.equal(isUpToDate(log, { epoch: 3, endOffset: 3 }), true)
  t.equal(isUpToDate(log, { epoch: 3, endOffset: 2 }), false)
  t.equal(isUpToDate(log, { epoch: 2, endOffset: 9 }), false)
  t.equal(isUpToDate(log, { epoch: 4, endOffset: 0 }), true)
})
