import {
  type OffsetTrend,
  type ReplicaState,
  TREND_STEP_MS,
  TREND_STEPS,
  type Trends,
} from '../../../protocol/observations.ts'
import type { Clock, Timer, Timers } from '../../base/time.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Partition } from '../../replica/partition.ts'

/**
 * The maximum number of offsets (high watermarks plus committed offsets) that are sampled. Above this limit, the broker
 * takes no samples at all, because sampling would delay its clients.
 */
const MAX_OFFSETS = 2000

type Owner = Omit<OffsetTrend, 'changes' | 'replica'>
export type CurrentOffset = Owner & { readonly offset: number; readonly replica?: ReplicaState | undefined }

/** A time series stores only changes, as pairs of sample number and value. */
type Changes<Value> = [number, Value][]

export function currentOffsetOf(partition: Partition, { cluster }: MetadataImage): CurrentOffset {
  const { topic, index, highWatermark, replicas, partitionEpoch, leader, isr, log } = partition
  const down = replicas.filter((id) => cluster.brokers.get(id)?.fenced !== false)
  const replica = replicas.length > 1 ? { logEnd: log.logEndOffset, partitionEpoch, leader, isr, down } : undefined
  return { topic, partition: index, offset: highWatermark, replica }
}

export interface TrendOptions {
  /**
   * The real clock and timers. They are used so that the web console's charts do not jump when a test advances the
   * broker's clock.
   */
  readonly time: { readonly clock: Clock; readonly timers: Timers }
  /** Returns the high watermarks of the broker's replicas, and the committed offsets of the groups that it coordinates. */
  offsets(): Iterable<CurrentOffset>
  /**
   * Returns false while the broker is starting or is fenced. In these states, the broker's offsets are incomplete or
   * outdated.
   */
  isServing(): boolean
}

/**
 * Samples a broker's offsets every few seconds, so that charts of the last few minutes are ready as soon as a user
 * opens the web console.
 */
export class OffsetTrends {
  readonly #options: TrendOptions
  readonly #trends = new Map<string, Owner & { changes: Changes<number | null>; replica: Changes<ReplicaState> }>()
  #samples: Trends['samples'] = null
  #timer: Timer

  constructor(options: TrendOptions) {
    this.#options = options
    this.#timer = this.#schedule()
  }

  answer(isWanted: (owner: Owner) => boolean, withReplicas = false): Trends {
    const wanted = [...this.#trends.values()].filter(isWanted)
    return { samples: this.#samples, offsets: withReplicas ? wanted : wanted.map(({ replica: _, ...rest }) => rest) }
  }

  clear(): void {
    this.#trends.clear()
    this.#samples = null
  }

  close(): void {
    this.#timer.cancel()
  }

  #schedule(): Timer {
    const { clock, timers } = this.#options.time
    const sample = Math.floor(clock.wallMs() / TREND_STEP_MS + 0.1) + 1
    return timers.after(sample * TREND_STEP_MS - clock.wallMs(), () => {
      if (this.#options.isServing()) this.#take(sample)
      else this.clear()
      this.#timer = this.#schedule()
    })
  }

  #take(sample: number): void {
    // Discard the earlier samples if a sample was missed, as happens when the process is suspended or the system clock
    // jumps.
    if (this.#samples?.last !== sample - 1) this.clear()
    const current: CurrentOffset[] = []
    for (const offset of this.#options.offsets()) {
      if (current.push(offset) <= MAX_OFFSETS) continue
      this.clear()
      return
    }
    const first = Math.max(this.#samples?.first ?? sample, sample - TREND_STEPS + 1)
    this.#samples = { first, last: sample }
    const offsets = new Map<string, CurrentOffset>()
    for (const one of current) {
      const { groupId, topic, partition } = one
      const key = groupId === undefined ? `${topic} ${partition}` : `${topic} ${partition} ${groupId}`
      offsets.set(key, one)
      if (!this.#trends.has(key)) this.#trends.set(key, { groupId, topic, partition, changes: [], replica: [] })
    }
    this.#note(offsets, this.#samples)
  }

  /**
   * Adds a sample of the current high watermarks and committed offsets to their time series. Samples are numbered
   * consecutively, and this one is number `last`. Samples before number `first` are too old to keep.
   */
  #note(offsets: ReadonlyMap<string, CurrentOffset>, samples: { first: number; last: number }): void {
    for (const [key, { changes, replica }] of this.#trends) {
      const { offset = null, replica: state } = offsets.get(key) ?? {}
      add(changes, offset, samples)
      if (state !== undefined) add(replica, state, samples)
      if (changes.length === 1 && offset === null) this.#trends.delete(key)
    }
    if (this.#trends.size > 2 * MAX_OFFSETS) this.clear()
  }
}

function add<Value>(changes: Changes<Value>, value: Value, { first, last }: { first: number; last: number }): void {
  if (JSON.stringify(changes.at(-1)?.[1]) !== JSON.stringify(value)) changes.push([last, value])
  // Drop the changes from before the start of the chart, except the newest one, which gives the chart its starting
  // value.
  while (changes.length > 1 && changes[1]![0] <= first) changes.shift()
}
