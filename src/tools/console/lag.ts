// Works out the lag of groups from their commits and the ends of their partitions.
import type { Client, TopicMetadata } from '../client/client.ts'
import type { CommittedOffset } from '../client/group-offsets.ts'
import { partSize } from '../client/in-parts.ts'
import { OFFSET_OF } from '../client/offsets.ts'
import { byTopicAndPartition, ledPartitions, partitionKey } from '../client/topic-partitions.ts'
import type { Group } from './answers.ts'
import type { FoundGroup } from './groups.ts'
import { knownOffsets } from './partitions.ts'
import { sum } from './sum.ts'

/**
 * Returns a group's committed offset for each of its partitions. An assigned partition without a commit is listed with
 * offset -1.
 */
export function partitionsOf({ members, offsets }: FoundGroup): CommittedOffset[] {
  const assigned = members.flatMap(({ partitions }) => partitions.map((partition) => ({ ...partition, offset: -1 })))
  return [...new Map([...assigned, ...offsets].map((one) => [partitionKey(one), one])).values()]
}

/** Returns the topics that a group reads or has committed. */
export const topicsOf = (group: FoundGroup): string[] => [
  ...new Set([...partitionsOf(group).map(({ topic }) => topic), ...group.members.flatMap(({ topics }) => topics)]),
]

/** Leaves out the topics that do not exist. */
async function existingTopics(client: Client, names: readonly string[]): Promise<TopicMetadata[]> {
  const wanted = new Set(names)
  const all = () => client.topics(null)
  // Asking for topics by name fails if one of them has been deleted, so fall back to asking for all topics.
  const found = await (wanted.size > partSize(client) ? all() : client.topics([...wanted]).catch(all))
  return found.filter(({ name }) => wanted.has(name))
}

/** Returns the partitions with their leaders, and leaves out the partitions that do not exist. */
export async function withLeaders(client: Client, partitions: readonly CommittedOffset[]) {
  const wanted = new Set(partitions.map(partitionKey))
  const names = partitions.map(({ topic }) => topic)
  return ledPartitions(await existingTopics(client, names)).filter((partition) => wanted.has(partitionKey(partition)))
}

export type GroupLag = Omit<Group, 'commits'>

/** @param silent collects the leaders that have failed, so that further calls do not wait for them again */
export async function withLag(
  client: Client,
  groups: readonly FoundGroup[],
  silent = new Map<number, Error>(),
): Promise<GroupLag[]> {
  const led = ledPartitions(await existingTopics(client, groups.flatMap(topicsOf)))
  const byTopic = Map.groupBy(led, ({ topic }) => topic)
  const ofGroups = groups.map((group): CommittedOffset[] => {
    const all = topicsOf(group).flatMap((topic) => byTopic.get(topic) ?? [])
    const rows = [...all.map((one) => ({ ...one, offset: -1 })), ...partitionsOf(group)]
    return [...new Map(rows.map((one) => [partitionKey(one), one])).values()]
  })
  const existing = new Set(led.map(partitionKey))
  const { offsets: ends } = await knownOffsets(client, led, OFFSET_OF.LATEST, silent)
  const uncommitted = new Set(
    ofGroups
      .flat()
      .filter(({ offset }) => offset < 0)
      .map(partitionKey),
  )
  const { offsets: starts } = await knownOffsets(
    client,
    led.filter((one) => uncommitted.has(partitionKey(one))),
    OFFSET_OF.EARLIEST,
    silent,
  )
  // Without a commit, any number of a partition's records may be waiting, unless it has none.
  const isUnknown = (one: Omit<Group['partitions'][number], 'isLagMissing'>) =>
    one.lag === null &&
    existing.has(partitionKey(one)) &&
    (one.committed !== null || one.end !== starts.get(partitionKey(one)))
  return groups.map(({ groupId: id, type, state, assignor, members: all, hasOffsets }, at) => {
    const members = all.map(({ memberId, clientId, clientHost: host, partitions }) => ({
      id: memberId,
      clientId,
      host,
      partitions,
    }))
    const partitions = ofGroups[at]!.sort(byTopicAndPartition).map(({ topic, partition, offset, lag }) => {
      const [committed, end] = [offset < 0 ? null : offset, ends.get(partitionKey({ topic, partition })) ?? null]
      const behind = committed === null || end === null ? null : Math.max(0, end - committed)
      const row = { topic, partition, committed, end, lag: lag ?? behind }
      return { ...row, isLagMissing: isUnknown(row) }
    })
    const lags = partitions.flatMap(({ lag }) => lag ?? [])
    const isLagMissing = !hasOffsets || partitions.some((one) => one.isLagMissing)
    const lag = isLagMissing || lags.length === 0 ? null : sum(lags)
    const waiting = partitions.filter((one) => one.committed === null && one.end !== null && one.isLagMissing)
    const uncommittedTopics = hasOffsets ? [...new Set(waiting.map(({ topic }) => topic))] : []
    return { id, type, state, assignor, members, partitions, lag, isLagMissing, uncommittedTopics }
  })
}
