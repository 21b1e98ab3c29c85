import type { DamageEvidence } from '../../../../protocol/observations.ts'
import type { ClusterCommands } from '../../../base/advice.ts'
import type { Finding } from '../finding.ts'
import { count, listed } from '../words.ts'

/** Finds the topics in which a start has stopped retention and compaction. All nodes report the same ones. */
export const stoppedCleaning = (node: DamageEvidence, commands: ClusterCommands): Finding[] => [
  ...heldCleaning(node, commands),
  ...overwrittenConfigs(node, commands),
]

function heldCleaning({ held }: DamageEvidence, commands: ClusterCommands): Finding[] {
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

/** `retention.bytes` does not count, since the value that was written there is also its default. */
const stoppedBy = (keys: readonly string[]): string =>
  keys.includes('retention.ms') ? 'retention and compaction' : 'compaction'

function overwrittenConfigs({ overwritten }: DamageEvidence, commands: ClusterCommands): Finding[] {
  const [first] = overwritten
  if (first === undefined) return []
  const stopped = [...Map.groupBy(overwritten, ({ keys }) => stoppedBy(keys))].map(
    ([what, topics]) => `${what} in ${count(topics.length, 'topic')}: ${listed(topics.map(({ topic }) => topic))}`,
  )
  return [
    {
      kind: 'configs-overwritten',
      severity: 'warning',
      summary: `An earlier release has turned off ${stopped.join('; and ')}.`,
      evidence: [`It overwrote ${first.keys.join(', ')} when it rebuilt the metadata.`],
      advice: 'Set the values that each topic should have.',
      command: `For the broker's defaults, which may delete old records, run "${commands.unconfigureTopic(first.topic, first.keys)}".`,
    },
  ]
}
