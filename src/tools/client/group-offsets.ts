// Reads and changes the committed offsets of groups. A share group (KIP-932) has no committed offsets, so its start
// offsets are used instead.
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Client, Connection } from './client.ts'
import { ClientError } from './client-error.ts'
import type { GroupInfo } from './group-types.ts'
import { partSize, takeTurn } from './in-parts.ts'
import { checkAll, type Outcome } from './outcomes.ts'
import { nestedInTopics, partitionText, type TopicPartition } from './topic-partitions.ts'

/**
 * The OffsetFetch version to send. It accepts several groups in one request, and identifies topics by name instead of
 * by id.
 */
const FETCH_VERSION = 8
/** The OffsetCommit version to send. It identifies topics by name instead of by id. */
const COMMIT_VERSION = 8
/** The generation and member id that an offset commit carries if its sender is not a member of the group. */
const NO_MEMBER = { generationId: -1, memberId: '' }
/** A list of all groups asks for about this many offsets at a time, which a small broker can answer. */
export const OFFSETS_IN_PART = 4000
const FIRST_PART_GROUPS = 8

export interface CommittedOffset extends TopicPartition {
  readonly offset: number
  readonly metadata?: string | null
  /**
   * A share group's lag as the broker reports it, or null if unknown. The client cannot compute the lag from offsets,
   * because members acknowledge records out of order.
   */
  readonly lag?: number | null
}

export interface GroupOffsets extends Outcome {
  readonly groupId: string
  /**
   * The group's offset in each partition. A share group has the offset -1 in a partition that it has not begun to
   * consume.
   */
  readonly offsets: CommittedOffset[]
}

type Group = Pick<GroupInfo, 'groupId' | 'type'>

/**
 * Returns the committed offsets of the given groups, which must all have the same coordinator. Share groups have no
 * committed offsets; use `offsetsOfGroups` to get their start offsets.
 */
export async function committedOffsets(coordinator: Connection, groupIds: readonly string[]): Promise<GroupOffsets[]> {
  return (await fetchOffsets(coordinator, groupIds)).map(({ groupId, errorCode, topics }) => {
    const offsets = topics.flatMap(({ name: topic, partitions }) =>
      partitions.flatMap(({ partitionIndex: partition, committedOffset: offset, metadata }) =>
        offset < 0 ? [] : { topic, partition, offset, metadata },
      ),
    )
    return { about: `Group ${groupId}`, errorCode, groupId, offsets }
  })
}

/**
 * Sends one OffsetFetch request for all the groups (KIP-709). A broker older than Kafka 3.0 accepts only one group per
 * request, so such a broker gets a separate request for each group.
 */
async function fetchOffsets(coordinator: Connection, groupIds: readonly string[]) {
  const wanted = groupIds.map((groupId) => ({ groupId, topics: null }))
  const [, newest = FETCH_VERSION] = coordinator.versions.get(API_KEY.OFFSET_FETCH) ?? []
  if (newest >= FETCH_VERSION)
    return (await coordinator.send(API_KEY.OFFSET_FETCH, { groups: wanted }, { version: FETCH_VERSION })).groups
  const groups = []
  for (const group of wanted) groups.push({ ...group, ...(await coordinator.send(API_KEY.OFFSET_FETCH, group)) })
  return groups
}

async function shareStartOffsets(coordinator: Connection, groupIds: readonly string[]): Promise<GroupOffsets[]> {
  const request = { groups: groupIds.map((groupId) => ({ groupId, topics: null })) }
  const { groups } = await coordinator.send(API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS, request)
  return groups.map(({ groupId, errorCode, errorMessage, topics }) => {
    const offsets = topics.flatMap(({ topicName: topic, partitions }) =>
      partitions.flatMap(({ partitionIndex: partition, errorCode, startOffset: offset, lag }) =>
        errorCode !== ErrorCode.NONE ? [] : { topic, partition, offset, lag: lag < 0 ? null : lag },
      ),
    )
    return { about: `Group ${groupId}`, errorCode, errorMessage, groupId, offsets }
  })
}

/** Returns the offsets of several groups. All of the groups must have the same type and the same coordinator. */
export const offsetsOfGroups = (
  coordinator: Connection,
  type: string,
  groupIds: readonly string[],
): Promise<GroupOffsets[]> => (type === 'share' ? shareStartOffsets : committedOffsets)(coordinator, groupIds)

/** Does the same for many groups. Only an answer shows how large groups are, so it decides how many the next part has. */
export async function* offsetsInParts(
  client: Client,
  coordinator: Connection,
  type: string,
  groupIds: readonly string[],
): AsyncGenerator<GroupOffsets> {
  for (let [start, size] = [0, FIRST_PART_GROUPS]; start < groupIds.length;) {
    const endTurn = start > 0 ? await takeTurn(client) : undefined
    const groups = await offsetsOfGroups(coordinator, type, groupIds.slice(start, start + size)).finally(endTurn)
    const largest = Math.max(1, ...groups.map(({ offsets }) => offsets.length))
    start += size
    size = Math.min(4 * size, partSize(client), Math.ceil(OFFSETS_IN_PART / largest))
    yield* groups
  }
}

/**
 * Returns a group's offsets, and leaves out the partitions for which it has no offset. Throws ClientError if the
 * coordinator returns an error.
 */
export async function offsetsOfGroup(coordinator: Connection, { groupId, type }: Group): Promise<CommittedOffset[]> {
  const groups = await offsetsOfGroups(coordinator, type, [groupId])
  checkAll(groups)
  return groups[0]?.offsets.filter(({ offset }) => offset >= 0) ?? []
}

/** Commits offsets on behalf of `member`. If `member` is not given, the group must have no members. */
export async function commitOffsets(
  coordinator: Connection,
  groupId: string,
  offsets: readonly CommittedOffset[],
  { generationId, memberId } = NO_MEMBER,
): Promise<Outcome[]> {
  const topics = nestedInTopics(offsets, ({ partition, offset, metadata = '' }) => {
    return { partitionIndex: partition, committedOffset: offset, committedMetadata: metadata }
  })
  const request = { groupId, generationIdOrMemberEpoch: generationId, memberId, topics }
  const response = await coordinator.send(API_KEY.OFFSET_COMMIT, request, { version: COMMIT_VERSION })
  return response.topics.flatMap(({ name, partitions }) => partitionOutcomes(name, partitions))
}

async function alterShareStartOffsets(
  coordinator: Connection,
  groupId: string,
  offsets: readonly CommittedOffset[],
): Promise<Outcome[]> {
  const nested = nestedInTopics(offsets, ({ partition, offset }) => ({
    partitionIndex: partition,
    startOffset: offset,
  }))
  const request = { groupId, topics: nested.map(({ name, partitions }) => ({ topicName: name, partitions })) }
  const { errorCode, errorMessage, responses } = await coordinator.send(API_KEY.ALTER_SHARE_GROUP_OFFSETS, request)
  if (errorCode !== ErrorCode.NONE) return [{ about: `Group ${groupId}`, errorCode, errorMessage }]
  return responses.flatMap(({ topicName, partitions }) => partitionOutcomes(topicName, partitions))
}

const partitionOutcomes = (topic: string, results: readonly { partitionIndex: number; errorCode: number }[]) =>
  results.map((result): Outcome => ({ ...result, about: partitionText({ topic, partition: result.partitionIndex }) }))

/**
 * Sets the offsets of a group, which may be of any type. Throws ClientError if the group has members or an offset is
 * rejected.
 */
export async function alterOffsets(
  coordinator: Connection,
  { groupId, type }: Group,
  offsets: readonly CommittedOffset[],
): Promise<void> {
  const outcomes = await (type === 'share' ? alterShareStartOffsets : commitOffsets)(coordinator, groupId, offsets)
  const refusals: readonly number[] = [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.NON_EMPTY_GROUP]
  if (outcomes.some(({ errorCode }) => refusals.includes(errorCode)))
    throw new ClientError(`Group ${groupId} has members again: stop its consumers, then reset its offsets.`)
  checkAll(outcomes)
}

/**
 * Deletes a group's committed offsets in the given partitions. If the whole request fails, its error is reported for
 * every partition.
 */
export async function deleteOffsets(
  coordinator: Connection,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<{ errorCode: number; results: (Outcome & TopicPartition)[] }> {
  const topics = nestedInTopics(partitions, ({ partition }) => ({ partitionIndex: partition }))
  const response = await coordinator.send(API_KEY.OFFSET_DELETE, { groupId, topics })
  const outcomes = response.topics.flatMap(({ name, partitions }) => partitionOutcomes(name, partitions))
  const codes = new Map(outcomes.map(({ about, errorCode }) => [about, errorCode]))
  const results = partitions.map(({ topic, partition }) => {
    const about = partitionText({ topic, partition })
    return { topic, partition, about, errorCode: codes.get(about) ?? response.errorCode }
  })
  return { errorCode: response.errorCode, results }
}
