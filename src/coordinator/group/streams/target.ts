import { type GroupEnvironment, NOTHING } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import { samePartitions } from '../modern/partitions.ts'
import { isRefusal } from '../modern/refusal.ts'
import { StreamsChange } from './change.ts'
import { type Layout, STATUS, type Status } from './layout.ts'
import { type KeyValue, ROLES } from './member.ts'
import { assignSticky } from './sticky.ts'
import type { Topology } from './topology.ts'

const STANDBYS = 'num.standby.replicas'

const delayTimer = (groupId: string): string => `streams delay/${groupId}`

const delayed = (cause: string): Status => ({
  statusCode: STATUS.ASSIGNMENT_DELAYED,
  statusDetail: `Assignment delayed due to the configured ${cause}.`,
})

/**
 * Returns the names of the client tags that every member is expected to set. They are meant for rack-aware task
 * assignment, but Odradek's assignor does not use them.
 */
export const requiredTags = ({ topics }: GroupEnvironment, groupId: string): readonly string[] =>
  topics.configsOfGroup(groupId).values['streams.rack.aware.assignment.tags']

/**
 * Returns the assignor's configs as the key-value pairs that are stored in the group's record. A change to any of them
 * starts a new group epoch.
 */
export function assignmentConfigs(env: GroupEnvironment, groupId: string): KeyValue[] {
  const tags = requiredTags(env, groupId)
  return [
    { key: STANDBYS, value: String(env.setting(groupId, `streams.${STANDBYS}`)) },
    ...(tags.length > 0 ? [{ key: 'rack.aware.assignment.tags', value: tags.join(',') }] : []),
  ]
}

/**
 * Delays the first assignment of a group so that more members can join. Otherwise the first member would get all tasks
 * and start to restore their state, only to hand most of them over to the next members.
 */
export function delayFirstAssignment(shard: GroupShard, groupId: string): void {
  const { env } = shard
  const delayMs = env.setting(groupId, 'streams.initial.rebalance.delay.ms')
  if (delayMs === 0 || env.timers.has(delayTimer(groupId))) return
  env.timers.schedule(delayTimer(groupId), delayMs, () => {
    const group = shard.streams(groupId)
    if (!group?.topology || group.isUnused) return NOTHING
    const { metadataHash, layout } = group.topology.configure(env.topics)
    // A different hash means that the topics have changed since this group epoch began. Assign nothing now: the next
    // heartbeat will bump the epoch and compute the assignment.
    if (isRefusal(layout) || metadataHash !== group.header.get().metadataHash) return NOTHING
    const change = new StreamsChange(env, group)
    maybeAssign(change, group.topology, layout)
    return { records: change.records, response: undefined }
  })
}

/**
 * Computes a new target assignment if the group needs one. The assignment is postponed during the initial rebalance
 * delay, or if the previous assignment was too recent. In those cases, returns a status that tells the client the
 * reason for the delay.
 */
export function maybeAssign(change: StreamsChange, topology: Topology, { taskCounts }: Layout): Status | undefined {
  const { env, group } = change
  if (env.timers.has(delayTimer(group.groupId))) return delayed('initial rebalance delay')
  if (!change.needsAssignment) return undefined
  const intervalMs = env.setting(group.groupId, 'streams.assignment.interval.ms')
  if (change.isTooEarlyToAssign(intervalMs)) return delayed('assignment interval')

  const members = [...change.members.toMap().values()].map(({ memberId, metadata, current }) => ({
    memberId,
    processId: metadata.processId,
    assigned: current.assigned,
    taskOffsets: group.offsetsOf(memberId).taskOffsets,
  }))
  const ranges = [...taskCounts].map(([subtopologyId, count]) => ({
    subtopologyId,
    count,
    isStateful: topology.subtopologies.get(subtopologyId)!.stateChangelogTopics.length > 0,
  }))
  const standbys = Number(change.header.lastAssignmentConfigs.find(({ key }) => key === STANDBYS)?.value ?? 0)
  for (const [place, target] of assignSticky(members, ranges, standbys).entries()) {
    const { memberId } = members[place]!
    const old = change.targets.get(memberId)
    if (!old || !ROLES.every((role) => samePartitions(old[role], target[role]))) change.setTarget(memberId, target)
  }
  change.endAssignment(env.nowMs())
  return undefined
}
