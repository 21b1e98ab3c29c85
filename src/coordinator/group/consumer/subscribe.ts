import { ErrorCode } from '../../../../protocol/errors.ts'
import { preferredAssignor } from './assignors/names.ts'
import type { GroupChange } from './change.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { EPOCH, type Member, type MemberMetadata, sameMetadata } from './member.ts'
import { NO_PARTITIONS, sameItems } from './partitions.ts'

/** Steps that members of both protocols take when they join or change. Messages are those of Apache Kafka. */

export interface Refusal {
  readonly errorCode: ErrorCode
  readonly errorMessage: string
}

export const refusal = (errorCode: ErrorCode, errorMessage: string): Refusal => ({ errorCode, errorMessage })

export const isRefusal = (value: object): value is Refusal => 'errorMessage' in value

export interface Identity {
  readonly memberId: string
  readonly instanceId: string | null
}

/** Returns the member that a request names. An instance id must belong to the member id. */
export function findMember(group: ConsumerGroup, { memberId, instanceId }: Identity): Member | Refusal {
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

export function checkRoom({ env, group }: GroupChange, { memberId, instanceId }: Identity): Refusal | undefined {
  const maxSize = env.config['group.consumer.max.size']
  if (group.members.size < maxSize || group.members.has(memberId) || group.staticMember(instanceId)) return undefined
  const message = `The consumer group has reached its maximum capacity of ${maxSize} members.`
  return refusal(ErrorCode.GROUP_MAX_SIZE_REACHED, message)
}

/** Gives the partitions of a static member to its successor, without a rebalance. */
export function replaceMember(change: GroupChange, old: Member, memberId: string): void {
  const target = change.targets.get(old.memberId) ?? NO_PARTITIONS
  change.removeMember(old.memberId)
  change.setMetadata(memberId, old.metadata)
  change.setTarget(memberId, target)
  change.setCurrent(memberId, { ...old.current, epoch: EPOCH.JOIN, previousEpoch: EPOCH.JOIN })
}

/**
 * Stores what a member says about itself. Starts a group epoch if subscriptions, assignor or topics have changed.
 * @param joined how the member joined, if it did
 * @returns whether the member's subscription has changed
 */
export function updateMember(
  change: GroupChange,
  memberId: string,
  metadata: MemberMetadata,
  joined: string | undefined,
): boolean {
  const { env, group } = change
  const old = change.member(memberId).metadata
  if (joined) env.note({ groupId: group.groupId, event: 'join', reason: joined })
  if (!sameMetadata(old, metadata)) change.setMetadata(memberId, metadata)
  const hasNewNames = !sameItems(old.topicNames, metadata.topicNames)
  const hasNewRegex = old.topicRegex !== metadata.topicRegex
  if (hasNewRegex) change.dropUnusedRegexes([old.topicRegex])
  // A regular expression that is new to the group starts an epoch later, when its topics are known.
  const isResolved = metadata.topicRegex === '' || group.regexes.has(metadata.topicRegex)
  const assignor = old.assignor === metadata.assignor ? undefined : newAssignor(change)
  if (hasNewNames || (hasNewRegex && isResolved)) change.rebalance(joined ?? `member ${memberId} changed its topics`)
  else if (assignor) change.rebalance(`most members ask for the assignor ${assignor}`)
  else if (change.hash() !== change.header.metadataHash) change.rebalance('subscribed topics or their racks changed')
  return hasNewNames || hasNewRegex
}

/** Returns the preferred assignor if the change makes it another one. */
function newAssignor(change: GroupChange): string | undefined {
  const { assignors } = change.env
  const preferred = preferredAssignor(assignors, change.tally('assignors'))
  return preferred === preferredAssignor(assignors, change.group.index.assignors) ? undefined : preferred
}
