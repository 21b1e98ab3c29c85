import type { DamageEvidence } from '../../../../protocol/observations.ts'
import type { ClusterCommands } from '../../../base/advice.ts'
import type { Finding } from '../finding.ts'
import { count, listed } from '../words.ts'

/** Finds the topics in which a start has stopped retention and compaction. All nodes report the same ones. */
export function stoppedCleaning({ held }: DamageEvidence, commands: ClusterCommands): Finding[] {
  if (held.length === 0) return []
  const names = held.flatMap(({ topic, partitions }) => partitions.map((partition) => `${topic}-${partition}`))
  return [
    {
      kind: 'cleaning-held',
      severity: 'warning',
      summary: `Retention and compaction are on hold in ${count(names.length, 'partition')}: ${listed(names)}.`,
      evidence: ['A start has found lost or older files, so the topic configs may be older than the records.'],
      advice: 'Check that the retention and cleanup.policy of these topics keep the records that you need.',
      command: `Then run "${commands.resumeCleaning()}".`,
    },
  ]
}
