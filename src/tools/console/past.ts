import { type OffsetTrend, TREND_STEP_MS, type Trends } from '../../../protocol/observations.ts'
import type { CommittedOffset } from '../client/group-offsets.ts'
import { NO_LEADER, partitionKey } from '../client/topic-partitions.ts'
import type { Past, PastReplicas } from './answers.ts'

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
    const offset = valueAt(changes, sample) ?? -1
    const key = partitionKey({ topic, partition }) + (groupId === undefined ? '' : ` ${groupId}`)
    if (offset > (offsets.get(key)?.offset ?? -1)) offsets.set(key, { topic, partition, offset })
  }
  return offsets
}

const valueAt = <Value>(changes: readonly (readonly [number, Value])[], sample: number): Value | undefined =>
  changes.findLast(([changed]) => changed <= sample)?.[1]

/**
 * Combines what the brokers have sampled of their replicas of one partition. Leader and ISR are those that the broker
 * with the newest metadata saw.
 */
export function pastReplicasOf(brokers: ReadonlyMap<number, Trends>, partition: number, nowMs: number): PastReplicas {
  const seen = [...brokers].flatMap(([nodeId, { samples, offsets }]) => {
    const trend = offsets.find((one) => one.groupId === undefined && one.partition === partition)
    if (samples === null || trend?.replica === undefined) return []
    return Array.from({ length: samples.last - samples.first + 1 }, (_, at) => samples.first + at).flatMap((sample) => {
      const [state, highWatermark] = [valueAt(trend.replica!, sample), valueAt(trend.changes, sample)]
      return state === undefined || highWatermark == null ? [] : { ...state, nodeId, sample, highWatermark }
    })
  })
  seen.sort((one, other) => one.sample - other.sample || other.partitionEpoch - one.partitionEpoch)
  return Array.from(
    Map.groupBy(seen, ({ sample }) => sample),
    ([sample, replicas]) => {
      const { leader, isr, down } = replicas[0]!
      // A follower's high watermark lags a little. It stands in for that of a leader that has died since.
      const known = replicas.filter(({ nodeId }) => isr.includes(nodeId)).map(({ highWatermark }) => highWatermark)
      return {
        agoMs: Math.round(nowMs - sample * TREND_STEP_MS),
        leader: leader === NO_LEADER ? null : leader,
        isr,
        down,
        logEnds: replicas.map(({ nodeId, logEnd }) => ({ nodeId, offset: logEnd })),
        highWatermark: leader === NO_LEADER || known.length === 0 ? null : Math.max(...known),
      }
    },
  )
}
