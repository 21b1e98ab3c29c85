import type { LeaderEpoch, Offset, PartitionEpoch } from '../../base/brand.ts'
import type { RemoteReplica } from './remote-replica.ts'

/** An ISR change that the leader has sent to the controller and that is not decided yet. */
export interface IsrProposal {
  readonly kind: 'expand' | 'shrink'
  readonly isr: readonly number[]
  readonly leaderEpoch: LeaderEpoch
  /** Partition epoch that the change is based on. */
  readonly partitionEpoch: PartitionEpoch
}

/** The controller's answer to an accepted ISR change: the partition's new state. */
export interface IsrDecision {
  readonly isr: readonly number[]
  readonly leaderEpoch: LeaderEpoch
  readonly partitionEpoch: PartitionEpoch
}

/** Returns the ISR members that lag too far behind and should be removed. The leader is never included. */
export function laggingMembers(
  isr: readonly number[],
  leaderId: number,
  remotes: ReadonlyMap<number, RemoteReplica>,
  now: { leaderEndOffset: Offset; nowMs: number; maxLagMs: number },
): number[] {
  return isr.filter((id) => {
    if (id === leaderId) return false
    const remote = remotes.get(id)
    return remote === undefined || !remote.isCaughtUp(now.leaderEndOffset, now.nowMs, now.maxLagMs)
  })
}

/** Returns whether a follower has all committed records, including those that former leaders committed. */
export const hasCommitted = (remote: RemoteReplica, highWatermark: Offset, epochStartOffset: Offset): boolean =>
  remote.logEndOffset >= highWatermark && remote.logEndOffset >= epochStartOffset
