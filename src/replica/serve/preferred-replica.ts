import type { Offset } from '../../base/brand.ts'
import type { MetadataImage } from '../../metadata/image.ts'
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
  asked: { rackId: string; fetchOffset: Offset },
  image: MetadataImage,
): number {
  const { rackId, fetchOffset } = asked
  const { brokers } = image.cluster
  const { leaderState } = partition
  if (rackId === '' || leaderState === undefined || brokers.get(partition.leader)?.rack === rackId) return NO_PREFERENCE
  let best: { brokerId: number; logEndOffset: Offset; lastCaughtUpMs: number } | undefined
  for (const remote of leaderState.remotes()) {
    const broker = brokers.get(remote.brokerId)
    if (broker === undefined || broker.fenced || broker.rack !== rackId) continue
    if (!partition.isr.includes(remote.brokerId)) continue
    if (fetchOffset < remote.logStartOffset || fetchOffset > remote.logEndOffset) continue
    if (best === undefined || isBetter(remote, best)) best = remote
  }
  return best?.brokerId ?? NO_PREFERENCE
}

type Progress = { logEndOffset: Offset; lastCaughtUpMs: number }

const isBetter = (one: Progress, other: Progress): boolean =>
  one.logEndOffset > other.logEndOffset ||
  (one.logEndOffset === other.logEndOffset && one.lastCaughtUpMs > other.lastCaughtUpMs)
