import { counter, gauge, type Metric } from '../../base/metrics.ts'
import type { NodeComponents } from '../node-components.ts'
import { controllerMetrics } from './controller.ts'
import { damageMetrics } from './damage.ts'
import { groupMetrics } from './groups.ts'
import { healthMetrics } from './health.ts'
import { memoryMetrics } from './memory.ts'
import { networkMetrics } from './network.ts'
import { partitionMetrics } from './partitions.ts'
import { quorumMetrics } from './quorum.ts'
import { clientQuotaMetrics, connectionRateMetrics } from './quotas.ts'
import { replicationMetrics } from './replication.ts'
import { connectionMetrics, diskMetrics, loginMetrics } from './saturation.ts'
import { shareMetrics } from './shares.ts'
import { trafficMetrics } from './traffic.ts'

export interface NodeMetricsOptions {
  readonly nodeId: number
  /** Whether to report separate metrics for each partition replica on this broker. */
  readonly partitions: boolean
  nowMs(): number
}

/** Reads the metrics of a node. Which metrics exist depends on whether the node is a broker, a controller or both. */
export function nodeMetrics(components: NodeComponents, options: NodeMetricsOptions): Metric[] {
  const { quorum, loader, controller, broker, logs, measurements } = components
  const nowMs = options.nowMs()
  const { image } = loader
  const metrics = [
    ...quorumMetrics(quorum, measurements, nowMs),
    ...diskMetrics(logs, nowMs),
    ...memoryMetrics(logs.environment.memory),
    ...damageMetrics(options.nodeId, components),
    ...healthMetrics(options.nodeId, components),
    ...networkMetrics(components),
    ...loginMetrics(measurements.failedLogins),
    ...clientQuotaMetrics(components.quotas, nowMs),
  ]
  if (controller) {
    metrics.push(
      ...controllerMetrics({
        isActive: controller.role.isActive,
        claims: controller.role.claims,
        counters: measurements.controller,
        image,
        committedOffset: quorum.highWatermark - 1,
      }),
    )
  }
  if (!broker) return metrics
  const { replicas, groups, server } = broker
  const live = [...image.cluster.brokers.values()].filter(({ fenced }) => !fenced).length
  return [
    ...metrics,
    gauge('kafka_brokers', 'Brokers that are not fenced.', live),
    gauge('kafka_server_kafkaserver_brokerstate', 'State of the broker; 3 is running.', broker.lifecycle.state),
    ...replicationMetrics(replicas),
    ...trafficMetrics(replicas.clientTraffic),
    counter(
      'odradek_codec_thread_batches_total',
      'Produced batches that codec threads have checked.',
      replicas.codecThreads.accepted,
    ),
    ...groupMetrics(groups),
    ...shareMetrics(broker.shares.partitions),
    ...(broker.tiering?.metrics() ?? []),
    ...measurements.requests.metrics(),
    ...connectionMetrics(server),
    ...connectionRateMetrics(components.connectionRates, server, nowMs),
    ...components.telemetry.metrics(),
    ...(options.partitions ? partitionMetrics(options.nodeId, replicas) : []),
  ]
}
