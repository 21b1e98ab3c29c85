import { STALL_MS } from '../../../../protocol/observations.ts'
import { partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import { offsetKey } from '../groups.ts'
import type { Survey } from '../survey.ts'
import { count } from '../words.ts'

/** Seeks and rebalances set offsets back now and then. */
const MIN_SETBACKS = 10

/** Finds groups whose members keep committing offsets below earlier ones. */
export const commitsOutOfOrder = ({ groupHistory, partitionHistory }: Survey): Finding[] =>
  [...groupHistory.values()].flatMap(({ groupId, setbacks }) => {
    if (setbacks === undefined || setbacks.count < MIN_SETBACKS) return []
    // A seek sets back the fetches too, and kafkajs commits at each seek.
    if ((partitionHistory.get(partitionKey(setbacks))?.rewoundMs ?? 0) >= setbacks.lastMs - STALL_MS) return []
    const { topic, partition, from, to } = setbacks
    return {
      kind: 'commits-out-of-order',
      key: [groupId],
      severity: 'warning',
      summary: `Group ${groupId} keeps committing offsets below its earlier ones, last in ${partitionKey(setbacks)}.`,
      evidence: [`Its offsets have gone back at least ${count(setbacks.count, 'time')}, last from ${from} to ${to}.`],
      advice:
        'A commit covers all earlier records, so a crash loses those that are still being handled. If handlers run in parallel, commit only up to the oldest unfinished record.',
      groupId,
      topic,
      partition,
    }
  })

/** Finds committed offsets that stay beyond the end of their partition. */
export async function offsetsBeyondEnd(survey: Survey): Promise<Finding[]> {
  // Only an old commit counts, since the ends were read before the offsets.
  const suspects = new Set(
    [...survey.groupHistory.values()].flatMap(({ groupId, stalled }) =>
      stalled
        .filter((one) => one.offset > (survey.spans.get(partitionKey(one))?.end ?? Number.POSITIVE_INFINITY))
        .map((one) => offsetKey({ groupId, ...one })),
    ),
  )
  if (suspects.size === 0) return []
  const beyond = (await survey.offsets()).filter((one) => suspects.has(offsetKey(one)))
  return Array.from(
    Map.groupBy(beyond, ({ groupId }) => groupId),
    ([groupId, all]) => {
      const { topic, partition, offset } = all[0]!
      return {
        kind: 'offset-beyond-end',
        key: [groupId],
        severity: 'warning',
        summary: `Group ${groupId} has committed offset ${offset} of ${topic}-${partition}, which is beyond its end.`,
        evidence: all
          .slice(0, 3)
          .map(
            (one) =>
              `${partitionKey(one)} ends at ${survey.spans.get(partitionKey(one))!.end}, before offset ${one.offset}.`,
          ),
        advice:
          'The log has lost records, or the offset is of another partition or cluster. At its next start the consumer may skip records.',
        command: `Stop it, and give it an offset that exists, such as the end: ${survey.client.commands.moveGroupToEnd(groupId, { topic, partition })}`,
        groupId,
        topic,
        partition,
      }
    },
  )
}
