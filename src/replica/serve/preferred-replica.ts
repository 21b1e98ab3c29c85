import type { Offset } from '../../base/brand.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Partition } from '../partition.ts'

/** The value of preferred_read_replica that tells a consumer to keep reading from this broker. */
export const NO_PREFERENCE = -1

/**
 * The accepted values of `replica.selector.class`. They are the names of the selector classes that ship with Apache
 * Kafka (KIP-392).
 */
export const REPLICA_SELECTOR = {
  LEADER: 'org.apache.kafka.common.replica.LeaderSelector',
  RACK_AWARE: 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
} as const

/**
 * Returns the replica from which a consumer should read. The leader is preferred if it is in the consumer's rack. The
 * next choice is the most caught-up ISR member in that rack that has the fetch offset. If there is none, the result is
 * NO_PREFERENCE.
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
