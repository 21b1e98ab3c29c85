import { ErrorCode } from '../../../protocol/errors.ts'
import { isDone, NO_START_OFFSET, type Progress } from '../../../protocol/share/state.ts'
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import { type ClusterView, expectNone } from '../local-cluster/cluster-view.ts'
import type { CommittedOffset } from './controls.ts'

// This module lets a test inspect, save and restore share groups (KIP-932), which store delivery state instead of
// committed offsets.

/** The stored state of a share group in one partition. */
export interface ShareProgress extends Progress {
  readonly topic: string
  readonly partition: number
}

/** Returns the broker that coordinates the share group `groupId`, or undefined if there is no such share group. */
const coordinatorOf = (view: ClusterView, groupId: string): BrokerPart | undefined =>
  view.brokers.find((broker) => broker.groups.shares.describe(groupId).errorCode === ErrorCode.NONE)

export const isShareGroup = (view: ClusterView, groupId: string): boolean => coordinatorOf(view, groupId) !== undefined

/**
 * Returns a share group's stored state for each partition that has state. Returns an empty list if the group is not a
 * share group.
 */
export const shareProgress = (view: ClusterView, groupId: string): Promise<ShareProgress[]> =>
  view.despiteKills(() => readProgress(view, groupId))

async function readProgress(view: ClusterView, groupId: string): Promise<ShareProgress[]> {
  const broker = coordinatorOf(view, groupId)
  const topics = broker?.groups.shares.offsets.partitionsOf(groupId)
  if (!broker || !Array.isArray(topics)) return []
  const reads = topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(async (partition) => {
      const image = view.findTopic(topic)
      const leaderEpoch = image?.partitions.get(partition)?.leaderEpoch
      if (!image || leaderEpoch === undefined) return []
      const key = { groupId, topicId: image.id, partition }
      const { errorCode, startOffset, stateBatches } = await broker.shares.states.read(key, { leaderEpoch })
      const { deliveryCompleteCount } = await broker.shares.states.summarize(key, { leaderEpoch })
      return errorCode === ErrorCode.NONE
        ? [{ topic, partition, startOffset, deliveryCompleteCount, stateBatches }]
        : []
    }),
  )
  return (await Promise.all(reads)).flat()
}

/** Recreates a share group with the stored state. Topics are matched by name, since their ids may have changed. */
export async function restoreShareProgress(view: ClusterView, groupId: string, stored: readonly ShareProgress[]) {
  const states = stored.flatMap((state) => {
    const topic = view.findTopic(state.topic)
    const leaderEpoch = topic?.partitions.get(state.partition)?.leaderEpoch
    return topic && leaderEpoch !== undefined ? [{ ...state, groupId, topicId: topic.id, leaderEpoch }] : []
  })
  if (states.length === 0) return
  const alter = async () => {
    const answers = await Promise.all(view.brokers.map((broker) => broker.groups.shares.offsets.alter(groupId, states)))
    const place = answers.findIndex((answer) => Array.isArray(answer) && answer.every(({ errorCode }) => !errorCode))
    return view.brokers[place]
  }
  const { shares } = await view.waits.until(alter, () => `the offsets of share group ${groupId} could not be set`)
  for (const state of states.filter(({ stateBatches }) => stateBatches.length > 0)) {
    const key = { groupId, topicId: state.topicId, partition: state.partition }
    const { stateEpoch } = await shares.states.summarize(key, state)
    const { errorCode } = await shares.states.write(key, { ...state, stateEpoch })
    expectNone(errorCode, `the deliveries of share group ${groupId} could not be restored`)
  }
}

/**
 * Explains why a share group is not yet ready to receive new records, for example because a partition is still
 * unassigned. The Stable state alone does not guarantee readiness. Returns undefined if the group is ready, or is not a
 * share group.
 */
export async function shareGroupDelay(view: ClusterView, groupId: string): Promise<string | undefined> {
  const broker = coordinatorOf(view, groupId)
  if (!broker) return undefined
  const { groupEpoch, members } = broker.groups.shares.describe(groupId)
  const late = members.find(({ memberEpoch }) => memberEpoch !== groupEpoch)
  if (late) return `member ${late.memberId} has not got its partitions yet`
  const assigned = members.flatMap(({ assignment }) => assignment.topicPartitions)
  const startsAnyway = broker.shares.partitions.context.settingsOf(groupId).start === 'earliest'
  for (const name of new Set(members.flatMap(({ subscribedTopicNames }) => subscribedTopicNames))) {
    const topic = view.findTopic(name)
    for (const partition of topic?.partitions.keys() ?? []) {
      const isAssigned = assigned.some((one) => one.topicName === name && one.partitions.includes(partition))
      if (!isAssigned) return `${name}-${partition} is not assigned yet`
      if (startsAnyway) continue
      const key = { groupId, topicId: topic!.id, partition }
      const { errorCode, startOffset } = await broker.shares.states.summarize(key, { leaderEpoch: 0 })
      if (errorCode !== ErrorCode.NONE || startOffset === NO_START_OFFSET)
        return `no member has fetched from ${name}-${partition} yet, and the group starts there with the first fetch`
    }
  }
  return undefined
}

/**
 * Returns, for each partition, the offset of the first record that the share group has not finished processing.
 * Partitions that have no start offset yet are left out.
 */
export async function shareOffsets(view: ClusterView, groupId: string): Promise<CommittedOffset[]> {
  return (await shareProgress(view, groupId)).flatMap(({ topic, partition, startOffset, stateBatches }) => {
    let offset = startOffset
    for (const { firstOffset, lastOffset, deliveryState } of stateBatches) {
      if (firstOffset === offset && isDone(deliveryState)) offset = lastOffset + 1
    }
    return offset === NO_START_OFFSET ? [] : [{ topic, partition, offset }]
  })
}
