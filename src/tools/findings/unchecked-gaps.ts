import type { DamageEvidence } from '../../../protocol/observations.ts'
import { partitionKey } from '../client/topic-partitions.ts'
import { count, offsetRange } from './words.ts'

/** Says, in at most one paragraph, which gaps a broker could not tell from lost records. */
export function uncheckedGapLines({ nodeId, uncheckedGaps }: DamageEvidence): string[] {
  const [first] = uncheckedGaps
  if (first === undefined) return []
  const others = uncheckedGaps.length > 1 ? ', and the files of that name in the other partitions' : ''
  return [
    `Gaps in ${count(uncheckedGaps.length, 'partition')} on broker ${nodeId} could not be checked, such as ` +
      `${offsetRange(first.start, first.end)} of ${partitionKey(first)}. Compaction leaves such gaps, but so does a lost ` +
      'segment, and no file or replica has told which it was. That is usual after a move from Apache Kafka, or a copy of ' +
      `a running node. If no records are missing, remove ${first.file}${others}.`,
  ]
}
