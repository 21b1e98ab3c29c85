import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Connection, check } from './client.ts'
import { ClientError } from './client-error.ts'
import type { CommittedOffset } from './group-info.ts'
import { nestedInTopics, partitionText } from './topic-partitions.ts'

/** The start offset of a share group (KIP-932). Records after it may be done already. */
export interface ShareOffset extends CommittedOffset {
  /** Records that are not done; null if the broker does not know. */
  readonly lag: number | null
}

/** Returns the start offsets of a share group, without the partitions in which it has not started. */
export async function shareOffsets(coordinator: Connection, groupId: string): Promise<ShareOffset[]> {
  const { groups } = await coordinator.send(API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS, {
    groups: [{ groupId, topics: null }],
  })
  const { errorCode, errorMessage, topics } = groups[0]!
  check(errorCode, `Group ${groupId}`, errorMessage)
  return topics.flatMap(({ topicName: topic, partitions }) =>
    partitions
      .filter(({ errorCode, startOffset }) => errorCode === ErrorCode.NONE && startOffset >= 0)
      .map(({ partitionIndex: partition, startOffset: offset, lag }) => ({
        topic,
        partition,
        offset,
        lag: lag < 0 ? null : lag,
      })),
  )
}

/** Sets the start offsets of a share group without members. Throws ClientError. */
export async function alterShareOffsets(
  coordinator: Connection,
  groupId: string,
  changes: readonly CommittedOffset[],
): Promise<void> {
  const nested = nestedInTopics(changes, ({ partition, offset }) => ({
    partitionIndex: partition,
    startOffset: offset,
  }))
  const topics = nested.map(({ name, partitions }) => ({ topicName: name, partitions }))
  const response = await coordinator.send(API_KEY.ALTER_SHARE_GROUP_OFFSETS, { groupId, topics })
  if (response.errorCode === ErrorCode.NON_EMPTY_GROUP)
    throw new ClientError(`Group ${groupId} has members again: stop its consumers, then reset its offsets.`)
  check(response.errorCode, `Group ${groupId}`, response.errorMessage)
  for (const { topicName: topic, partitions } of response.responses) {
    for (const { partitionIndex: partition, errorCode } of partitions)
      check(errorCode, partitionText({ topic, partition }))
  }
}
