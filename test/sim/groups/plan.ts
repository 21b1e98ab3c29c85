import type { SeededRandom } from '../../../src/testing/seeded-random.ts'

/** The topics that the consumer groups and streams groups subscribe to. Share groups read only the first topic. */
export const GROUP_TOPICS = ['orders', 'events'] as const
export const SESSION_MS = 6000
/**
 * How long a member may assume that its session is still valid. This period is shorter than the session timeout, to
 * allow for clock drift.
 */
export const LEASE_MS = 0.9 * SESSION_MS
/**
 * The rebalance timeout is longer than a whole simulation run, so that no member is removed for being slow. A member
 * that was removed for that reason would not notice, and would keep using its partitions.
 */
export const REBALANCE_TIMEOUT_MS = 3_600_000
export const DELIVERY_LIMIT = 10

/** Returns the broker configs for a simulation run that includes consumer, share and streams groups. */
export function groupFlags(random: SeededRandom, brokers: number): Record<string, string> {
  const ofKinds = ['consumer', 'share', 'streams'].flatMap((kind) => [
    [`group.${kind}.session.timeout.ms`, SESSION_MS],
    [`group.${kind}.min.session.timeout.ms`, SESSION_MS],
    [`group.${kind}.assignment.interval.ms`, random.below(2) * 1000],
  ])
  const others = Object.entries({
    'group.share.record.lock.duration.ms': 3000,
    'group.share.min.record.lock.duration.ms': 3000,
    'group.share.delivery.count.limit': DELIVERY_LIMIT,
    'group.streams.initial.rebalance.delay.ms': 500,
    'group.streams.num.standby.replicas': random.below(2),
    'share.coordinator.state.topic.num.partitions': 1,
    'share.coordinator.state.topic.replication.factor': Math.min(3, brokers),
    'share.coordinator.state.topic.min.isr': Math.min(2, brokers),
    'share.coordinator.snapshot.update.records.per.snapshot': [2, 10, 500][random.below(3)],
  })
  return Object.fromEntries([...ofKinds, ...others].map(([key, value]) => [key, String(value)]))
}
