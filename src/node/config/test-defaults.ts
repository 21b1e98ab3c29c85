import type { BrokerConfig, ResolvedConfig } from './config.ts'

/**
 * Defaults of a node that a test controls. A member of a consumer group (KIP-848) learns of a rebalance with its next
 * heartbeat, for which Apache Kafka makes it wait 5 seconds.
 */
const TEST_DEFAULTS: Partial<BrokerConfig> = {
  'group.consumer.heartbeat.interval.ms': 200,
  'group.consumer.assignment.interval.ms': 0,
}

export function withTestDefaults(config: ResolvedConfig): ResolvedConfig {
  const unset = Object.entries(TEST_DEFAULTS).filter(([name]) => !config.given.has(name))
  return { ...config, values: { ...config.values, ...Object.fromEntries(unset) } }
}
