import { ErrorCode } from '../../../../protocol/errors.ts'
import type { Group } from '../group.ts'
import { EPOCH, type GroupTypes, type MemberOf } from './group-types.ts'
import type { ModernGroup } from './modern-group.ts'
import { type Refusal, refusal } from './refusal.ts'

/** This module validates the member that sends a heartbeat. The error messages match those of Apache Kafka. */

export interface Identity {
  readonly memberId: string
  readonly instanceId: string | null
}

const isBlank = (text: string | null): boolean => text?.trim() === ''

/** Returns an error message if the request's group id, member id, instance id or rack id is blank. */
export function problemOfIds(
  request: Identity & { readonly groupId: string; readonly rackId: string | null },
  needsMemberId = true,
): string | undefined {
  if (needsMemberId && isBlank(request.memberId)) return "MemberId can't be empty."
  if (isBlank(request.groupId)) return "GroupId can't be empty."
  if (isBlank(request.instanceId)) return "InstanceId can't be empty."
  return isBlank(request.rackId) ? "RackId can't be empty." : undefined
}

/**
 * Builds the GROUP_ID_NOT_FOUND error for a request that expected a group of this `type`.
 * @param other the group that has this id but a different type, if there is one
 */
export const notFound = (type: string, groupId: string, other: Group | undefined, subject = 'Group'): Refusal =>
  refusal(
    ErrorCode.GROUP_ID_NOT_FOUND,
    other ? `Group ${groupId} is not a ${type} group.` : `${subject} ${groupId} not found.`,
  )

/**
 * Looks up the member that a request identifies. Returns an error if the member is unknown, or if the request's
 * instance id belongs to a different member id.
 */
export function findMember<T extends GroupTypes>(
  group: ModernGroup<T>,
  { memberId, instanceId }: Identity,
): MemberOf<T> | Refusal {
  if (instanceId === null) {
    const unknown = () =>
      refusal(ErrorCode.UNKNOWN_MEMBER_ID, `Member ${memberId} is not a member of group ${group.groupId}.`)
    return group.members.get(memberId) ?? unknown()
  }
  const member = group.staticMember(instanceId)
  if (!member) return refusal(ErrorCode.UNKNOWN_MEMBER_ID, `Instance id ${instanceId} is unknown.`)
  if (member.memberId === memberId) return member
  return refusal(
    ErrorCode.FENCED_INSTANCE_ID,
    `Static member ${memberId} with instance id ${instanceId} was fenced by member ${member.memberId}.`,
  )
}

export function checkRoom<T extends GroupTypes>(
  group: ModernGroup<T>,
  maxSize: number,
  { memberId, instanceId }: Identity,
): Refusal | undefined {
  if (group.members.size < maxSize || group.members.has(memberId) || group.staticMember(instanceId)) return undefined
  const message = `The ${group.type} group has reached its maximum capacity of ${maxSize} members.`
  return refusal(ErrorCode.GROUP_MAX_SIZE_REACHED, message)
}

/**
 * Returns the static member that a joining member would replace: the one with the same instance id. Returns undefined
 * if an active member is merely rejoining under its own member id, for example after FENCED_MEMBER_EPOCH.
 */
export function predecessorOf<T extends GroupTypes>(
  group: ModernGroup<T>,
  { memberId, instanceId }: Identity,
): MemberOf<T> | undefined {
  const holder = group.staticMember(instanceId)
  return holder?.memberId === memberId && holder.current.epoch !== EPOCH.STATIC_LEAVE ? undefined : holder
}

/** Refuses the join of a static member if another member still holds the same instance id. */
export function checkReleased(
  holder: MemberOf<GroupTypes> | undefined,
  { memberId, instanceId }: Identity,
): Refusal | undefined {
  if (!holder || holder.current.epoch === EPOCH.STATIC_LEAVE) return undefined
  return refusal(
    ErrorCode.UNRELEASED_INSTANCE_ID,
    `Static member ${memberId} with instance id ${instanceId} cannot join the group because the instance id is ` +
      `owned by ${holder.memberId} member.`,
  )
}

export const fenced = (type: string, what: string): Refusal =>
  refusal(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `The ${type} group member ${what}. The member must abandon all its partitions and rejoin.`,
  )

/**
 * Checks the member epoch in a request. A member may have missed the response with its new epoch. So its previous epoch
 * is accepted too, provided that `isWithinAssignment` returns true.
 * @param isWithinAssignment whether every partition or task that the member claims is assigned to it
 */
export function checkEpoch(
  type: string,
  { current }: MemberOf<GroupTypes>,
  memberEpoch: number,
  isWithinAssignment: () => boolean,
): Refusal | undefined {
  if (memberEpoch === current.epoch) return undefined
  const isSmaller = memberEpoch < current.epoch
  if (isSmaller && memberEpoch === current.previousEpoch && isWithinAssignment()) return undefined
  return fenced(
    type,
    `has a ${isSmaller ? 'smaller' : 'greater'} member epoch (${memberEpoch}) than the one known by the group ` +
      `coordinator (${current.epoch})`,
  )
}
