import type { ChaosTimeline, PartitionTimeline } from '../controls/chaos-timeline.ts'
import type { History } from './evidence/history.ts'
import type { PartitionHistory } from './evidence/partition-history.ts'
import type { ReplicaSamples } from './evidence/replica-samples.ts'
import { allowedLine, causeLine, failureText } from './report.ts'
import type { Judgement, Verdict } from './verdicts/verdict.ts'

/** The timeline of a chaos run shows at most this many ranges of lost records for each partition. */
const MAX_LOST_RANGES = 100

/**
 * Returns the timeline of a chaos run, which the web console draws.
 *
 * @param judgement the run's final result, or undefined while the run is still going on
 * @param losses the problems found so far. Only those of the kind `lost` are used.
 */
export function timelineOf(
  history: History,
  { series }: ReplicaSamples,
  judgement: Judgement | undefined,
  losses: readonly Verdict[],
): ChaosTimeline {
  const shown = (atMs: number) => history.shownMs(atMs)
  const partitions = [...series].map(([partition, { replicas, samples }]) => ({
    topic: partition.topic,
    partition: partition.index,
    replicas,
    samples: samples.filter(({ atMs }) => atMs >= history.originMs).map((one) => ({ ...one, atMs: shown(one.atMs) })),
    lost: lostIn(partition, losses),
  }))
  return {
    durationMs: shown(history.nowMs),
    failures: history.failures.all.map(({ text, atMs, endMs, metTraffic }) => {
      return {
        text: failureText({ text, metTraffic: metTraffic || endMs === undefined }),
        atMs: shown(atMs),
        endMs: endMs === undefined ? null : shown(endMs),
      }
    }),
    verdicts:
      judgement?.verdicts.map(({ kind, text, remedy, atMs, cause }) => ({
        kind,
        text,
        remedy,
        atMs,
        cause: cause && causeLine(kind, cause.text),
      })) ?? null,
    provedNothing: judgement?.provedNothing ?? false,
    checks: judgement ? [...judgement.checks.map(({ text }) => text), ...judgement.allowed.map(allowedLine)] : [],
    notes: judgement?.notes ?? [],
    partitions: partitions.sort(
      (one, other) => one.topic.localeCompare(other.topic) || one.partition - other.partition,
    ),
    omittedPartitions: history.partitions.filter((one) => one.isUsed && !series.has(one)).length,
  }
}

function lostIn({ topic, index }: PartitionHistory, verdicts: readonly Verdict[]): PartitionTimeline['lost'] {
  const ranges: { atMs: number; first: number; last: number; clientId: string | null }[] = []
  for (const { records, clientId } of verdicts.filter(({ kind }) => kind === 'lost')) {
    const first = ranges.length
    for (const { offset, atMs, ...place } of records) {
      if (offset === null || place.topic !== topic || place.partition !== index) continue
      const last = ranges.length > first ? ranges.at(-1) : undefined
      if (last?.last === offset - 1) last.last = offset
      else ranges.push({ atMs: atMs!, first: offset, last: offset, clientId })
    }
  }
  return ranges.slice(0, MAX_LOST_RANGES)
}
