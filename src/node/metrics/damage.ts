import { repairedIn } from '../../../protocol/observations.ts'
import { counter, gauge, type Metric } from '../../base/metrics.ts'
import { damageOf } from '../damage-evidence.ts'
import type { NodeComponents } from '../node-components.ts'

const sum = (values: readonly number[]): number => values.reduce((all, value) => all + value, 0)

/** Returns the metrics of damaged disks. Apache Kafka has none of them. */
export function damageMetrics(nodeId: number, components: NodeComponents): Metric[] {
  const evidence = damageOf(nodeId, components)
  const { logs, lost, scrub, refusals, setAside, metadata, abstention, waiting } = evidence
  const unrepaired = sum(logs.map(({ ranges }) => ranges.length))
  const found = sum(logs.map(({ found }) => found)) + lost.length
  const refused = components.broker?.replicas.fetchers?.refused ?? 0
  const bytes = sum(components.logs.environment.setAside.list().map(({ bytes }) => bytes))
  const flawed = scrub.flaws.filter(({ isRepaired }) => !isRepaired).length
  const lastSeconds = Math.floor((scrub.last?.endedMs ?? 0) / 1000)
  const leftBytes = scrub.running ? scrub.running.totalBytes - scrub.running.bytes : 0
  return [
    gauge('odradek_scrub_last_round_timestamp_seconds', 'End of the last round of the scrubber, or 0.', lastSeconds),
    gauge('odradek_scrub_remaining_bytes', 'Bytes that the running round has yet to read.', leftBytes),
    gauge('odradek_scrub_damaged_files', 'Files that the scrubber could not check or write anew.', flawed),
    gauge('odradek_log_damage_repaired', 'Ranges and files repaired since the start.', repairedIn(evidence)),
    gauge('odradek_log_damaged_ranges', 'Ranges of offsets that are damaged, and not repaired yet.', unrepaired),
    gauge('odradek_log_damage_found', 'Damaged ranges found in the present logs since the start.', found),
    gauge(
      'odradek_replication_stuck_partitions',
      'Followers that are stuck at a damaged batch or a gap.',
      refusals.length,
    ),
    counter('odradek_replication_refusals_total', 'Damaged batches and gaps that followers have refused.', refused),
    gauge('odradek_set_aside_ranges', 'Ranges of set-aside records that may have been committed.', setAside.length),
    gauge('odradek_set_aside_bytes', 'Bytes that are set aside, also as a precaution.', bytes),
    gauge('odradek_metadata_damage_found', 'Damage found in the metadata log since the start.', metadata.length),
    gauge('odradek_quorum_abstaining', '1 while this voter may have lost metadata.', abstention === undefined ? 0 : 1),
    gauge('odradek_controller_waiting_partitions', 'Leaderless partitions that wait for replicas.', waiting.length),
  ]
}
