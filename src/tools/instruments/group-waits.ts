import type { Partition } from '../../replica/partition.ts'
import { type ClusterView, withRefusal } from '../initial-data/local-cluster/cluster-view.ts'
import { type DescribedGroup, findGroup, findOffsets, groupIdsOf } from '../initial-data/local-cluster/groups.ts'
import { checkOptionNames } from '../initial-data/local-cluster/waits.ts'
import type { CommittedOffset, GroupState, GroupWaitOptions, LagWaitOptions } from './controls.ts'
import { committedBatches } from './messages.ts'
import { isShareGroup, shareGroupDelay, shareOffsets } from './share-groups.ts'

/** The number of bytes to read in order to find the first batch after an offset. */
const PEEK_BYTES = 4096

/** Resolves when every member of a group has received its partition assignment. */
export async function waitForGroup(view: ClusterView, groupId: string, options: GroupWaitOptions = {}) {
  checkOptionNames(options, ['timeoutMs', 'members'])
  const { members = 1 } = options
  let last: GroupState = { groupId, state: 'Dead', members: [] }
  let cause: string | undefined
  const look = async () => {
    const group = await findGroup(view, groupId)
    const { state, members: joined } = group ?? last
    last = { groupId, state, members: joined }
    if (state === 'Dead') cause = await describeMissing(view, groupId)
    else cause = missingInput(view, group) ?? (await shareGroupDelay(view, groupId))
    return state === 'Stable' && joined.length >= members && cause === undefined ? last : undefined
  }
  const state = () => `group ${groupId} is ${last.state} with ${last.members.length} of ${members} members`
  return view.waits.until(look, () => [state(), withRefusal(view, cause)], options, { groupId })
}

async function describeMissing(view: ClusterView, groupId: string): Promise<string> {
  const others = (await Promise.all(view.brokers.map(groupIdsOf))).flat().filter((id) => id !== groupId)
  return `no consumer has joined it${others.length === 0 ? '' : `; the groups are ${others.join(', ')}`}`
}

/** If a streams group is waiting for a topic that does not exist, returns a message that says so. */
function missingInput(view: ClusterView, group: DescribedGroup | undefined): string | undefined {
  const missing = group?.state === 'NotReady' && group.topics.find((name) => view.findTopic(name) === undefined)
  return missing ? view.describeMissing(missing) : undefined
}

/** Waits until a group has no lag in any of its topics, and resolves with the group's committed offsets. */
export async function waitForNoLag(view: ClusterView, groupId: string, options: LagWaitOptions = {}) {
  checkOptionNames(options, ['timeoutMs', 'topics'])
  const { topics } = options
  if (topics !== undefined && !(Array.isArray(topics) && topics.length > 0))
    throw new TypeError("topics must be a list of names, such as ['orders']")
  let cause = ''
  const look = async () => {
    const found = await offsetsOrLag(view, groupId, topics)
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
async function offsetsOrLag(
  view: ClusterView,
  groupId: string,
  wanted: readonly string[] | undefined,
): Promise<CommittedOffset[] | string> {
  if (view.hasEndingTransaction) return 'a transaction has not ended'
  const [group, committed] = await Promise.all([findGroup(view, groupId), offsetsOf(view, groupId)])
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

async function offsetsOf(view: ClusterView, groupId: string): Promise<CommittedOffset[]> {
  if (isShareGroup(view, groupId)) return shareOffsets(view, groupId)
  return (await findOffsets(view, groupId)).map(({ topic, partition, offset }) => ({ topic, partition, offset }))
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
    return `it has committed ${done} in ${topic}-${index}, which ends at ${partition.lastStableOffset}`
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
