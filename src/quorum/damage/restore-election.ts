import { DecodeError } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { NO_NODE } from '../../raft/role.ts'
import type { ElectionState } from '../../raft/types.ts'
import type { MetadataLog } from '../metadata-log.ts'
import type { QuorumStateStore } from '../quorum-state-store.ts'
import { isDamage } from './metadata-damage.ts'

/** A vote for this key stands for a vote that the node does not remember. It rules out a second one in the epoch. */
const UNKNOWN_CANDIDATE = { id: 2 ** 31 - 1, directoryId: ZERO_UUID }

/**
 * Returns the election state to start with. If quorum-state differs from its copy in quorum-progress, either is damaged
 * or outdated. The node then takes the later epoch, in which it knows no leader and grants no vote.
 */
export function restoreElection(
  store: QuorumStateStore,
  { progress, damage, lastEpoch }: MetadataLog,
  { isController, isSoleVoter }: { isController: boolean; isSoleVoter: boolean },
): ElectionState | undefined {
  const copy = progress.current.election
  const report = (reason: string) =>
    damage.add({ file: store.path, reason }, 'the node grants no vote in its last epoch')
  let stored: ElectionState | undefined
  try {
    stored = store.read()
    if (copy === undefined || (stored !== undefined && isSame(stored, copy))) return stored
    // A sole voter may write the copy first.
    if (!isSoleVoter && (stored?.epoch ?? -1) < copy.epoch) report(`it lacks epoch ${copy.epoch}`)
  } catch (error) {
    if (!(error instanceof DecodeError || isDamage(error))) throw error
    report(error.message)
    if (copy === undefined && isController && !isSoleVoter)
      progress.setStanding({ kind: 'forgetful' }, `${store.path} was damaged`)
  }
  // A broker cannot start an election, so an epoch that is too high would keep it from following the leader.
  const epoch = Math.max(lastEpoch, copy?.epoch ?? 0, isController ? (stored?.epoch ?? 0) : 0)
  return { epoch, leaderId: NO_NODE, votedKey: UNKNOWN_CANDIDATE }
}

const isSame = (one: ElectionState, other: ElectionState): boolean =>
  one.epoch === other.epoch && one.leaderId === other.leaderId && one.votedKey?.id === other.votedKey?.id
