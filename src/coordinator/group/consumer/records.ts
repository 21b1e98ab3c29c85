import type { CurrentAssignment, MemberMetadata } from './member.ts'
import type { Partitions } from './partitions.ts'

/** The group epoch grows with each change that needs a new target assignment. */
export interface GroupEpoch {
  readonly epoch: number
  readonly metadataHash: bigint
}

/** The group epoch for which the target assignment was computed. */
export interface TargetEpoch {
  readonly assignmentEpoch: number
  /** Wall clock in ms; 0 if the next target may be computed at once. */
  readonly assignmentTimestamp: number
}

/** Topics that match a regular expression. */
export interface ResolvedRegex {
  readonly topics: ReadonlySet<string>
  /** Offset of the metadata log at which the topics were searched. */
  readonly version: number
  /** Wall clock in ms. */
  readonly timestamp: number
}

/** A part of a consumer group; a null value deletes the part. */
export type ConsumerPart =
  | { readonly part: 'group'; readonly value: GroupEpoch | null }
  | { readonly part: 'assignment'; readonly value: TargetEpoch | null }
  /** Written by Apache Kafka 4.0 only. The hash has replaced its content. */
  | { readonly part: 'partitions'; readonly value: true | null }
  | { readonly part: 'member'; readonly memberId: string; readonly value: MemberMetadata | null }
  | { readonly part: 'member target'; readonly memberId: string; readonly value: Partitions | null }
  | { readonly part: 'member assignment'; readonly memberId: string; readonly value: CurrentAssignment | null }
  | { readonly part: 'regex'; readonly regex: string; readonly value: ResolvedRegex | null }

export type ConsumerRecord = { readonly type: 'consumer'; readonly groupId: string } & ConsumerPart

export const consumerRecord = (groupId: string, part: ConsumerPart): ConsumerRecord => ({
  type: 'consumer',
  groupId,
  ...part,
})

/** Returns the tombstones of a whole group. Apache Kafka fails to load them in any other order. */
export function groupTombstones(
  groupId: string,
  memberIds: readonly string[],
  regexes: Iterable<string>,
): ConsumerRecord[] {
  const ofMembers = (part: 'member' | 'member target' | 'member assignment') =>
    memberIds.map((memberId) => ({ part, memberId, value: null }))
  const parts: ConsumerPart[] = [
    ...ofMembers('member assignment'),
    ...ofMembers('member target'),
    { part: 'assignment', value: null },
    ...ofMembers('member'),
    ...[...regexes].map((regex) => ({ part: 'regex', regex, value: null }) as const),
    { part: 'partitions', value: null },
    { part: 'group', value: null },
  ]
  return parts.map((part) => consumerRecord(groupId, part))
}
