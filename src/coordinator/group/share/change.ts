import type { Decision } from '../environment.ts'
import { type RebalanceReason, rebalanceEvent } from '../group-event.ts'
import type { GroupShard } from '../group-shard.ts'
import { existingTopics, metadataHash } from '../metadata-hash.ts'
import { ModernChange } from '../modern/change.ts'
import { Deadlines } from '../modern/deadlines.ts'
import { type ShareMember, type SharePart, type ShareTypes, shareRecord } from './records.ts'
import type { ShareGroup } from './share-group.ts'

/** Collects the `__consumer_offsets` records that one operation on a share group writes. */
export class ShareChange extends ModernChange<ShareTypes, ShareGroup> {
  /** Returns the subscribed topics that exist. */
  subscribedTopics(): Set<string> {
    const { topicLists } = this.group
    const lists = this.changedTopicLists(topicLists, ({ subscribedTopicNames }) => subscribedTopicNames)
    return existingTopics(this.env.topics, lists ?? topicLists.all())
  }

  hash(): bigint {
    return metadataHash(this.env.topics, this.subscribedTopics())
  }

  /** Starts the next group epoch, which needs a new target assignment. */
  rebalance(reason: RebalanceReason): void {
    this.env.note(rebalanceEvent(this.group.groupId, reason))
    this.env.counters.shareRebalances++
    const value = { epoch: this.header.epoch + 1, metadataHash: this.hash() }
    this.updateHeader(value)
    this.write({ part: 'group', value })
  }

  protected write(part: SharePart): void {
    this.records.push(shareRecord(this.group.groupId, part))
  }
}

export const deadlines = new Deadlines<ShareTypes, ShareGroup>({
  type: 'share',
  groupOf: (shard, groupId) => shard.share(groupId),
  remove: removeShareMember,
})

export function renewShareSession(shard: GroupShard, groupId: string, member: ShareMember): void {
  deadlines.set(shard, 'session', groupId, member, shard.env.setting(groupId, 'share.session.timeout.ms'))
}

/**
 * Removes a member from a share group. The messages that the member has acquired are not released, but stay locked
 * until the member's share sessions end or the locks expire.
 */
export function removeShareMember(
  shard: GroupShard,
  group: ShareGroup,
  member: ShareMember,
  reason: RebalanceReason,
): Decision {
  const change = new ShareChange(shard.env, group)
  change.removeMember(member.memberId)
  change.rebalance(reason)
  if (group.members.size === 1) change.endAssignment(0)
  return deadlines.decisionOf(shard, change)
}
