import type { Positions } from '../../api/activity/positions.ts'
import { GROUP_METADATA_TOPIC } from '../../api/internal-topics.ts'
import type { Partition } from '../../replica/partition.ts'
import type { GroupInfo } from '../client/group-types.ts'
import { type ClusterView, withRefusal } from '../initial-data/local-cluster/cluster-view.ts'
import { findGroup, findGroups, findOffsets, groupsWithMembers } from '../initial-data/local-cluster/groups.ts'
import { checkNames, checkOptionNames, WaitTimeout } from '../initial-data/local-cluster/waits.ts'
import type { CommittedOffset, GroupState, GroupWaitOptions, LagWaitOptions } from './controls.ts'
import { committedBatches } from './messages.ts'
import { isShareGroup, shareGroupDelay, shareOffsets } from './share-groups.ts'

/** The number of bytes to read in order to find the first batch after an offset. */
const PEEK_BYTES = 4096

const NO_COORDINATOR = 'it has no coordinator'

/** Resolves when every member of a group has its partitions, and a position in each unless it does not fetch. */
export async function waitForGroup(
  view: ClusterView,
  positions: Positions,
  groupId: string,
  options: GroupWaitOptions = {},
): Promise<GroupState> {
  checkOptionNames(options, ['timeoutMs', 'members'])
  const { members = 1 } = options
  let last: GroupState = { groupId, state: 'Dead', members: [] }
  let cause: string | undefined
  let isAssigned = false
  const look = async () => {
    const group = await findGroup(view, groupId)
    const { state, members: joined } = group ?? last
    last = { groupId, state, members: joined.map(({ memberId, clientId }) => ({ memberId, clientId })) }
    if (lacksCoordinator(view, group)) cause = NO_COORDINATOR
    else if (state === 'Dead') cause = await describeMissing(view, groupId)
    else cause = missingInput(view, group) ?? (await shareGroupDelay(view, groupId))
    isAssigned = state === 'Stable' && joined.length >= members && cause === undefined
    if (!isAssigned) return undefined
    cause = await missingPosition(view, positions, group!)
    return cause === undefined ? last : undefined
  }
  const state = () => `group ${groupId} is ${last.state} with ${last.members.length} of ${members} members`
  try {
    return await view.waits.until(look, () => [state(), withRefusal(view, cause)], options, { groupId })
  } catch (error) {
    // A paused member never fetches, which must not fail a wait with a short time limit.
    if (error instanceof WaitTimeout && isAssigned) return last
    throw error
  }
}

/** Until the first group joins, no coordinator exists, and none is missing. */
const lacksCoordinator = (view: ClusterView, answer: object | undefined): boolean =>
  answer === undefined && view.findTopic(GROUP_METADATA_TOPIC) !== undefined

/** The position of a share group is on the broker, and `shareGroupDelay` waits for it. */
async function missingPosition(view: ClusterView, positions: Positions, group: GroupInfo): Promise<string | undefined> {
  if (group.type === 'share') return undefined
  const missing = positions.missingIn(group, [])
  if (missing !== undefined) return missing
  const groupIds = await groupsWithMembers(view)
  if (groupIds === undefined) return 'a coordinator is loading its groups'
  const others = await Promise.all(groupIds.filter((id) => id !== group.groupId).map((id) => findGroup(view, id)))
  return positions.missingIn(
    group,
    others.flatMap((other) => (other && other.type !== 'share' ? other : [])),
  )
}

async function describeMissing(view: ClusterView, groupId: string): Promise<string> {
  const others = ((await findGroups(view)) ?? []).map((group) => group.groupId).filter((id) => id !== groupId)
  return `no consumer has joined it${others.length === 0 ? '' : `; the groups are ${others.join(', ')}`}`
}

/** If a streams group is waiting for a topic that does not exist, returns a message that says so. */
function missingInput(view: ClusterView, group: GroupInfo | undefined): string | undefined {
  const missing = group?.state === 'NotReady' && group.topics.find((name) => view.findTopic(name) === undefined)
  return missing ? view.describeMissing(missing) : undefined
}

/** Waits until a group has no lag in any of its topics, and resolves with the group's committed offsets. */
export async function waitForNoLag(view: ClusterView, groupId: string, options: LagWaitOptions = {}) {
  checkOptionNames(options, ['timeoutMs', 'topics'])
  const { topics } = options
  checkNames('topics', topics, 'orders')
  let cause = ''
  const look = async () => {
    const found = view.hasEndingTransaction
      ? 'a transaction has not ended'
      : await offsetsOrLag(view, groupId, await findGroup(view, groupId), topics)
    if (typeof found !== 'string') return found
    cause = found
    return undefined
  }
  return view.waits.until(look, () => [`group ${groupId} has not caught up`, withRefusal(view, cause)], options, {
    groupId,
  })
}

/**
 * Returns a group's committed offsets if the group has caught up. Otherwise returns a message that says why not, for
 * example by naming the first partition with lag.
 */
export async function offsetsOrLag(
  view: ClusterView,
  groupId: string,
  group: GroupInfo | undefined,
  wanted?: readonly string[],
): Promise<CommittedOffset[] | string> {
  const found = await offsetsOf(view, groupId)
  if (lacksCoordinator(view, group && found)) return NO_COORDINATOR
  const committed = found ?? []
  // The members' subscriptions are known only once the rebalance has ended.
  if (wanted === undefined && group?.members.length && group.state !== 'Stable') {
    return missingInput(view, group) ?? `it is ${group.state}`
  }
  const subscribed = (group?.topics ?? []).filter((name) => view.findTopic(name) !== undefined)
  const topics = new Set(wanted ?? (subscribed.length > 0 ? subscribed : committed.map(({ topic }) => topic)))
  if (topics.size === 0)
    return group?.members.length ? 'it subscribes to no existing topic' : describeMissing(view, groupId)
  const offsets = committed.filter(({ topic }) => topics.has(topic))
  for (const topic of topics) {
    const lag = await lagIn(view, topic, offsets)
    if (lag !== undefined) return lag
  }
  return offsets.sort((one, other) => one.topic.localeCompare(other.topic) || one.partition - other.partition)
}

async function offsetsOf(view: ClusterView, groupId: string): Promise<CommittedOffset[] | undefined> {
  if (isShareGroup(view, groupId)) return shareOffsets(view, groupId)
  return (await findOffsets(view, groupId))?.map(({ topic, partition, offset }) => ({ topic, partition, offset }))
}

async function lagIn(view: ClusterView, topic: string, offsets: readonly CommittedOffset[]) {
  const partitions = view.findTopic(topic)?.partitions
  if (partitions === undefined) return view.describeMissing(topic)
  for (const index of partitions.keys()) {
    const partition = view.findLeader(topic, index)?.partition
    if (partition === undefined) return `${topic}-${index} has no leader`
    const { offset = -1 } = offsets.find((one) => one.topic === topic && one.partition === index) ?? {}
    if (!(await hasRecordsFrom(partition, offset))) {
      // The group has read everything that consumers can see. But the group counts as caught up only if the high
      // watermark is up to date. A leader that has just restarted may still have a stale high watermark from its
      // checkpoint file.
      if (partition.knowsLatest) continue
      return `the new leader of ${topic}-${index} does not know its high watermark, since too few replicas are in sync`
    }
    const done = offset < 0 ? 'no offset' : `offset ${offset}`
    const hint = offset < 0 ? '; if it began at the end, after these records, clear() removes them' : ''
    return `it has committed ${done} in ${topic}-${index}, which ends at ${partition.lastStableOffset}${hint}`
  }
  return undefined
}

/**
 * Returns whether a read_committed consumer at offset `from` still has records to read. Transaction markers and aborted
 * records do not count, because some clients never commit an offset past them.
 */
async function hasRecordsFrom(partition: Partition, from: number): Promise<boolean> {
  for await (const batch of committedBatches(partition, { from, readBytes: PEEK_BYTES }))
    if (!batch.isControl && batch.recordCount > 0) return true
  return false
}
