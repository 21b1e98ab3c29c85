import type { OffsetCommitRequest, OffsetCommitResponse } from '../../../../protocol/api/08-offset-commit.ts'
import type { OffsetFetchRequest, OffsetFetchResponse } from '../../../../protocol/api/09-offset-fetch.ts'
import type { OffsetDeleteRequest, OffsetDeleteResponse } from '../../../../protocol/api/47-offset-delete.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { commitGroupOffsets, type OffsetToCommit } from '../offsets/commit.ts'
import {
  type FetchCommand,
  type FetchedTopic,
  fetchGroupOffsets,
  noOffset,
  type WantedTopic,
} from '../offsets/fetch.ts'
import { deleteGroupOffsets, type OffsetDeletion } from '../offsets/removal.ts'
import type { GroupRequestContext, TopicDirectory } from '../ports.ts'
import { hasPartition, type RequestDeps, refusalOf, spenderOf } from './deps.ts'

/** The first request version that stores offsets in Kafka. Version 0 stores them in ZooKeeper. */
const FIRST_VERSION = 1
/** First version with topic ids instead of names. */
const TOPIC_ID_VERSION = 10

type CommitTopic = OffsetCommitRequest['topics'][number]

/** Handles requests about committed offsets. */
export class OffsetRequests {
  readonly #deps: RequestDeps

  constructor(deps: RequestDeps) {
    this.#deps = deps
  }

  /** Commits offsets. An unknown topic or partition gets its own error, and does not fail the other partitions. */
  async commitOffsets(
    request: OffsetCommitRequest,
    context: GroupRequestContext,
  ): Promise<typeof OffsetCommitResponse.Input> {
    const { apiVersion, connection } = context
    const { departures } = this.#deps
    departures.heard(request.groupId, request.memberId, connection)
    // A commit from outside the group is a reset.
    const cleared = request.memberId === '' ? departures.makeWay(request.groupId, { kind: 'change' }) : undefined
    if (cleared !== undefined) await cleared
    const accepted: OffsetToCommit[] = []
    /**
     * Validate each partition. Its verdict is either an error code or its index in `accepted`, the list of offsets to
     * commit.
     */
    const verdicts = request.topics.map((topic) => {
      const named = nameTopic(this.#deps.topics, topic.name, topic.topicId, apiVersion)
      return topic.partitions.map((partition) => {
        if (apiVersion < FIRST_VERSION) return { code: ErrorCode.UNSUPPORTED_VERSION }
        const code = refusalOf(this.#deps.topics, named?.name, partition.partitionIndex)
        if (code !== ErrorCode.NONE) return { code }
        // Offsets are stored with the topic id, even if the request identifies the topic by name.
        const topicId = this.#deps.topics.topicIdOf(named!.name)!
        return { place: accepted.push(offsetToCommit({ ...named!, topicId }, partition)) - 1 }
      })
    })
    const codes = accepted.length === 0 ? [] : await commitAccepted(this.#deps, request, context, accepted)
    const topics = request.topics.map(({ name, topicId, partitions }, t) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }, p) => {
        const { code, place } = verdicts[t]![p] as { code?: ErrorCode; place?: number }
        return { partitionIndex, errorCode: code ?? codes[place!]! }
      }),
    }))
    return { topics }
  }

  /**
   * Handles OffsetFetch. Up to v7, a request asks for the offsets of one group. From v8 on, it can ask for several
   * groups (KIP-709).
   */
  async fetchOffsets(
    request: OffsetFetchRequest,
    { apiVersion }: GroupRequestContext,
  ): Promise<typeof OffsetFetchResponse.Input> {
    const { requireStable } = request
    if (apiVersion >= 8) {
      const answers = request.groups.map(async (group) => {
        const { errorCode, topics } = await fetchGroup(this.#deps, group, requireStable, apiVersion)
        return { groupId: group.groupId, errorCode, topics: topics.map(toAnswer) }
      })
      return { groups: await Promise.all(answers) }
    }
    const topics = request.topics?.map((topic) => ({ ...topic, topicId: ZERO_UUID })) ?? null
    const question = { groupId: request.groupId, memberId: null, memberEpoch: -1, topics }
    const answer = await fetchGroup(this.#deps, question, requireStable, apiVersion)
    // Responses of v0 and v1 have no group-level error code, so a group's error is reported on each partition.
    const inPartitions = apiVersion < 2 && answer.errorCode !== ErrorCode.NONE
    const named = inPartitions ? allFailed(topics ?? [], answer.errorCode) : answer.topics
    return {
      ...(apiVersion >= 2 && { errorCode: answer.errorCode }),
      topics: named.map(({ name, partitions }) => ({ name, partitions: [...partitions] })),
    }
  }

  async deleteOffsets(request: OffsetDeleteRequest): Promise<typeof OffsetDeleteResponse.Input> {
    const { groupId } = request
    const failed = (errorCode: ErrorCode) => ({ errorCode, throttleTimeMs: 0, topics: [] })
    if (groupId === '') return failed(ErrorCode.INVALID_GROUP_ID)
    const asked = request.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex })),
    )
    const existing = asked.filter(({ topic, partition }) => hasPartition(this.#deps.topics, topic, partition))
    const deletion = await this.#deps.runtime.write<OffsetDeletion>(
      this.#deps.partitionFor(groupId),
      (shard) => deleteGroupOffsets(shard, groupId, existing),
      (code) => ({ errorCode: storageErrorToResponse(code), codes: [] }),
    )
    if (deletion.errorCode !== ErrorCode.NONE) return failed(deletion.errorCode)
    const codes = new Map(existing.map(({ topic, partition }, i) => [`${topic}:${partition}`, deletion.codes[i]!]))
    const topics = request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: codes.get(`${name}:${partitionIndex}`) ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      })),
    }))
    return { errorCode: ErrorCode.NONE, throttleTimeMs: 0, topics }
  }
}

export function offsetToCommit(
  { name, topicId }: { name: string; topicId: string },
  partition: Omit<CommitTopic['partitions'][number], 'commitTimestamp'> & { commitTimestamp?: number },
): OffsetToCommit {
  return {
    topic: name,
    topicId,
    partition: partition.partitionIndex,
    offset: partition.committedOffset,
    leaderEpoch: partition.committedLeaderEpoch,
    metadata: partition.committedMetadata,
    commitTimestamp: partition.commitTimestamp ?? -1,
  }
}

function commitAccepted(
  { runtime, partitionFor, nowMs }: RequestDeps,
  request: OffsetCommitRequest,
  context: GroupRequestContext,
  offsets: readonly OffsetToCommit[],
): Promise<readonly ErrorCode[]> {
  const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch, retentionTimeMs } = request
  const command = {
    groupId,
    memberId,
    groupInstanceId,
    generationId: generationIdOrMemberEpoch,
    retentionTimeMs,
    knowsMemberEpochs: context.apiVersion >= 9,
    nowMs: context.now ?? nowMs(),
    offsets,
  }
  return runtime.write<readonly ErrorCode[]>(
    partitionFor(groupId),
    (shard) => commitGroupOffsets(shard, command),
    (code) => offsets.map(() => storageErrorToResponse(code)),
    spenderOf(context),
  )
}

/** Returns the name and the id of a requested topic, or undefined if its id is unknown. */
function nameTopic(
  topics: TopicDirectory,
  name: string,
  topicId: string,
  apiVersion: number,
): { name: string; topicId: string } | undefined {
  if (apiVersion < TOPIC_ID_VERSION) return { name, topicId: ZERO_UUID }
  const known = topics.topicNameOf(topicId)
  return known === undefined ? undefined : { name: known, topicId }
}

/** The part of an OffsetFetch request that concerns one group, in a form that is the same for all request versions. */
interface GroupQuery extends Pick<FetchCommand, 'groupId' | 'memberId' | 'memberEpoch'> {
  readonly topics: readonly { name: string; topicId: string; partitionIndexes: readonly number[] }[] | null
}

interface GroupAnswer {
  readonly errorCode: ErrorCode
  readonly topics: readonly (FetchedTopic & { topicId: string })[]
}

const toAnswer = ({ name, topicId, partitions }: GroupAnswer['topics'][number]) => ({
  name,
  topicId,
  partitions: [...partitions],
})

async function fetchGroup(
  deps: RequestDeps,
  question: GroupQuery,
  requireStable: boolean,
  apiVersion: number,
): Promise<GroupAnswer> {
  const { groupId, topics } = question
  if (apiVersion < FIRST_VERSION) return { errorCode: ErrorCode.UNSUPPORTED_VERSION, topics: [] }
  const wanted: (WantedTopic & { isKnown: boolean; topicId: string })[] | null =
    topics?.map(({ name, topicId, partitionIndexes: partitions }) => {
      const named = nameTopic(deps.topics, name, topicId, apiVersion)
      return { isKnown: named !== undefined, ...(named ?? { name: '', topicId }), partitions }
    }) ?? null
  const command = { ...question, topics: wanted?.filter(({ isKnown }) => isKnown) ?? null, requireStable }
  const refused = (code: ErrorCode) => fetchErrorToResponse(code)
  const partition = deps.partitionFor(groupId)
  const found = requireStable
    ? await deps.runtime.write<FetchedTopic[] | ErrorCode>(
        partition,
        (shard) => ({ records: [], response: fetchGroupOffsets(shard, command) }),
        refused,
      )
    : deps.runtime.read<FetchedTopic[] | ErrorCode>(partition, (shard) => fetchGroupOffsets(shard, command), refused)
  if (typeof found === 'number') return { errorCode: found, topics: [] }
  if (wanted === null) return { errorCode: ErrorCode.NONE, topics: withIds(deps.topics, found, apiVersion) }
  let next = 0
  const answers = wanted.map(({ isKnown, topicId, partitions }) =>
    isKnown
      ? { ...found[next++]!, topicId }
      : { name: '', topicId, partitions: partitions.map((index) => noOffset(index, ErrorCode.UNKNOWN_TOPIC_ID)) },
  )
  return { errorCode: ErrorCode.NONE, topics: answers }
}

/** Adds topic ids to the fetched offsets. For request versions that use topic ids, deleted topics are left out. */
function withIds(topics: TopicDirectory, found: readonly FetchedTopic[], apiVersion: number): GroupAnswer['topics'] {
  if (apiVersion < TOPIC_ID_VERSION) return found.map((topic) => ({ ...topic, topicId: ZERO_UUID }))
  return found.flatMap((topic) => {
    const topicId = topics.topicIdOf(topic.name)
    return topicId === undefined ? [] : [{ ...topic, topicId }]
  })
}

function allFailed(topics: NonNullable<GroupQuery['topics']>, code: ErrorCode): GroupAnswer['topics'] {
  return topics.map(({ name, topicId, partitionIndexes }) => ({
    name,
    topicId,
    partitions: partitionIndexes.map((index) => noOffset(index, code)),
  }))
}

/**
 * Converts an error code to the one that an OffsetFetch response reports. As in Apache Kafka, COORDINATOR_NOT_AVAILABLE
 * becomes NOT_COORDINATOR.
 */
function fetchErrorToResponse(code: ErrorCode): ErrorCode {
  const mapped = storageErrorToResponse(code)
  return mapped === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.NOT_COORDINATOR : mapped
}
