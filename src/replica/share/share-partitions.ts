import { ErrorCode } from '../../../protocol/errors.ts'
import { MAX_SHARE_PARTITIONS, TOO_MANY_SHARE_PARTITIONS } from '../../../protocol/share/limits.ts'
import { idOf, type PartitionId } from '../../../protocol/share/state.ts'
import { type AcknowledgementBatch, type Failure, failure, isWellFormed } from './acknowledgements.ts'
import type { ShareContext } from './ports.ts'
import { type SharedRecords, ShareFetch, type ShareFetchOptions } from './share-fetch.ts'
import { SharePartition, type SharePartitionOwner } from './share-partition.ts'
import { type SessionPartition, type ShareSession, ShareSessions } from './share-sessions.ts'

export type { AcknowledgementBatch, Failure, SessionPartition, SharedRecords, ShareSession }

/**
 * Serves share groups in the partitions that this broker leads. It manages share sessions, delivers records and
 * processes acknowledgements.
 */
export class SharePartitions {
  readonly sessions: ShareSessions
  readonly context: ShareContext
  /**
   * The share partitions by group id, then by partition. A share partition is kept while its group has a share session
   * on this broker, or while its state is being written to the share coordinator.
   */
  readonly #groups = new Map<string, Map<string, SharePartition>>()
  readonly #owner: SharePartitionOwner = {
    onIdle: (share) => this.#maybeDrop(share),
    runCount: () => {
      let count = 0
      for (const shares of this.#groups.values()) for (const share of shares.values()) count += share.runCount
      return count
    },
  }
  /** Returns the factor by which a small heap lowers the broker's limits. */
  readonly #scale: () => number
  #size = 0

  constructor(context: ShareContext, maxSessions: number, scale = () => 1) {
    this.#scale = scale
    this.context = context
    this.sessions = new ShareSessions(maxSessions, (session) => this.#release(session), scale)
  }

  *all(): Iterable<SharePartition> {
    for (const shares of this.#groups.values()) yield* shares.values()
  }

  /**
   * Acquires records for a share group member, waiting if necessary. Returns one result for each entry of `partitions`,
   * in the same order.
   */
  fetch(
    session: ShareSession,
    partitions: readonly SessionPartition[],
    options: ShareFetchOptions,
  ): Promise<SharedRecords[]> {
    // Share partitions that failed to load still count towards the limit. When the limit is reached, drop them to make
    // room.
    if (this.#isFull && partitions.some(({ isUnreported }) => isUnreported)) this.dropEnded()
    const shares = partitions.map((id) => this.#loaded(session.groupId, id))
    return new ShareFetch(this.context, session, shares, options).run()
  }

  /**
   * Applies a member's acknowledgements.
   * @param isRenewal the request's IsRenewAck flag, which must be set to renew record locks (KIP-1222)
   */
  async acknowledge(
    { groupId, memberId }: ShareSession,
    id: PartitionId,
    batches: readonly AcknowledgementBatch[],
    isRenewal: boolean,
  ): Promise<Failure | undefined> {
    if (!isWellFormed(batches, isRenewal)) return failure(ErrorCode.INVALID_REQUEST, null)
    const share = this.#groups.get(groupId)?.get(idOf(id))
    if (share) return share.acknowledge(memberId, batches)
    const partition = this.#led(id)
    return failure(typeof partition === 'number' ? partition : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  }

  /** Unlocks records that a fetch has acquired but will not send. */
  unacquire({ groupId, memberId }: ShareSession, id: PartitionId, { acquiredRecords }: SharedRecords): void {
    this.#groups.get(groupId)?.get(idOf(id))?.unacquire(memberId, acquiredRecords)
  }

  /** Forgets the share partitions that this broker no longer serves, for example after a leader change. */
  dropEnded(): void {
    for (const share of this.all()) if (share.ended) this.#drop(share)
  }

  shutdown(): void {
    for (const share of this.all()) this.#drop(share)
  }

  get size(): number {
    return this.#size
  }

  get #isFull(): boolean {
    return this.#size >= this.#scale() * MAX_SHARE_PARTITIONS
  }

  #led({ topicId, partition }: PartitionId) {
    const found = this.context.replicas.find({ topic: '', topicId, partition })
    if (typeof found === 'number') return found
    const code = found.check(-1, true)
    return code === ErrorCode.NONE ? found : code
  }

  /**
   * Returns a group's share partition, and creates it if necessary. A new share partition starts loading its state from
   * the share coordinator.
   */
  #loaded(groupId: string, id: SessionPartition): SharePartition | Failure {
    const known = this.#groups.get(groupId)?.get(idOf(id))
    if (known && !known.ended) {
      if (id.isUnreported) void known.verify()
      return known
    }
    if (known) this.#drop(known)
    const partition = this.#led(id)
    if (typeof partition === 'number') return failure(partition)
    if (this.#isFull) return failure(ErrorCode.UNKNOWN_SERVER_ERROR, TOO_MANY_SHARE_PARTITIONS)
    const share = new SharePartition(this.context, groupId, partition, this.#owner)
    this.#size++
    this.#groups.set(groupId, (this.#groups.get(groupId) ?? new Map()).set(idOf(id), share))
    return share
  }

  /**
   * Cleans up after a session has closed. Releases the records that the member has acquired, and ends any fetch of the
   * session that is still waiting for records.
   */
  async #release({ groupId, memberId, partitions, acquiredIn }: ShareSession): Promise<void> {
    const shares = this.#groups.get(groupId)
    if (!shares) return
    const releases = [...acquiredIn].map((id) => shares.get(id)?.release(memberId))
    for (const id of partitions.keys()) shares.get(id)?.wake()
    if (!this.sessions.hasGroup(groupId)) for (const share of shares.values()) this.#maybeDrop(share)
    await Promise.all(releases)
  }

  /**
   * Unloads an idle share partition once its group has no share sessions left. The state in memory could otherwise
   * become stale, because an administrator may now reset the group's offsets. The next fetch reloads the state from the
   * share coordinator.
   */
  #maybeDrop(share: SharePartition): void {
    if (share.isIdle && !this.sessions.hasGroup(share.key.groupId)) this.#drop(share)
  }

  #drop(share: SharePartition): void {
    const { key } = share
    const shares = this.#groups.get(key.groupId)
    if (shares?.get(idOf(key)) === share) {
      shares.delete(idOf(key))
      this.#size--
    }
    if (shares?.size === 0) this.#groups.delete(key.groupId)
    share.end(share.ended ?? failure(ErrorCode.NOT_LEADER_OR_FOLLOWER))
  }
}
