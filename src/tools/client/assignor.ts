import { ConsumerProtocolAssignment } from '../../../protocol/group/consumer-protocol-assignment.ts'
import { ConsumerProtocolSubscription } from '../../../protocol/group/consumer-protocol-subscription.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { partitionKey } from './topic-partitions.ts'

/** The int16 version field, with the value 0, that begins each encoded assignment. */
const VERSION = Buffer.alloc(2)
/** That of the Java client. As the leader of a cooperative group, kcat needs the list of owned partitions of v1. */
const SUBSCRIPTION_VERSION = 3

export function encodeSubscription(topics: string[]): Buffer {
  const writer = new Writer()
  ConsumerProtocolSubscription.encode(writer, SUBSCRIPTION_VERSION, { topics })
  return Buffer.concat([Buffer.from([0, SUBSCRIPTION_VERSION]), ...writer.finish()])
}

interface Subscriber {
  readonly memberId: string
  readonly metadata: Buffer
}

/**
 * Assigns each member a range of the partitions of each topic, as Apache Kafka's range assignor does. A partition
 * that another member still reads goes to nobody: that member gives it up and joins again, and the next round assigns it
 * (KIP-429).
 * @param partitions the partitions of each existing topic
 */
export function assignRanges(
  members: readonly Subscriber[],
  partitions: ReadonlyMap<string, readonly number[]>,
  isCooperative: boolean,
): { memberId: string; assignment: Buffer }[] {
  const subscriptions = members
    .map(({ memberId, metadata }) => ({ memberId, ...decodeSubscription(metadata) }))
    .sort((one, other) => (one.memberId < other.memberId ? -1 : 1))
  const taken = new Set(isCooperative ? subscriptions.flatMap(({ owned }) => [...owned]) : [])
  return subscriptions.map(({ memberId, topics, owned }) => {
    const assignedPartitions = topics.map((topic) => {
      const subscribers = subscriptions.filter((one) => one.topics.includes(topic))
      const place = subscribers.findIndex((one) => one.memberId === memberId)
      const isFree = (partition: number) => {
        const key = partitionKey({ topic, partition })
        return owned.has(key) || !taken.has(key)
      }
      return { topic, partitions: rangeOf(partitions.get(topic) ?? [], place, subscribers.length).filter(isFree) }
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

function decodeSubscription(metadata: Buffer): { topics: string[]; owned: Set<string> } {
  // Later versions only add fields at the end.
  const version = Math.min(metadata.readInt16BE(), 1)
  const { topics, ownedPartitions } = ConsumerProtocolSubscription.decode(new Reader(metadata, VERSION.length), version)
  const owned = ownedPartitions.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => partitionKey({ topic, partition })),
  )
  return { topics: [...new Set(topics)], owned: new Set(owned) }
}
