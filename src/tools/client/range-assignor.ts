import { ConsumerProtocolAssignment } from '../../../protocol/group/consumer-protocol-assignment.ts'
import { ConsumerProtocolSubscription } from '../../../protocol/group/consumer-protocol-subscription.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'

/** The int16 version field, with the value 0, that begins each encoded subscription and assignment. */
const VERSION = Buffer.alloc(2)

export function encodeSubscription(topics: string[]): Buffer {
  const writer = new Writer()
  ConsumerProtocolSubscription.encode(writer, 0, { topics })
  return Buffer.concat([VERSION, ...writer.finish()])
}

interface Subscriber {
  readonly memberId: string
  readonly metadata: Buffer
}

/**
 * Assigns each member a range of the partitions of each topic, as Apache Kafka's range assignor does.
 * @param partitions the partitions of each existing topic
 */
export function assignRanges(
  members: readonly Subscriber[],
  partitions: ReadonlyMap<string, readonly number[]>,
): { memberId: string; assignment: Buffer }[] {
  const subscriptions = members
    .map(({ memberId, metadata }) => ({ memberId, topics: subscribedTopics(metadata) }))
    .sort((one, other) => (one.memberId < other.memberId ? -1 : 1))
  return subscriptions.map(({ memberId, topics }) => {
    const assignedPartitions = topics.map((topic) => {
      const subscribers = subscriptions.filter((one) => one.topics.includes(topic))
      const place = subscribers.findIndex((one) => one.memberId === memberId)
      return { topic, partitions: rangeOf(partitions.get(topic) ?? [], place, subscribers.length) }
    })
    const writer = new Writer()
    ConsumerProtocolAssignment.encode(writer, 0, { assignedPartitions })
    return { memberId, assignment: Buffer.concat([VERSION, ...writer.finish()]) }
  })
}

/**
 * Returns the consecutive partitions that are assigned to the member with the index `place`. If the partitions do not
 * divide evenly, the first members get one extra partition each.
 */
function rangeOf(partitions: readonly number[], place: number, members: number): number[] {
  const share = Math.floor(partitions.length / members)
  const extra = partitions.length % members
  const start = share * place + Math.min(place, extra)
  return partitions.slice(start, start + share + (place < extra ? 1 : 0))
}

const subscribedTopics = (metadata: Buffer): string[] => [
  ...new Set(ConsumerProtocolSubscription.decode(new Reader(metadata, VERSION.length), 0).topics),
]
