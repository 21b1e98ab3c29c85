import type { CompactionObstacle } from '../../../../protocol/observations.ts'
import type { ClusterCommands } from '../../../base/advice.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { count, duration } from '../words.ts'

/**
 * How long to wait before reporting a compaction that is overdue for no known reason. The wait is long, because the
 * cleaner may just be busy with a large log.
 */
const UNEXPLAINED_MS = 60 * 60_000

type Causes = Record<
  CompactionObstacle | 'unknown',
  { readonly evidence: string } & Pick<Finding, 'advice' | 'command'>
>

const causes = (commands: ClusterCommands, topic: string): Causes => ({
  disabled: {
    evidence: 'Its broker has log.cleaner.enable=false.',
    advice: 'Start the broker with log.cleaner.enable=true.',
  },
  transaction: {
    evidence: 'Compaction stops at an open transaction.',
    advice: '',
    command: `Find the transaction with "${commands.listTransactions()}" or "${commands.findHanging(topic)}", and end it.`,
  },
  unknown: {
    evidence: 'The cleaner of its broker is on.',
    advice:
      "Look in the broker's log for a damaged record or a full disk. Otherwise raise " +
      'log.cleaner.io.max.bytes.per.second or log.cleaner.dedupe.buffer.size.',
  },
})

/** Finds compacted topics whose closed segments have been due for compaction for a long time. */
export function compactionBehind({ client, partitionHistory, nowMs }: Survey): Finding[] {
  const behind = [...partitionHistory.values()].flatMap(({ topic, partition, compaction }) =>
    compaction && (compaction.obstacle !== null || nowMs - compaction.dueSinceMs >= UNEXPLAINED_MS)
      ? { topic, partition, ...compaction }
      : [],
  )
  return [...Map.groupBy(behind, ({ topic }) => topic)].map(([topic, partitions]) => {
    const { partition, dueSinceMs, dirtyBytes, obstacle } = partitions[0]!
    const { evidence, advice, command } = causes(client.commands, topic)[obstacle ?? 'unknown']
    return {
      kind: 'compaction-behind',
      severity: 'warning',
      summary: `The compaction of topic ${topic} falls behind in ${count(partitions.length, 'partition')}.`,
      evidence: [
        `Partition ${partition} has been due for ${duration(nowMs - dueSinceMs)}, and has ${count(dirtyBytes, 'byte')} to compact.`,
        evidence,
      ],
      advice,
      command,
      topic,
    }
  })
}
