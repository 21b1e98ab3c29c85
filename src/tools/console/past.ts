import { type OffsetTrend, TREND_STEP_MS, type Trends } from '../../../protocol/observations.ts'
import type { CommittedOffset } from '../client/group-offsets.ts'
import { partitionKey } from '../client/topic-partitions.ts'
import type { Past } from './answers.ts'

export interface PastScope {
  /** The topics whose high watermarks are added up to give the number of records written. */
  readonly topics: ReadonlySet<string>
  /**
   * The consumer group whose committed offsets and lag are summed over its partitions. If undefined, the sums cover all
   * groups.
   */
  readonly groupId: string | undefined
}

/**
 * Each broker samples its high watermarks and committed offsets at regular intervals. This function combines the
 * samples of all brokers into one history, which covers only the time for which every broker has samples.
 */
export function pastOf(brokers: readonly Trends[], { topics, groupId }: PastScope, nowMs: number): Past {
  if (brokers.length === 0 || brokers.some(({ samples }) => samples === null)) return []
  const first = Math.max(...brokers.map(({ samples }) => samples!.first))
  const last = Math.min(...brokers.map(({ samples }) => samples!.last))
  const trends = brokers.flatMap(({ offsets }) => offsets)
  const ofPartitions = trends.filter((trend) => trend.groupId === undefined)
  const ofGroups = trends.filter((trend) => trend.groupId !== undefined && trend.groupId === (groupId ?? trend.groupId))
  return Array.from({ length: last - first + 1 }, (_, at) => {
    const sample = first + at
    const ends = offsetsAt(ofPartitions, sample)
    let [written, committed, lag] = [0, 0, 0]
    for (const { topic, offset } of ends.values()) if (topics.has(topic)) written += offset
    for (const commit of offsetsAt(ofGroups, sample).values()) {
      committed += commit.offset
      lag += Math.max(0, (ends.get(partitionKey(commit))?.offset ?? 0) - commit.offset)
    }
    return { agoMs: Math.round(nowMs - sample * TREND_STEP_MS), written, committed, lag }
  })
}

/**
 * Returns the high watermarks and committed offsets at one point in the past. A high watermark is keyed by partition,
 * and a committed offset by partition and group id. Where brokers have recorded different values, the highest wins.
 */
function offsetsAt(trends: readonly OffsetTrend[], sample: number): Map<string, CommittedOffset> {
  const offsets = new Map<string, CommittedOffset>()
  for (const { groupId, topic, partition, changes } of trends) {
    const offset = changes.findLast(([changed]) => changed <= sample)?.[1] ?? -1
    const key = partitionKey({ topic, partition }) + (groupId === undefined ? '' : ` ${groupId}`)
    if (offset > (offsets.get(key)?.offset ?? -1)) offsets.set(key, { topic, partition, offset })
  }
  return offsets
}
