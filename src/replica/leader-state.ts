import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import { canSpareReplica } from '../metadata/spare-replica.ts'
import { hasCommitted, type IsrProposal, laggingMembers } from './isr/isr.ts'
import { type FollowerProgress, RemoteReplica } from './isr/remote-replica.ts'
import type { Partition, PartitionContext } from './partition.ts'

/**
 * A leader's state for one partition. This object tracks the followers' progress and any pending ISR change, and
 * computes the high watermark. The same object is kept for as long as this broker stays the leader, even if the leader
 * epoch changes.
 */
export class LeaderState {
  /** The monotonic time at which this broker became the leader. */
  readonly sinceMs: number
  readonly #partition: Partition
  readonly #context: PartitionContext
  /** Followers by broker id. */
  readonly #remotes = new Map<number, RemoteReplica>()
  /** The ISR change that this leader has proposed to the controller. Only one proposal can be pending at a time. */
  #proposal: IsrProposal | undefined

  constructor(partition: Partition, context: PartitionContext) {
    this.#partition = partition
    this.#context = context
    this.sinceMs = context.monotonicMs()
  }

  /**
   * Updates the set of followers from the partition's metadata. The offsets of existing followers are kept, even in a
   * new leader epoch.
   */
  updateReplicas(isNewEpoch: boolean): void {
    const { replicas, isr, epochStartOffset } = this.#partition
    for (const id of this.#remotes.keys()) if (!replicas.includes(id)) this.#remotes.delete(id)
    for (const id of replicas) {
      if (id === this.#context.brokerId) continue
      const caughtUpMs = isr.includes(id) ? this.#context.monotonicMs() : Number.NEGATIVE_INFINITY
      const remote = this.#remotes.get(id)
      if (remote === undefined) this.#remotes.set(id, new RemoteReplica(id, caughtUpMs))
      else if (isNewEpoch) remote.newEpoch(caughtUpMs, epochStartOffset)
    }
  }

  remote(brokerId: number): RemoteReplica | undefined {
    return this.#remotes.get(brokerId)
  }

  remotes(): IterableIterator<RemoteReplica> {
    return this.#remotes.values()
  }

  /** Applies a follower's Fetch request. Returns whether the follower's log end offset changed. */
  updateFollower(brokerId: number, progress: FollowerProgress): boolean {
    const remote = this.#remotes.get(brokerId)
    const { topic, index } = this.#partition
    assert(
      remote !== undefined,
      () => `broker ${brokerId} fetched ${topic}-${index} as a follower, but is not a replica`,
    )
    return remote.update(progress)
  }

  /**
   * Returns whether compaction may remove the tombstones and transaction markers below the offset `end`. Removal must
   * wait until all active followers have replicated these records. A follower that missed a tombstone would keep a
   * record that should be deleted, and would have to copy the whole log again (ADR 14).
   */
  mayPurge(end: Offset): boolean {
    const { log, config } = this.#partition
    const sinceMs = this.#context.monotonicMs() - Math.max(config['delete.retention.ms'], this.#context.maxLagMs)
    // Earlier compactions may have removed tombstones below `log.purge.to`, so wait for the followers to reach that
    // offset too. Removing more tombstones while a follower is still below that offset could force the follower to
    // refetch the whole log.
    const needed = Math.max(end, log.purge.to)
    return [...this.#remotes.values()].every((one) => one.logEndOffset >= needed || !one.hasFetchedSince(sinceMs))
  }

  /**
   * Forgets which followers started from an empty log. Such followers have no stale records, so they are exempt from
   * the check for missed tombstones. Call this method if another broker may have been the leader in the meantime,
   * because the followers could have fetched stale records from that broker.
   */
  forgetCopies(): void {
    for (const remote of this.#remotes.values()) {
      remote.copyBeganAt = undefined
      remote.checkedEnd = Number.POSITIVE_INFINITY
    }
  }

  /**
   * The lowest log start offset among the partition's live replicas. During a move between log directories, this
   * includes the leader's future log.
   */
  get lowWatermark(): Offset {
    const { log, future } = this.#partition
    return Math.min(log.logStartOffset, future?.logStartOffset ?? Number.POSITIVE_INFINITY, this.followersStart)
  }

  /** The lowest log start offset among the live followers. It is UNKNOWN_OFFSET until each of them has fetched. */
  get followersStart(): Offset {
    let low = Number.POSITIVE_INFINITY
    for (const remote of this.#remotes.values()) {
      if (this.#context.isAlive(remote.brokerId)) low = Math.min(low, remote.logStartOffset)
    }
    return low
  }

  /**
   * Raises the high watermark to the lowest log end offset in the ISR, and returns whether the high watermark moved.
   * Followers that are joining the ISR, or qualify to join it, count as members here. The high watermark never goes
   * down, and does not advance while the ISR is smaller than min.insync.replicas.
   */
  advanceHighWatermark(): boolean {
    const { log, ackableEnd, hasEnoughInSync } = this.#partition
    if (!hasEnoughInSync) return false
    let end = ackableEnd
    if (this.#remotes.size > 0) end = this.#replicatedEnd(end)
    if (end <= log.highWatermark) return false
    log.highWatermark = end
    return true
  }

  #replicatedEnd(leaderEnd: Offset): Offset {
    const { maxLagMs, monotonicMs } = this.#context
    const nowMs = monotonicMs()
    let end = leaderEnd
    for (const remote of this.#remotes.values()) {
      if (remote.logEndOffset >= end) continue
      const counts =
        this.maximalIsr.includes(remote.brokerId) ||
        (remote.isCaughtUp(leaderEnd, nowMs, maxLagMs) && this.#isEligible(remote))
      if (counts) end = remote.logEndOffset
    }
    return end
  }

  /**
   * The ISR, plus any follower whose addition to the ISR is pending. A member whose removal is pending is still
   * included.
   */
  get maximalIsr(): readonly number[] {
    return this.#proposal?.kind === 'expand' ? this.#proposal.isr : this.#partition.isr
  }

  get proposal(): IsrProposal | undefined {
    return this.#proposal
  }

  /** Forgets the pending ISR change, because it was decided or is outdated. */
  dropProposal(): void {
    this.#proposal = undefined
  }

  /** Proposes adding a follower to the ISR, if the follower qualifies and no other ISR change is pending. */
  proposeExpansion(brokerId: number): IsrProposal | undefined {
    const { isr, highWatermark, epochStartOffset, log } = this.#partition
    const remote = this.#remotes.get(brokerId)
    if (this.#proposal !== undefined || remote === undefined) return undefined
    if (isr.includes(brokerId) || !this.#isEligible(remote)) return undefined
    if (!hasCommitted(remote, highWatermark, epochStartOffset)) return undefined
    // Below min.insync.replicas the high watermark stands still, so a follower can be past it and yet lag so far that
    // the next check would remove it again.
    if (!remote.isCaughtUp(log.logEndOffset, this.#context.monotonicMs(), this.#context.maxLagMs)) return undefined
    // A follower may not join the ISR while its log start offset is below the leader's. If the follower became the
    // leader, it would serve records that have been deleted.
    if (remote.logStartOffset >= 0 && remote.logStartOffset < log.logStartOffset) return undefined
    return this.#propose('expand', [...isr, brokerId])
  }

  /** Proposes to remove all lagging members from the ISR, if there are any and no other change is pending. */
  proposeShrink(maxLagMs = this.#context.maxLagMs): IsrProposal | undefined {
    const { isr, log } = this.#partition
    if (this.#proposal !== undefined || isr.length <= 1) return undefined
    const { brokerId, monotonicMs } = this.#context
    const lagging = laggingMembers(isr, brokerId, this.#remotes, {
      leaderEndOffset: log.logEndOffset,
      nowMs: monotonicMs(),
      maxLagMs,
    })
    if (lagging.length === 0) return undefined
    return this.#propose(
      'shrink',
      isr.filter((id) => !lagging.includes(id)),
    )
  }

  #propose(kind: IsrProposal['kind'], isr: readonly number[]): IsrProposal {
    const { leaderEpoch, partitionEpoch } = this.#partition
    this.#proposal = { kind, isr, leaderEpoch, partitionEpoch }
    return this.#proposal
  }

  /**
   * Returns whether a follower may join the ISR. The follower's broker must be active, and must not have restarted
   * since the follower's last fetch (KIP-903).
   */
  #isEligible({ brokerId, brokerEpoch }: RemoteReplica): boolean {
    const { isActive, brokerEpochOf } = this.#context
    if (this.keepsOut(brokerId)) return false
    return isActive(brokerId) && (brokerEpoch === -1 || brokerEpoch === brokerEpochOf(brokerId))
  }

  /** A broker that has stepped back joins the ISR only where it is needed. */
  keepsOut(brokerId: number): boolean {
    const { isr, effectiveMinIsr } = this.#partition
    return this.#context.hasSteppedBack(brokerId) && canSpareReplica(isr.length, effectiveMinIsr)
  }
}
