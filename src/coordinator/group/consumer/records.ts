import { type CommonPart, commonTombstones, type GroupEpoch } from '../modern/group-types.ts'
import type { ConsumerTypes } from './member.ts'

/** Topics that match a regular expression. */
export interface ResolvedRegex {
  readonly topics: ReadonlySet<string>
  /** The offset that the metadata log had reached when the topics were matched against the regular expression. */
  readonly version: number
  /** The wall-clock time, in milliseconds, at which the topics were matched against the regular expression. */
  readonly timestamp: number
}

/** One record of a consumer group. A null value is a tombstone. */
export type ConsumerPart =
  | { readonly part: 'group'; readonly value: GroupEpoch | null }
  | CommonPart<ConsumerTypes>
  /**
   * A legacy record from Apache Kafka 4.0, with the partition counts of the subscribed topics. Later releases store a
   * hash instead. Odradek tracks only whether the record exists.
   */
  | { readonly part: 'partitions'; readonly value: true | null }
  | { readonly part: 'regex'; readonly regex: string; readonly value: ResolvedRegex | null }

export type ConsumerRecord = { readonly type: 'consumer'; readonly groupId: string } & ConsumerPart

export const consumerRecord = (groupId: string, part: ConsumerPart): ConsumerRecord => ({
  type: 'consumer',
  groupId,
  ...part,
})

/** Returns the tombstone records that delete a consumer group and all its members. */
export function groupTombstones(
  groupId: string,
  memberIds: readonly string[],
  regexes: Iterable<string>,
): ConsumerRecord[] {
  const parts: ConsumerPart[] = [
    ...commonTombstones<ConsumerTypes>(memberIds),
    ...[...regexes].map((regex) => ({ part: 'regex', regex, value: null }) as const),
    { part: 'partitions', value: null },
    { part: 'group', value: null },
  ]
  return parts.map((part) => consumerRecord(groupId, part))
}
