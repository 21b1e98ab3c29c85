import { counter, gauge, type Metric } from '../base/metrics.ts'
import type { Counters } from './context.ts'
import type { RemoteReader } from './read/remote-reader.ts'
import type { TieredStatus } from './tiered-replica.ts'

const TOPICS = 'kafka_server_brokertopicmetrics'

const COUNTERS = [
  ['remotecopybytes', 'copy', 'bytes', 'Bytes of the segments that were uploaded to tiered storage.'],
  ['remotecopyrequests', 'copy', 'requests', 'Attempts to upload a segment.'],
  ['remotecopyerrors', 'copy', 'errors', 'Attempts to upload a segment that failed.'],
  ['remotefetchbytes', 'fetch', 'bytes', 'Bytes that were served from tiered storage.'],
  ['remotefetchrequests', 'fetch', 'requests', 'Reads from tiered storage or its cache.'],
  ['remotefetcherrors', 'fetch', 'errors', 'Reads from tiered storage that failed.'],
  ['remotedeleterequests', 'delete', 'requests', 'Attempts to delete a segment from tiered storage.'],
  ['remotedeleteerrors', 'delete', 'errors', 'Attempts to delete a segment that failed.'],
  ['buildremotelogauxstaterequests', 'followerStart', 'requests', 'Attempts to start a follower from tiered storage.'],
  ['buildremotelogauxstateerrors', 'followerStart', 'errors', 'Attempts to start a follower that failed.'],
] as const

const GAUGES = [
  ['remotecopylagbytes', 'lagBytes', 'Bytes that are due for an upload.'],
  ['remotecopylagsegments', 'lagSegments', 'Segments that are due for an upload.'],
  ['remotedeletelagbytes', 'deleteLagBytes', 'Bytes in tiered storage that are due for deletion.'],
  ['remotedeletelagsegments', 'deleteLagSegments', 'Segments in tiered storage that are due for deletion.'],
  ['remotelogsizebytes', 'remoteBytes', 'Bytes in tiered storage of the partitions that this broker leads.'],
  ['remotelogmetadatacount', 'remoteSegments', 'Segments in tiered storage of the partitions that this broker leads.'],
] as const

export function tieringMetrics(
  status: readonly TieredStatus[],
  counters: ReadonlyMap<string, Counters>,
  {
    reads,
    cachedBytes,
    blocked,
    isBarred,
  }: RemoteReader['load'] & { readonly blocked: number; readonly isBarred: boolean },
): Metric[] {
  const byTopic = [...Map.groupBy(status, ({ topic }) => topic)]
  return [
    ...COUNTERS.map(([name, operation, field, help]) => {
      const samples = [...counters].map(([topic, all]) => ({ labels: { topic }, value: all[operation][field] }))
      return counter(`${TOPICS}_${name}_total`, help, samples)
    }),
    ...GAUGES.map(([name, field, help]) => {
      const sumOf = (partitions: readonly TieredStatus[]) => partitions.reduce((sum, one) => sum + one[field], 0)
      const samples = byTopic.map(([topic, partitions]) => ({ labels: { topic }, value: sumOf(partitions) }))
      return gauge(`${TOPICS}_${name}`, help, samples)
    }),
    gauge(
      'odradek_remote_unstored_age_seconds',
      'Age of the oldest record that tiered storage lacks, in the partitions that this broker leads.',
      byTopic.map(([topic, partitions]) => ({
        labels: { topic },
        value: partitions.reduce((most, { unstoredMs }) => Math.max(most, unstoredMs / 1000), 0),
      })),
    ),
    gauge(
      'odradek_remote_store_barred',
      '1 while the store cannot be listed, or belongs to another copy of the cluster.',
      Number(isBarred),
    ),
    gauge(
      'odradek_remote_unconfirmed_replicas',
      'Replicas that keep segments because they cannot read the uploaded copies.',
      blocked,
    ),
    gauge('odradek_remote_reads', 'Reads from tiered storage that are running, or wait for their reader.', reads),
    gauge('odradek_remote_cache_bytes', 'Records and indexes from tiered storage in memory.', cachedBytes),
  ]
}
