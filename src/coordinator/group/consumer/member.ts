import { type MemberProtocol, offersSame } from '../classic/member.ts'
import {
  EPOCH,
  type GroupEpoch,
  MEMBER_STATE,
  type MemberOf,
  type Progress,
  type TargetEpoch,
} from '../modern/group-types.ts'
import { NO_PARTITIONS, type OwnedPartitions, type Partitions, sameItems } from '../modern/partitions.ts'

/** What a member has reported about its client and its subscription. */
export interface MemberMetadata {
  /** The `group.instance.id` of a static member, or null for a dynamic member. */
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** The subscribed topics, sorted and without duplicates. */
  readonly topicNames: readonly string[]
  /** The regular expression that the member subscribes to; empty if it has none. */
  readonly topicRegex: string
  readonly rebalanceTimeoutMs: number
  readonly assignor: string | null
  /** The session timeout and protocols of a member that uses the classic protocol; null for other members. */
  readonly classic: { readonly sessionTimeoutMs: number; readonly protocols: readonly MemberProtocol[] } | null
}

export interface CurrentAssignment extends Progress {
  readonly assigned: OwnedPartitions
  /**
   * Partitions that the member was told to give up. The member still owns them until it confirms in a heartbeat that it
   * has released them.
   */
  readonly revoking: OwnedPartitions
}

export interface ConsumerTypes {
  readonly header: GroupEpoch & TargetEpoch & { readonly hasPartitionsRecord: boolean }
  readonly metadata: MemberMetadata
  readonly current: CurrentAssignment
  readonly target: Partitions
}

export type Member = MemberOf<ConsumerTypes>

export const NEW_MEMBER: Omit<Member, 'memberId'> = {
  metadata: {
    instanceId: null,
    rackId: null,
    clientId: '',
    clientHost: '',
    topicNames: [],
    topicRegex: '',
    rebalanceTimeoutMs: -1,
    assignor: null,
    classic: null,
  },
  current: {
    epoch: EPOCH.JOIN,
    previousEpoch: -1,
    state: MEMBER_STATE.STABLE,
    assigned: NO_PARTITIONS,
    revoking: NO_PARTITIONS,
  },
}

export const sortedNames = (names: Iterable<string>): string[] =>
  [...names].sort().filter((name, index, sorted) => name !== sorted[index - 1])

const PLAIN_FIELDS = [
  'instanceId',
  'rackId',
  'clientId',
  'clientHost',
  'topicRegex',
  'rebalanceTimeoutMs',
  'assignor',
] as const

export const sameMetadata = (one: MemberMetadata, other: MemberMetadata): boolean =>
  PLAIN_FIELDS.every((field) => one[field] === other[field]) &&
  sameItems(one.topicNames, other.topicNames) &&
  sameClassic(one.classic, other.classic)

function sameClassic(one: MemberMetadata['classic'], other: MemberMetadata['classic']): boolean {
  if (!one || !other) return one === other
  return one.sessionTimeoutMs === other.sessionTimeoutMs && offersSame(one, other.protocols)
}
