import { type MemberProtocol, offersSame } from '../classic/member.ts'
import { NO_PARTITIONS, type OwnedPartitions, sameItems } from './partitions.ts'

/** Member epochs with a meaning of their own. */
export const EPOCH = { JOIN: 0, LEAVE: -1, STATIC_LEAVE: -2 } as const

/**
 * States of a member, as numbered in records.
 *
 * - STABLE: has its target of its epoch.
 * - UNREVOKED: must confirm that it has given up partitions. Until then its epoch stays.
 * - UNRELEASED: waits for partitions that other members have not given up yet.
 */
export const MEMBER_STATE = { STABLE: 0, UNREVOKED: 1, UNRELEASED: 2 } as const

/** Client and subscription of a member. */
export interface MemberMetadata {
  /** Id of a static member. */
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** Sorted, each name once. */
  readonly topicNames: readonly string[]
  /** '' if none. */
  readonly topicRegex: string
  readonly rebalanceTimeoutMs: number
  readonly assignor: string | null
  /** Set if the member uses the classic protocol. */
  readonly classic: { readonly sessionTimeoutMs: number; readonly protocols: readonly MemberProtocol[] } | null
}

/** How far a member is on the way to its target. */
export interface CurrentAssignment {
  readonly epoch: number
  /** Epoch before the last change, which the member still sends if it has missed a response. */
  readonly previousEpoch: number
  /** One of MEMBER_STATE, unless a later release of Apache Kafka wrote the record. */
  readonly state: number
  readonly assigned: OwnedPartitions
  /** Partitions that the member was told to give up. It owns them until it confirms. */
  readonly revoking: OwnedPartitions
}

/** Member of a consumer group. Each of its two parts is one record. */
export interface Member {
  readonly memberId: string
  readonly metadata: MemberMetadata
  readonly current: CurrentAssignment
}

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

export const sortedNames = (names: Iterable<string>): string[] => [...new Set(names)].sort()

export const isReconciled = ({ current }: Member, targetEpoch: number): boolean =>
  current.state === MEMBER_STATE.STABLE && current.epoch === targetEpoch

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
