import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Decision, type GroupEnvironment, NOTHING } from '../environment.ts'
import { type RebalanceReason, rebalanceEvent } from '../group-event.ts'
import { OVERTIME_CHECK_MS, type Silence } from '../silent-members.ts'
import { currentGeneration, joinTimer, NEW_MEMBER_JOIN_TIMEOUT_MS, sessionTimer, syncTimer } from './generation.ts'
import type { ClassicGroup } from './group.ts'
import { type ClassicMember, NO_BYTES, type SyncAnswer, syncFailed } from './member.ts'
import { groupRecord } from './stored.ts'

/**
 * Starts a rebalance if none is under way. If a rebalance is under way and all members have joined, completes that
 * rebalance instead.
 */
export function rebalanceOrComplete(env: GroupEnvironment, group: ClassicGroup, reason: RebalanceReason): Decision {
  return group.isIn('Empty', 'CompletingRebalance', 'Stable')
    ? prepareRebalance(env, group, reason)
    : completeIfAllJoined(env, group)
}

export function prepareRebalance(env: GroupEnvironment, group: ClassicGroup, reason: RebalanceReason): Decision {
  env.note(rebalanceEvent(group.groupId, reason))
  if (group.state === 'CompletingRebalance') dropAssignment(env, group, ErrorCode.REBALANCE_IN_PROGRESS)
  env.timers.cancel(syncTimer(group))
  const isFirst = group.state === 'Empty'
  group.transitionTo('PreparingRebalance', env.nowMs())
  if (isFirst) {
    const delayMs = env.config['group.initial.rebalance.delay.ms']
    waitForFirstMembers(env, group, delayMs, Math.max(group.rebalanceTimeoutMs - delayMs, 0))
    return NOTHING
  }
  if (group.allJoined) return completeJoin(env, group)
  env.timers.schedule(joinTimer(group), group.rebalanceTimeoutMs, () => completeJoin(env, group))
  return NOTHING
}

/**
 * Completes the current rebalance if all members have joined. The first rebalance of an empty group is an exception: it
 * always waits for its timer to expire.
 */
export function completeIfAllJoined(env: GroupEnvironment, group: ClassicGroup): Decision {
  const complete = group.state === 'PreparingRebalance' && group.previousState !== 'Empty' && group.allJoined
  return complete ? completeJoin(env, group) : NOTHING
}

/**
 * Delays the first rebalance of a group so that more members can join. The group waits for
 * group.initial.rebalance.delay.ms, and waits again whenever a new member has joined in that time. The total delay is
 * limited by the rebalance timeout of the member that joined first.
 */
function waitForFirstMembers(env: GroupEnvironment, group: ClassicGroup, delayMs: number, remainingMs: number): void {
  env.timers.schedule(joinTimer(group), delayMs, () => {
    if (!group.joinedInWindow || remainingMs === 0) return completeJoin(env, group)
    group.joinedInWindow = false
    const nextMs = Math.min(env.config['group.initial.rebalance.delay.ms'], remainingMs)
    waitForFirstMembers(env, group, nextMs, Math.max(remainingMs - delayMs, 0))
    return NOTHING
  })
}

/**
 * Removes the dynamic members that have not rejoined, and starts the next generation. Static members stay in the group
 * even if they have not rejoined.
 */
function completeJoin(env: GroupEnvironment, group: ClassicGroup): Decision {
  if (group.state !== 'PreparingRebalance') return NOTHING
  env.timers.cancel(joinTimer(group))
  for (const member of [...group.members.values()]) {
    if (!member.join && member.groupInstanceId === null)
      expel(env, group, member.memberId, 'did not join again in time')
  }
  if (!group.electJoinedLeader() && group.members.size > 0) {
    // Only static members are left and none has rejoined: wait for them, or for their sessions to expire.
    env.timers.schedule(joinTimer(group), group.rebalanceTimeoutMs, () => completeJoin(env, group))
    return NOTHING
  }
  group.joinedInWindow = false
  group.startGeneration(env.nowMs())
  if (group.members.size === 0) return { records: [groupRecord(group)], response: undefined }
  for (const member of group.members.values()) {
    group.answerJoin(member, currentGeneration(group, member, true))
    prolongSession(env, group, member)
    member.isNew = false
    group.pendingSync.add(member.memberId)
  }
  awaitSyncs(env, group)
  return NOTHING
}

/** Starts a timer that removes the members that have not sent SyncGroup within the rebalance timeout. */
function awaitSyncs(env: GroupEnvironment, group: ClassicGroup): void {
  const { generationId } = group
  env.timers.schedule(syncTimer(group), group.rebalanceTimeoutMs, () => {
    const waits = group.isIn('CompletingRebalance', 'Stable') && group.generationId === generationId
    if (!waits || group.pendingSync.size === 0) return NOTHING
    const late = [...group.pendingSync]
    for (const memberId of late) expel(env, group, memberId, 'did not ask for its partitions in time')
    return prepareRebalance(env, group, { late: `members ${late.join(', ')} did not ask for their partitions in time` })
  })
}

export function noteSynced(env: GroupEnvironment, group: ClassicGroup, memberId: string): void {
  group.pendingSync.delete(memberId)
  if (group.pendingSync.size === 0) env.timers.cancel(syncTimer(group))
}

/** Clears the assignments of all members, and answers their waiting SyncGroup requests with the error `code`. */
export function dropAssignment(env: GroupEnvironment, group: ClassicGroup, code: ErrorCode): void {
  for (const member of group.members.values()) {
    member.assignment = NO_BYTES
    answerSync(env, group, member, syncFailed(code))
  }
}

/**
 * Answers a member's waiting SyncGroup request. Also renews the member's session, because the member could not send
 * heartbeats while it waited for the answer.
 */
export function answerSync(
  env: GroupEnvironment,
  group: ClassicGroup,
  member: ClassicMember,
  answer: SyncAnswer,
): void {
  if (group.answerSync(member, answer)) prolongSession(env, group, member)
}

export function prolongSession(
  env: GroupEnvironment,
  group: ClassicGroup,
  member: ClassicMember,
  timeoutMs = member.sessionTimeoutMs,
): void {
  startSession(env, group, member.memberId, timeoutMs)
}

function startSession(env: GroupEnvironment, group: ClassicGroup, memberId: string, timeoutMs: number): void {
  const silence = { heardMs: env.nowMs() }
  env.timers.schedule(sessionTimer(group, memberId), timeoutMs, () => sessionExpired(env, group, memberId, silence))
}

/**
 * Starts a new member's session timer, which removes the member if its client has gone away. The timeout is extra long,
 * because a client sends no heartbeats while its first JoinGroup is waiting.
 */
export function awaitNewMember(env: GroupEnvironment, group: ClassicGroup, member: ClassicMember): void {
  prolongSession(env, group, member, NEW_MEMBER_JOIN_TIMEOUT_MS)
}

/**
 * Remembers a member id that was sent to a client with MEMBER_ID_REQUIRED (KIP-394). The id expires unless the client
 * joins with it within the session timeout.
 */
export function awaitPendingMember(
  env: GroupEnvironment,
  group: ClassicGroup,
  memberId: string,
  sessionTimeoutMs: number,
): void {
  group.addPending(memberId)
  startSession(env, group, memberId, sessionTimeoutMs)
}

function sessionExpired(env: GroupEnvironment, group: ClassicGroup, memberId: string, silence: Silence): Decision {
  if (group.state === 'Dead') return NOTHING
  if (group.pendingJoin.has(memberId)) {
    forget(env, group, memberId)
    return completeIfAllJoined(env, group)
  }
  const member = group.members.get(memberId)
  if (!member) return NOTHING
  const parked = member.join !== undefined || member.sync !== undefined
  if (parked && !member.isNew) return NOTHING
  const kept = env.silent.keep(group.groupId, memberId, silence)
  if (kept) {
    env.timers.schedule(sessionTimer(group, memberId), OVERTIME_CHECK_MS, () =>
      sessionExpired(env, group, memberId, kept),
    )
    return NOTHING
  }
  const reason = `sent no heartbeat for ${member.sessionTimeoutMs} ms`
  expel(env, group, memberId, reason, true)
  return afterRemoval(env, group, { late: `member ${memberId} ${reason}` })
}

function expel(env: GroupEnvironment, group: ClassicGroup, memberId: string, reason: string, isSilent = false): void {
  const clientId = group.members.get(memberId)?.clientId ?? ''
  env.expelled({ groupId: group.groupId, memberId, clientId, reason, isSilent })
  forget(env, group, memberId)
}

/** Removes a member or a pending member id from the group, and cancels its session timer. */
export function forget(env: GroupEnvironment, group: ClassicGroup, memberId: string): void {
  env.timers.cancel(sessionTimer(group, memberId))
  group.remove(memberId)
}

/** Rebalances the group after members were removed. */
export function afterRemoval(env: GroupEnvironment, group: ClassicGroup, reason: RebalanceReason): Decision {
  return group.isIn('Empty', 'Dead') ? NOTHING : rebalanceOrComplete(env, group, reason)
}
