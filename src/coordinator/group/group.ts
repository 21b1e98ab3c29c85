import type { ErrorCode } from '../../../protocol/errors.ts'
import type { CommitCommand } from './offsets/commit.ts'
import type { CommittedOffset } from './offsets/committed-offset.ts'
import type { FetchCommand } from './offsets/fetch.ts'
import type { GroupRecord } from './records.ts'

export type GroupType = 'classic' | 'consumer' | 'share' | 'streams'

/**
 * The interface that groups of all types offer to offset requests and admin requests, like Group in Apache Kafka. Each
 * `check` method returns NONE or the error code for the client.
 */
export interface Group {
  readonly type: GroupType
  /** Undefined for a group that only has offsets. */
  readonly members?: { readonly size: number; keys(): Iterable<string> }
  /** True if the group is no longer in use. Such a group is removed once it has no committed offsets left. */
  readonly isUnused: boolean
  /** Returns the group's protocol type and state, as ListGroups reports them. */
  listed(): { readonly protocolType: string; readonly groupState: string }
  /** Checks that the client may commit offsets. */
  checkCommit(command: CommitCommand): ErrorCode
  /**
   * Checks the member id and epoch of an OffsetFetch request. Only consumer groups and streams groups have this method.
   */
  checkFetch?(command: FetchCommand): ErrorCode
  /**
   * Checks that the group accepts OffsetDelete requests at all. The caller must also check that no member subscribes to
   * the topics in the request.
   */
  checkOffsetDelete(): ErrorCode
  /** Checks that the group may be deleted, or be replaced by a group of another type. */
  checkDelete(): ErrorCode
  /** Returns whether a member may need the offsets of a topic. */
  isSubscribedTo(topic: string): boolean
  /**
   * Returns the wall-clock time at which an offset's retention period started, or undefined if the offset does not
   * expire.
   */
  expiryBase(offset: CommittedOffset): number | undefined
  /**
   * Returns tombstones for all records of the group except its committed offsets, in the order in which Apache Kafka
   * writes them.
   */
  tombstones(): GroupRecord[]
}

/**
 * Returns whether an offset commit was sent without a member id, instance id or generation. TxnOffsetCommit before v3
 * has none of these fields, and relies on the transactional id for fencing (KIP-447).
 */
export const isAnonymous = ({ generationId, memberId, groupInstanceId }: CommitCommand): boolean =>
  generationId < 0 && memberId === '' && groupInstanceId === null
