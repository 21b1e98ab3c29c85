import type { Offset } from '../../base/brand.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { RemoteReplica } from '../isr/remote-replica.ts'
import type { Partition } from '../partition.ts'

/** The value of preferred_read_replica that tells a consumer to keep reading from this broker. */
export const NO_PREFERENCE = -1

/**
 * The accepted values of `replica.selector.class` (KIP-392). `RACK_AWARE` names the selector class that ships with
 * Apache Kafka. `LEADER` leaves consumers reading from the leader, as if the config were not set.
 */
export const REPLICA_SELECTOR = {
  LEADER: 'org.apache.kafka.common.replica.LeaderSelector',
  RACK_AWARE: 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
} as const

/**
 * Picks the follower that a consumer should read from. Candidates must be in the consumer's rack, be in the ISR, and
 * have the fetch offset. The most caught-up candidate wins. Returns NO_PREFERENCE if there is no candidate, or if the
 * leader itself is in the consumer's rack.
 */
export function preferredReadReplica(
  partition: Partition,
  rackId: string,
  fetchOffset: Offset,
  image: MetadataImage,
): number {
  if (rackId === '') return NO_PREFERENCE
  let best: RemoteReplica | undefined
  for (const remote of followersInRack(partition, rackId, image)) {
    if (fetchOffset < remote.logStartOffset || fetchOffset > remote.logEndOffset) continue
    if (best === undefined || isBetter(remote, best)) best = remote
  }
  return best?.brokerId ?? NO_PREFERENCE
}

/** Returns the live followers of the ISR that are in the rack, or none if the leader is there too. */
export function followersInRack(
  { leaderState, leader, isr }: Partition,
  rackId: string,
  image: MetadataImage,
): RemoteReplica[] {
  const { brokers } = image.cluster
  if (leaderState === undefined || brokers.get(leader)?.rack === rackId) return []
  return [...leaderState.remotes()].filter(({ brokerId }) => {
    const broker = brokers.get(brokerId)
    return broker?.rack === rackId && !broker.fenced && isr.includes(brokerId)
  })
}

const isBetter = (one: RemoteReplica, other: RemoteReplica): boolean =>
  one.logEndOffset > other.logEndOffset ||
  (one.logEndOffset === other.logEndOffset && one.lastCaughtUpMs > other.lastCaughtUpMs)
