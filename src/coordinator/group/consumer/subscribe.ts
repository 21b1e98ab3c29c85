import { sameItems } from '../modern/partitions.ts'
import type { Refusal } from '../modern/refusal.ts'
import { preferredAssignor } from './assignors/names.ts'
import type { GroupChange } from './change.ts'
import { type MemberMetadata, sameMetadata } from './member.ts'
import { checkRegex } from './regex.ts'

/**
 * This module stores a member's subscription when the member joins its group, and again when the subscription changes.
 * It serves members of both the classic and the consumer protocol.
 */

/**
 * Validates a member's new subscription. Returns an error if its regular expression is invalid, or if the group would
 * subscribe to too many topics.
 */
export function checkSubscription(
  { group }: GroupChange,
  old: MemberMetadata,
  { topicNames, topicRegex }: MemberMetadata,
): Refusal | undefined {
  const { topicLists, regexes } = group.index
  const isNewRegex = topicRegex !== '' && !regexes.has(topicRegex)
  if (!isNewRegex && topicNames === old.topicNames) return undefined
  const matched = [...group.regexes.values()].reduce((sum, { topics }) => sum + topics.size, 0)
  const refusal = topicLists.checkRoom(old.topicNames, topicNames, matched)
  return refusal ?? (isNewRegex ? (topicLists.checkLength(matched) ?? checkRegex(topicRegex)) : undefined)
}

/**
 * Stores a member's client details and subscription. Bumps the group epoch after a change to the subscription, the
 * group's preferred assignor, or the metadata of the subscribed topics.
 * @param joined for a joining member, the text to record in the group's event history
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
  // A regular expression that is new to the group does not bump the group epoch here. The epoch is bumped later, when
  // the topics that match the expression have been found.
  const isResolved = metadata.topicRegex === '' || group.regexes.has(metadata.topicRegex)
  const assignor = old.assignor === metadata.assignor ? undefined : newAssignor(change)
  if (hasNewNames || (hasNewRegex && isResolved)) change.rebalance(joined ?? `member ${memberId} changed its topics`)
  else if (assignor) change.rebalance(`most members ask for the assignor ${assignor}`)
  else if (change.hash() !== change.header.metadataHash) change.rebalance('subscribed topics or their racks changed')
  return hasNewNames || hasNewRegex
}

/** Returns the assignor that the group prefers after this change; undefined if the preference stays the same. */
function newAssignor(change: GroupChange): string | undefined {
  const { assignors } = change.env
  const preferred = preferredAssignor(assignors, change.tally('assignors'))
  return preferred === preferredAssignor(assignors, change.group.index.assignors) ? undefined : preferred
}
