import { gauge, type Metric, type Sample } from '../../base/metrics.ts'
import type { Partition } from '../../replica/partition.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { isUnderReplicated } from '../../replica/replica-metrics.ts'

/**
 * Returns metrics with one time series for each partition replica on this broker. The number of series can be very
 * large, so the config that enables these metrics, `odradek.metrics.partitions`, is off by default.
 */
export function partitionMetrics(brokerId: number, replicas: ReplicaManager): Metric[] {
  replicas.openAll()
  const here = [...replicas.partitions()].filter(({ state }) => state !== 'offline' && state !== 'deleted')
  const led = here.filter(({ isLeader }) => isLeader)
  const of = (partitions: readonly Partition[], value: (partition: Partition) => number): Sample[] =>
    partitions.map((partition) => ({ value: value(partition), labels: labelsOf(partition) }))
  const flag = (holds: boolean) => (holds ? 1 : 0)
  const lags = [...(replicas.fetchers?.lags() ?? [])].map(({ partition, lag }) => ({
    value: lag,
    labels: { clientId: `broker-${brokerId}-fetcher`, ...labelsOf(partition) },
  }))
  return [
    gauge(
      'kafka_log_log_size',
      'Bytes in the log of this replica.',
      of(here, ({ log }) => log.sizeBytes),
    ),
    gauge(
      'kafka_log_log_logstartoffset',
      'First offset of the log.',
      of(here, ({ log }) => log.logStartOffset),
    ),
    gauge(
      'kafka_log_log_logendoffset',
      'Next offset of the log.',
      of(here, ({ log }) => log.logEndOffset),
    ),
    gauge('kafka_server_fetcherlagmetrics_consumerlag', 'Records that the follower on this broker lacks.', lags),
    gauge(
      'kafka_cluster_partition_underreplicated',
      '1 if some replicas are not in sync.',
      of(led, (one) => flag(isUnderReplicated(one))),
    ),
    gauge(
      'kafka_cluster_partition_insyncreplicascount',
      'In-sync replicas.',
      of(led, ({ isr }) => isr.length),
    ),
    gauge(
      'kafka_cluster_partition_replicascount',
      'Replicas.',
      of(led, (one) => one.replicas.length),
    ),
    gauge(
      'kafka_cluster_partition_underminisr',
      '1 if fewer than min.insync.replicas are in sync.',
      of(led, ({ isr, effectiveMinIsr }) => flag(isr.length < effectiveMinIsr)),
    ),
    gauge(
      'kafka_cluster_partition_atminisr',
      '1 if exactly min.insync.replicas are in sync.',
      of(led, ({ isr, effectiveMinIsr }) => flag(isr.length === effectiveMinIsr)),
    ),
  ]
}

const labelsOf = ({ topic, index }: Partition) => ({ topic, partition: String(index) })
