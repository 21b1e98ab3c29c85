import type { ShareGroupMemberMetadataValue } from '../../../../protocol/group/share-group-member-metadata.ts'
import type { ShareGroupStatePartitionMetadataValue } from '../../../../protocol/group/share-group-state-partition-metadata.ts'
import type { CommonPart, GroupEpoch, MemberOf, Progress, TargetEpoch } from '../modern/group-types.ts'
import type { Partitions } from '../modern/partitions.ts'

export interface ShareTypes {
  readonly header: GroupEpoch & TargetEpoch
  /**
   * What a member has reported about its client and its subscription. The topic names are sorted and have no
   * duplicates.
   */
  readonly metadata: ShareGroupMemberMetadataValue
  readonly current: Progress & { readonly assigned: Partitions }
  readonly target: Partitions
}

export type ShareMember = MemberOf<ShareTypes>

/**
 * The content of a `__consumer_offsets` record that stores part of a share group's metadata. A null value is a
 * tombstone.
 */
export type SharePart =
  | { readonly part: 'group'; readonly value: GroupEpoch | null }
  | CommonPart<ShareTypes>
  | { readonly part: 'state'; readonly value: ShareGroupStatePartitionMetadataValue | null }

export type ShareGroupRecord = { readonly type: 'share'; readonly groupId: string } & SharePart

export const shareRecord = (groupId: string, part: SharePart): ShareGroupRecord => ({ type: 'share', groupId, ...part })
