// Decodes the subscriptions and assignments that the members of a classic consumer group exchange.
import { DecodeError } from '../../../protocol/errors.ts'
import { ConsumerProtocolAssignment } from '../../../protocol/group/consumer-protocol-assignment.ts'
import { ConsumerProtocolSubscription } from '../../../protocol/group/consumer-protocol-subscription.ts'
import { Reader } from '../../../protocol/wire/reader.ts'

/**
 * Returns the partitions assigned to a member. The list is empty if the assignment is not encoded in the format of the
 * consumer protocol.
 */
export function partitionsOf({
  memberAssignment,
}: {
  memberAssignment: Buffer
}): { topic: string; partition: number }[] {
  if (memberAssignment.length < 2) return []
  try {
    const { assignedPartitions } = ConsumerProtocolAssignment.decode(new Reader(memberAssignment, 2), 0)
    return assignedPartitions.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
  } catch {
    return []
  }
}

/**
 * Decodes the subscribed topics from a group member's metadata. Returns an empty list if the metadata is empty, as it
 * is during a rebalance, or does not follow the consumer protocol.
 */
export function subscriptionOf(metadata: Buffer): readonly string[] {
  if (metadata.length < 2) return []
  try {
    return ConsumerProtocolSubscription.decode(new Reader(metadata, 2), 0).topics
  } catch (error) {
    if (error instanceof DecodeError) return []
    throw error
  }
}
