import type { ErrorCode } from '../../../../protocol/errors.ts'
import type { Library } from '../../../base/request.ts'

/** A callback that sends the response to a request that has been kept waiting. */
export type Reply<T> = (answer: T) => void

/**
 * A protocol that a member offers in JoinGroup, such as an assignment strategy. The protocol's metadata is passed on to
 * the group leader.
 */
export interface MemberProtocol {
  readonly name: string
  readonly metadata: Buffer
}

export interface JoinAnswer {
  readonly errorCode: ErrorCode
  readonly generationId: number
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly leader: string
  readonly skipAssignment: boolean
  readonly memberId: string
  /** All members, with their metadata for the chosen protocol. Only the response to the group leader lists them. */
  readonly members: readonly { memberId: string; groupInstanceId: string | null; metadata: Buffer }[]
}

export interface SyncAnswer {
  readonly errorCode: ErrorCode
  readonly protocolType: string | null
  readonly protocolName: string | null
  readonly assignment: Buffer
}

export const NO_BYTES: Buffer = Buffer.alloc(0)

/** A member of a classic group. When a static member gets a new member id, a new object replaces this one. */
export interface ClassicMember {
  readonly memberId: string
  /** Id of a static member (KIP-345). */
  readonly groupInstanceId: string | null
  readonly clientId: string
  /** The client's host in Apache Kafka's format: a slash followed by the IP address. */
  readonly clientHost: string
  /** The library of its last JoinGroup, which is not stored. */
  library?: Library | undefined
  rebalanceTimeoutMs: number
  sessionTimeoutMs: number
  /** Supported protocols, the preferred one first. */
  protocols: readonly MemberProtocol[]
  assignment: Buffer
  /**
   * True until the member completes its first rebalance. Only new members can time out while they wait for a JoinGroup
   * response.
   */
  isNew: boolean
  /**
   * The callback that answers the member's waiting JoinGroup request, if there is such a request. Only ClassicGroup may
   * set this field, because that class keeps a count of the waiting requests.
   */
  join: Reply<JoinAnswer> | undefined
  /** The callback that answers the member's waiting SyncGroup request, or undefined if no such request is waiting. */
  sync: Reply<SyncAnswer> | undefined
}

export function joinFailed(memberId: string, errorCode: ErrorCode): JoinAnswer {
  return {
    errorCode,
    generationId: -1,
    protocolType: null,
    protocolName: null,
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  }
}

export function syncFailed(errorCode: ErrorCode): SyncAnswer {
  return { errorCode, protocolType: null, protocolName: null, assignment: NO_BYTES }
}

export function metadataOf(member: ClassicMember, protocolName: string | null): Buffer {
  return member.protocols.find(({ name }) => name === protocolName)?.metadata ?? NO_BYTES
}

/** Returns whether the member has exactly these protocols, in this order. */
export function offersSame(member: Pick<ClassicMember, 'protocols'>, protocols: readonly MemberProtocol[]): boolean {
  if (member.protocols.length !== protocols.length) return false
  return member.protocols.every(({ name, metadata }, i) => {
    const other = protocols[i]!
    return other.name === name && metadata.equals(other.metadata)
  })
}
