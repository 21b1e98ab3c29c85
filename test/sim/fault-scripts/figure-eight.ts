import type { SimNode } from '../sim-node.ts'
import { type FaultScript, leads, quorumOf } from './script-context.ts'

const OBSERVE_MS = 3000

/**
 * Reproduces figure 8 of the Raft paper, in which a record is lost although a majority has it:
 * 1. Leader A appends a record, and is killed before replicating it.
 * 2. The same happens to leader B, in a later epoch.
 * 3. A leads again, replicates its old record to a majority, and is killed.
 * 4. B wins the election thanks to its later epoch, and overwrites A's record.
 * This is why a leader must commit a record of its own epoch before it treats older records as committed.
 */
export const figureEight: FaultScript = function* (context) {
  const roles = context.pickQuorum()
  if (roles === undefined) return
  const [first, second, third] = roles
  const before = endOf(first)
  context.cut(first, second, third)
  yield () => endOf(first) > before
  const contested = endOf(first)
  first.kill('written')
  yield () => leads(second) || leads(third)
  const [successor, other] = leads(second) ? [second, third] : [third, second]
  context.cut(successor, other)
  yield () => hasWrittenInOwnEpoch(successor)
  successor.kill('written')
  first.boot()
  context.heal(first, other)
  yield () => leads(first) && (quorumOf(first)?.highWatermark ?? -1) >= contested
  context.cut(first, other)
  first.kill('written')
  successor.boot()
  context.heal(successor, other)
  yield () => [successor, other].some((node) => quorumOf(node)?.state === 'leader')
  yield context.after(OBSERVE_MS)
}

/** A kill loses the records that are only queued. */
const endOf = (node: SimNode): number => quorumOf(node)?.log.writtenEndOffset ?? -1

function hasWrittenInOwnEpoch(node: SimNode): boolean {
  const quorum = quorumOf(node)
  return quorum !== undefined && quorum.log.epochs.epochAt(endOf(node) - 1) === quorum.leader.epoch
}
