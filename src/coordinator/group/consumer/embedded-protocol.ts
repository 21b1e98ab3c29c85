import { DecodeError } from '../../../../protocol/errors.ts'
import { ConsumerProtocolAssignment } from '../../../../protocol/group/consumer-protocol-assignment.ts'
import { ConsumerProtocolSubscription } from '../../../../protocol/group/consumer-protocol-subscription.ts'
import type { AnyMessage } from '../../../../protocol/schema/message.ts'
import { Reader } from '../../../../protocol/wire/reader.ts'
import { Writer } from '../../../../protocol/wire/writer.ts'
import { ownCopy } from '../../../base/own-copy.ts'
import type { PartitionList, Partitions } from '../modern/partitions.ts'
import type { TopicDirectory } from '../ports.ts'

/**
 * Reads and writes the subscriptions and assignments of classic consumers, which JoinGroup and SyncGroup carry as
 * bytes.
 */

/**
 * Decodes a message, or returns undefined for malformed bytes. Later versions only add fields, so an unknown version is
 * read as the newest known version.
 */
function decode<M extends AnyMessage>(message: M, bytes: Buffer): M['T'] | undefined {
  try {
    const reader = new Reader(bytes)
    return message.decode(reader, Math.min(reader.int16(), message.newest))
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

export const decodeSubscription = (bytes: Buffer) => decode(ConsumerProtocolSubscription, bytes)

export const decodeAssignment = (bytes: Buffer) => decode(ConsumerProtocolAssignment, bytes)

/**
 * Encodes a member's assignment, using the same version of the consumer protocol as the member used for its
 * subscription. Topics that have been deleted are left out.
 */
export function encodeAssignment(topics: TopicDirectory, assignment: Partitions, subscription: Buffer): Buffer {
  const wanted = subscription.length >= 2 ? subscription.readInt16BE() : 0
  const version = Math.max(0, Math.min(wanted, ConsumerProtocolAssignment.newest))
  const assignedPartitions = [...assignment].flatMap(([topicId, partitions]) => {
    const topic = topics.topicNameOf(topicId)
    return topic === undefined ? [] : { topic, partitions: [...partitions] }
  })
  const writer = new Writer()
  writer.int16(version)
  ConsumerProtocolAssignment.encode(writer, version, { assignedPartitions })
  return ownCopy(writer.finishContiguous())
}

/** Replaces topic names by ids, and leaves out topics that do not exist. */
export const byTopicId = (
  topics: TopicDirectory,
  named: readonly { topic: string; partitions: readonly number[] }[],
): PartitionList =>
  named.flatMap(({ topic, partitions }) => {
    const topicId = topics.topicIdOf(topic)
    return topicId === undefined ? [] : { topicId, partitions }
  })
