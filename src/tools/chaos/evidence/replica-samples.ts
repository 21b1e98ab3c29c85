import type { PartitionSample } from '../../controls/chaos-timeline.ts'
import type { History } from './history.ts'
import type { PartitionHistory } from './partition-history.ts'

/**
 * The maximum number of partitions to sample. If the application uses more, only the partitions that it used first are
 * sampled.
 */
const MAX_PARTITIONS = 24
const MAX_SAMPLES = 600

interface Series {
  readonly replicas: readonly number[]
  samples: PartitionSample[]
  /**
   * How often the partition's state is sampled. The interval grows during a long run, to limit memory use. A change of
   * leader, ISR or running replicas is recorded regardless of the interval.
   */
  stepMs: number
}

const rolesOf = ({ leader, isr, logEnds }: PartitionSample): string =>
  `${leader} ${isr} ${logEnds.map((end) => end === null)}`

/**
 * Samples the leader, the ISR and the offsets of the application's partitions throughout a chaos run, and keeps the
 * samples in bounded memory.
 */
export class ReplicaSamples {
  readonly series = new Map<PartitionHistory, Series>()
  readonly #history: History

  constructor(history: History) {
    this.#history = history
  }

  take(): void {
    const { view, partitions, nowMs } = this.#history
    if (view.nodes().length === 0) return
    for (const partition of partitions) {
      const image = view.image.topics.byId.get(partition.topicId)?.partitions.get(partition.index)
      if (image === undefined || !partition.isUsed) continue
      if (!this.series.has(partition) && this.series.size < MAX_PARTITIONS)
        this.series.set(partition, {
          replicas: image.replicas.toSorted((one, other) => one - other),
          samples: [],
          stepMs: 0,
        })
      const series = this.series.get(partition)
      if (series === undefined) continue
      const replicaOn = (nodeId: number) =>
        view
          .nodes()
          .find(({ broker }) => broker?.nodeId === nodeId)
          ?.broker?.replicas.partition(partition.topic, partition.index)
      const leader = replicaOn(image.leader)
      add(series, {
        atMs: nowMs,
        leader: leader === undefined ? null : image.leader,
        isr: image.isr,
        logEnds: series.replicas.map((nodeId) => replicaOn(nodeId)?.log.logEndOffset ?? null),
        highWatermark: leader?.highWatermark ?? null,
      })
    }
  }
}

function add(series: Series, sample: PartitionSample): void {
  const { samples } = series
  const last = samples.at(-1)
  if (last !== undefined && rolesOf(last) === rolesOf(sample) && sample.atMs - last.atMs < series.stepMs) return
  if (samples.push(sample) < MAX_SAMPLES) return
  // Make room by dropping every other sample, except those that show a leader or ISR change. If that is not enough,
  // drop the oldest too.
  const thinned = samples.filter((one, at) => at % 2 === 0 || rolesOf(one) !== rolesOf(samples[at - 1]!))
  series.samples = thinned.slice(-0.75 * MAX_SAMPLES)
  series.stepMs = (2 * (sample.atMs - samples[0]!.atMs)) / MAX_SAMPLES
}
