/** The special member epochs with which a heartbeat joins or leaves the group. */
export const EPOCH = { JOIN: 0, LEAVE: -1, STATIC_LEAVE: -2 } as const

/**
 * States of a member, as numbered in the records of consumer groups.
 *
 * - STABLE: the member owns exactly the target assignment of its current epoch.
 * - UNREVOKED: the member must confirm that it has given up some partitions. Until then, it keeps its epoch.
 * - UNRELEASED: the member waits for partitions that other members have not given up yet.
 */
export const MEMBER_STATE = { STABLE: 0, UNREVOKED: 1, UNRELEASED: 2 } as const

/** The progress of a member towards its target assignment. */
export interface Progress {
  readonly epoch: number
  /** The member's previous epoch. A member that has missed a response still sends this epoch. */
  readonly previousEpoch: number
  /**
   * The member's state. It is normally a value of MEMBER_STATE, but a record written by a newer release of Apache Kafka
   * may hold an unknown value.
   */
  readonly state: number
}

/** Holds the group epoch, which is bumped by each change that needs a new target assignment. */
export interface GroupEpoch {
  readonly epoch: number
  readonly metadataHash: bigint
}

/** Records when, and for which group epoch, the target assignment was computed. */
export interface TargetEpoch {
  readonly assignmentEpoch: number
  /**
   * When the target assignment was computed, in wall-clock milliseconds. The coordinator waits at least one assignment
   * interval before computing the next assignment. A value of 0 means that there is no need to wait.
   */
  readonly assignmentTimestamp: number
}

/** The epochs of a new group. They start at 1, because member epoch 0 means that a member is joining. */
export const FIRST_EPOCHS: GroupEpoch & TargetEpoch = {
  epoch: 1,
  metadataHash: 0n,
  assignmentEpoch: 1,
  assignmentTimestamp: 0,
}

/** The data types that differ between consumer, share and streams groups. */
export interface GroupTypes {
  /**
   * The group-wide state: the group epoch, and the epoch for which the target assignment was computed. Each of the two
   * is stored in a record of its own.
   */
  readonly header: GroupEpoch & TargetEpoch
  /** The details that a member reports in its heartbeats about its client and its subscription. */
  readonly metadata: { readonly clientId: string }
  /** A member's current assignment, including how far the member has moved towards its target assignment. */
  readonly current: Progress
  /** The target assignment of a member. */
  readonly target: object
}

/** A member of a group. The member's metadata is stored in one record, and its current assignment in another. */
export interface MemberOf<T extends GroupTypes> {
  readonly memberId: string
  readonly metadata: T['metadata']
  readonly current: T['current']
}

/** The record types that consumer, share and streams groups have in common. A null value is a tombstone. */
export type CommonPart<T extends GroupTypes> =
  | { readonly part: 'assignment'; readonly value: TargetEpoch | null }
  | { readonly part: 'member'; readonly memberId: string; readonly value: T['metadata'] | null }
  | { readonly part: 'member target'; readonly memberId: string; readonly value: T['target'] | null }
  | { readonly part: 'member assignment'; readonly memberId: string; readonly value: T['current'] | null }

export const isReconciled = ({ current }: MemberOf<GroupTypes>, targetEpoch: number): boolean =>
  current.state === MEMBER_STATE.STABLE && current.epoch === targetEpoch

/**
 * Returns the tombstones for a group's members and target assignment, which are written first when the group is
 * deleted. The tombstones must stay in this order, or Apache Kafka cannot load the log.
 */
export function commonTombstones<T extends GroupTypes>(memberIds: readonly string[]): CommonPart<T>[] {
  const ofMembers = (part: 'member' | 'member target' | 'member assignment') =>
    memberIds.map((memberId) => ({ part, memberId, value: null }))
  return [
    ...ofMembers('member assignment'),
    ...ofMembers('member target'),
    { part: 'assignment', value: null },
    ...ofMembers('member'),
  ]
}
