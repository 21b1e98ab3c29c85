import { counter, gauge, type Metric, QUANTILES } from '../../base/metrics.ts'
import type { LogManager } from '../../log/dirs/log-manager.ts'
import type { NetServer } from '../../net/server.ts'

export function loginMetrics(failedLogins: ReadonlyMap<string, number>): Metric[] {
  const failures = Array.from(failedLogins, ([listener, value]) => ({
    value,
    labels: { listener, networkProcessor: '0' },
  }))
  const name = 'kafka_server_socket_server_metrics_failed_authentication_total'
  return [counter(name, 'Failed SASL logins and TLS handshakes.', failures)]
}

/** Returns the number of connections by listener and by client software (KIP-511). */
export function connectionMetrics({ connections, listeners }: NetServer): Metric[] {
  const byListener = new Map(listeners.map(({ name }) => [name, 0]))
  const bySoftware = new Map<string, { value: number; labels: Record<string, string> }>()
  for (const { listener, softwareName, softwareVersion } of connections) {
    byListener.set(listener, (byListener.get(listener) ?? 0) + 1)
    const labels = {
      clientSoftwareName: softwareName ?? 'unknown',
      clientSoftwareVersion: softwareVersion ?? 'unknown',
    }
    const key = JSON.stringify(labels)
    bySoftware.set(key, { labels, value: (bySoftware.get(key)?.value ?? 0) + 1 })
  }
  const counts = [...byListener].map(([listener, value]) => ({ value, labels: { listener, networkProcessor: '0' } }))
  return [
    gauge('kafka_server_socket_server_metrics_connection_count', 'Open connections.', counts),
    gauge('kafka_server_socket_server_metrics_connections_software', 'Open connections by client software.', [
      ...bySoftware.values(),
    ]),
  ]
}

export function diskMetrics({ dirs, environment, cleaner }: LogManager, nowMs: number): Metric[] {
  const { flushes } = environment
  const quantiles = QUANTILES.map((quantile) => ({
    value: flushes.quantile(Number(quantile), nowMs),
    labels: { quantile },
  }))
  const { uncleanable, maxDirtyRatio, dirtyBytes } = cleaner.metrics
  const uncleanableIn = (unit: 'partitions' | 'bytes') =>
    dirs.map(({ path }) => ({ value: uncleanable.get(path)?.[unit] ?? 0, labels: { logDirectory: path } }))
  const offline = dirs.map(({ path, isOnline }) => ({ value: isOnline ? 0 : 1, labels: { logDirectory: path } }))
  return [
    gauge(
      'kafka_log_logmanager_offlinelogdirectorycount',
      'Log directories that have failed.',
      dirs.filter(({ isOnline }) => !isOnline).length,
    ),
    gauge('kafka_log_logmanager_logdirectoryoffline', '1 if the log directory has failed.', offline),
    gauge('kafka_log_logflushstats_logflushrateandtimems', 'Ms for a flush of a log.', quantiles),
    counter('kafka_log_logflushstats_logflushrateandtimems_count', 'Flushes of logs.', flushes.count),
    gauge(
      'kafka_log_logcleanermanager_uncleanable_partitions_count',
      'Logs that cannot be compacted, because a record is damaged.',
      uncleanableIn('partitions'),
    ),
    gauge('kafka_log_logcleanermanager_uncleanable_bytes', 'Dirty bytes of such logs.', uncleanableIn('bytes')),
    gauge(
      'kafka_log_logcleanermanager_max_dirty_percent',
      'Largest share of a log that waits for compaction.',
      Math.floor(100 * maxDirtyRatio),
    ),
    gauge('odradek_log_cleaner_dirty_bytes', 'Bytes of closed segments that wait for compaction.', dirtyBytes),
  ]
}
