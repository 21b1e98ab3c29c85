import type { SimNode } from '../sim-node.ts'
import { type FaultScript, leads, quorumOf } from './script-context.ts'

/**
 * How long the followers hear nothing from the leader. The silence lasts longer than the fetch timeout, so the
 * followers start an election.
 */
const SILENCE_MS = 2500
const ELECTION_MS = 1500

/**
 * Sets up two candidates in the same epoch. The third voter votes for the first candidate, and is then killed and
 * restarted. When it receives the second candidate's request, it must remember its earlier vote and refuse.
 */
export const twoCandidates: FaultScript = function* (context) {
  const roles = context.pickQuorum()
  if (roles === undefined) return
  const [voter, first, second] = roles
  context.cut(voter, first, second)
  voter.kill('written')
  first.pause()
  second.pause()
  yield context.after(SILENCE_MS)
  voter.boot()
  // Both candidates detect at the same time that there is no leader, and grant each other's PreVote (KIP-996).
  first.resume()
  second.resume()
  yield () => isCandidate(first) && isCandidate(second)
  context.cut(first, second)
  context.heal(voter, first)
  yield () => leads(first)
  context.cut(voter, first)
  voter.kill('written')
  yield context.after(1 + context.random.below(20))
  voter.boot()
  context.heal(voter, second)
  yield context.after(ELECTION_MS)
}

const isCandidate = (node: SimNode): boolean => quorumOf(node)?.state === 'candidate'
