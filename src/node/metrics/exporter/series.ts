import { gauge, type Metric, type Sample } from '../../../base/metrics.ts'

const HELP = {
  kafka_broker_info: 'Id and first advertised address of this broker.',
  kafka_consumergroup_members: 'Members of the group.',
  kafka_consumergroup_current_offset: 'Committed offset, or -1.',
  kafka_consumergroup_current_offset_sum: 'Sum of the committed offsets in the topic.',
  kafka_consumergroup_lag: 'Offsets from the committed one to the high watermark, or -1 without a commit.',
  kafka_consumergroup_lag_sum: 'Sum of the lags in the topic.',
  odradek_consumergroup_least_lag: 'Stands in for that sum while a partition has records and no commit.',
  odradek_consumergroup_unsubscribed:
    '1 if the group has offsets in the topic, but its members read only other topics.',
  kafka_topic_partitions: 'Partitions of the topic.',
  kafka_topic_partition_current_offset: 'High watermark.',
  kafka_topic_partition_oldest_offset: 'First offset of the log.',
  kafka_topic_partition_leader: 'Id of the leader, or -1.',
  kafka_topic_partition_leader_is_preferred: '1 if the first replica leads.',
  kafka_topic_partition_replicas: 'Replicas.',
  kafka_topic_partition_in_sync_replica: 'In-sync replicas.',
  kafka_topic_partition_under_replicated_partition: '1 if some replicas are not in sync.',
}
type Name = keyof typeof HELP

/** A group id can have 32,767 bytes, so a series counts once more for each so many characters of its labels. */
const CHARACTERS_PER_SERIES = 256

/** Series with the same labels. An unknown value has no series. */
export interface Row {
  readonly labels: Readonly<Record<string, string>>
  readonly values: { readonly [name in Name]?: number | undefined }
}

function sizeOf(rows: readonly Row[]): { count: number; weight: number } {
  let [count, weight] = [0, 0]
  for (const { labels, values } of rows) {
    const known = Object.values(values).filter((value) => value !== undefined).length
    const characters = Object.values(labels).reduce((sum, { length }) => sum + length, 0)
    count += known
    weight += known * (1 + Math.floor(characters / CHARACTERS_PER_SERIES))
  }
  return { count, weight }
}

/** Collects series under kafka_exporter's names, up to a limit. */
export class LimitedSeries {
  readonly #samples = new Map<string, Sample[]>()
  #room: number
  #omitted = 0

  constructor(maxSeries: number) {
    this.#room = maxSeries
  }

  get room(): number {
    return this.#room
  }

  /** Adds all rows or none, since a sum over some of them would look right and be wrong. */
  add(rows: readonly Row[]): void {
    if (!this.tryToAdd(rows)) this.#omitted += sizeOf(rows).count
  }

  /** Adds the rows if they all fit, and leave `keptRoom`. Otherwise they do not count as omitted. */
  tryToAdd(rows: readonly Row[], keptRoom = 0): boolean {
    const { weight } = sizeOf(rows)
    if (weight > this.#room - keptRoom) return false
    this.#room -= weight
    for (const { labels, values } of rows)
      for (const [name, value] of Object.entries(values))
        if (value !== undefined) this.#of(name).push({ labels, value })
    return true
  }

  metrics(): Metric[] {
    return [
      ...Array.from(this.#samples, ([name, samples]) => ({
        ...gauge(name, HELP[name as Name], samples),
        isDistinct: true,
      })),
      gauge('odradek_metrics_omitted_series', 'Series above odradek.metrics.max.series.', this.#omitted),
    ]
  }

  #of(name: string): Sample[] {
    if (!this.#samples.has(name)) this.#samples.set(name, [])
    return this.#samples.get(name)!
  }
}
