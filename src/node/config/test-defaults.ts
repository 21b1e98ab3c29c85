import type { BrokerConfig, ResolvedConfig } from './config.ts'

/**
 * Defaults that speed up rebalances on a node that is started for tests. A member of a consumer, share or streams group
 * notices a rebalance only at its next heartbeat, which takes up to 5 seconds with Apache Kafka's defaults. Each array
 * element holds related keys, such as an interval and its minimum. An element applies only if the user has set none of
 * its keys, so that the values stay consistent.
 */
const TEST_DEFAULTS: readonly Partial<BrokerConfig>[] = [
  { 'group.consumer.heartbeat.interval.ms': 200, 'group.consumer.min.heartbeat.interval.ms': 200 },
  { 'group.consumer.assignment.interval.ms': 0, 'group.consumer.min.assignment.interval.ms': 0 },
  { 'group.share.heartbeat.interval.ms': 200, 'group.share.min.heartbeat.interval.ms': 200 },
  { 'group.share.assignment.interval.ms': 0, 'group.share.min.assignment.interval.ms': 0 },
  { 'group.streams.heartbeat.interval.ms': 200, 'group.streams.min.heartbeat.interval.ms': 200 },
  { 'group.streams.assignment.interval.ms': 0, 'group.streams.min.assignment.interval.ms': 0 },
  { 'group.streams.initial.rebalance.delay.ms': 0 },
]

export function withTestDefaults(config: ResolvedConfig): ResolvedConfig {
  const unset = TEST_DEFAULTS.filter((entry) => Object.keys(entry).every((name) => !config.given.has(name)))
  return { ...config, values: Object.assign({}, config.values, ...unset) }
}
