import { MetadataRequest, type MetadataResponse } from '../../../protocol/api/03-metadata.ts'
import { OffsetFetchRequest, type OffsetFetchResponse } from '../../../protocol/api/09-offset-fetch.ts'
import { DescribeLogDirsRequest, type DescribeLogDirsResponse } from '../../../protocol/api/35-describe-log-dirs.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Handler } from '../handler.ts'
import type { IsMeant, NameOf } from './split-request.ts'

type Metadata = typeof MetadataResponse.Input
type Offsets = typeof OffsetFetchResponse.Input
type LogDirs = typeof DescribeLogDirsResponse.Input

export interface Marking {
  readonly request: unknown
  readonly isMeant: IsMeant
  readonly nameOf: NameOf
  readonly code: ErrorCode
}

const { KAFKA_STORAGE_ERROR, LEADER_NOT_AVAILABLE, LISTENER_NOT_FOUND, REBOOTSTRAP_REQUIRED, NONE } = ErrorCode

const OFFSET_ERRORS: readonly ErrorCode[] = [
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]

/**
 * Returns whether the request must be handled normally, with the injected error added to the response afterwards. Some
 * error responses need real data: for example, Metadata must list the brokers even when a topic has an error.
 */
export function isMarked({ key }: Handler, code: ErrorCode, isForTopic: boolean): boolean {
  if (key === MetadataRequest.key) return code !== REBOOTSTRAP_REQUIRED
  if (key === DescribeLogDirsRequest.key) return code === KAFKA_STORAGE_ERROR
  return key === OffsetFetchRequest.key && (isForTopic || OFFSET_ERRORS.includes(code))
}

/**
 * Returns the response with an injected error set on each topic, partition or log directory that the fault targets.
 * Returns undefined if the response has none of them.
 */
export function markResponse({ key }: Handler, response: unknown, marking: Marking): unknown {
  if (key === MetadataRequest.key) return markMetadata(response as Metadata, marking)
  if (key === DescribeLogDirsRequest.key) return markLogDirs(response as LogDirs, marking)
  return markOffsets(response as Offsets, marking)
}

const markLogDirs = (response: LogDirs, { code }: Marking): LogDirs => ({
  ...response,
  results: response.results.map((dir) => ({ ...dir, errorCode: code, topics: [] })),
})

function markMetadata(response: Metadata, { request, isMeant, nameOf, code }: Marking): Metadata | undefined {
  const isById = (request as MetadataRequest).topics?.some(({ topicId }) => topicId !== ZERO_UUID) === true
  let found = false
  const topics = response.topics.map((topic) => {
    const name = nameOf(topic)
    const meant = topic.partitions.filter(({ partitionIndex }) => isMeant(name, partitionIndex))
    if (meant.length === 0 && !isMeant(name, undefined)) return topic
    found = true
    // These two injected errors mean that a partition's leader is unavailable, so they go on the affected partitions.
    // Any other error goes on the topic as a whole.
    if (code === LEADER_NOT_AVAILABLE || code === LISTENER_NOT_FOUND) {
      const withoutLeader = { errorCode: code, leaderId: -1 }
      const partitions = topic.partitions.map((one) => (meant.includes(one) ? { ...one, ...withoutLeader } : one))
      return { ...topic, partitions }
    }
    const known = isById ? { name: null } : { topicId: ZERO_UUID }
    return { ...topic, ...known, errorCode: code, partitions: [] }
  })
  return found ? { ...response, topics } : undefined
}

function markOffsets(response: Offsets, { isMeant, nameOf, code }: Marking): Offsets | undefined {
  let found = false
  const mark = (topics: NonNullable<Offsets['topics']>) =>
    topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((partition) => {
        if ((partition.errorCode ?? NONE) !== NONE || !isMeant(nameOf(topic), partition.partitionIndex))
          return partition
        found = true
        return { ...partition, committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode: code }
      }),
    }))
  const marked = {
    ...response,
    ...(response.topics && { topics: mark(response.topics) }),
    ...(response.groups && {
      groups: response.groups.map((group) => ({ ...group, topics: mark(group.topics as never) })),
    }),
  }
  return found ? (marked as Offsets) : undefined
}
