import { javaHash } from '../../base/hash.ts'
import { NO_LEADER } from '../../metadata/image.ts'
import type { Partition } from '../partition.ts'
import { Fetcher, type Refusal } from './fetcher.ts'
import type { FetcherContext } from './fetcher-context.ts'

/**
 * Manages the fetchers that replicate partitions from their leaders to this broker. Fetchers are created on demand, up
 * to `num.replica.fetchers` for each leader.
 */
export class FetcherManager {
  /** How often replication has stopped at a damaged batch or at a gap. */
  refused = 0
  readonly #context: FetcherContext
  readonly #fetchers = new Map<string, Fetcher>()
  /** The fetcher of each partition, by partition key. */
  readonly #assigned = new Map<string, Fetcher>()
  /** The partitions whose replication has failed. They are not fetched again until their leader epoch changes. */
  readonly #failed = new Map<string, Partition>()
  /** While a test has stalled this broker: the partitions that it would fetch. */
  #stalled: Set<Partition> | undefined
  #fetchersPerLeader: number
  #closed = false

  constructor(context: Omit<FetcherContext, 'failed' | 'refused'>) {
    this.#context = {
      ...context,
      failed: (partition) => this.#failed.set(partition.key, partition),
      refused: () => this.refused++,
    }
    this.#fetchersPerLeader = context.config['num.replica.fetchers']
  }

  /** The number of partitions that are being fetched. */
  get size(): number {
    return this.#sum((fetcher) => fetcher.size)
  }

  /**
   * The largest number of records by which any partition lags behind its leader's high watermark (Kafka's metric
   * MaxLag).
   */
  get maxLag(): number {
    let max = 0
    for (const fetcher of this.#fetchers.values()) max = Math.max(max, fetcher.maxLag)
    return max
  }

  /** Yields each partition that is being replicated, with the number of records by which it lags behind its leader. */
  *lags(): Generator<{ partition: Partition; lag: number }, void, undefined> {
    for (const fetcher of this.#fetchers.values()) yield* fetcher.lags()
  }

  /** The number of partitions whose replication has failed (Kafka's metric FailedPartitionsCount). */
  get failedPartitions(): number {
    return this.#failed.size
  }

  /** The partitions whose replication now stands at a damaged batch or at a gap. */
  get refusals(): Refusal[] {
    return [...this.#fetchers.values()].flatMap((fetcher) => [...fetcher.refusals()])
  }

  /** Returns for each leader whether it has answered the last request of any fetcher. */
  contacts(): Map<number, boolean> {
    const contacts = new Map<number, boolean>()
    for (const { leaderId, isAnswered, isIdle } of this.#fetchers.values())
      if (isAnswered !== undefined && !isIdle) contacts.set(leaderId, contacts.get(leaderId) || isAnswered)
    return contacts
  }

  get fetchers(): number {
    return this.#fetchers.size
  }

  /**
   * Restarts replication for partitions that have a new leader epoch. Only the partitions that this broker still
   * follows are fetched again.
   */
  restart(partitions: Iterable<Partition>): void {
    if (this.#closed) return
    const all = [...partitions]
    for (const partition of all) this.#remove(partition)
    for (const partition of all) {
      if (!canFetch(partition)) continue
      if (this.#stalled === undefined) this.#add(partition)
      else this.#stalled.add(partition)
    }
    this.#closeIdle()
  }

  /** Called when the offsets, the ISR, the config or the state of a partition have changed. */
  changed(partition: Partition): void {
    this.#assigned.get(partition.key)?.changed(partition)
  }

  /** Ends replication of these partitions. */
  stop(partitions: Iterable<Partition>): void {
    for (const partition of partitions) this.#remove(partition)
    this.#closeIdle()
  }

  get isStalled(): boolean {
    return this.#stalled !== undefined
  }

  /** Fetches nothing until `release`, as a follower that has fallen behind. An answer that is on its way is dropped. */
  stall(): void {
    this.#stalled ??= new Set()
    this.restart([...this.#fetchers.values()].flatMap((fetcher) => fetcher.partitions))
  }

  release(): void {
    const partitions = this.#stalled ?? []
    this.#stalled = undefined
    this.restart(partitions)
  }

  /** Redistributes the partitions among the fetchers if `num.replica.fetchers` has changed. */
  resize(partitions: Iterable<Partition>): void {
    const wanted = this.#context.config['num.replica.fetchers']
    if (wanted === this.#fetchersPerLeader) return
    this.#fetchersPerLeader = wanted
    const failed = new Set(this.#failed.values())
    this.restart([...partitions].filter((partition) => partition.state === 'follower' && !failed.has(partition)))
  }

  close(): void {
    this.#closed = true
    for (const fetcher of this.#fetchers.values()) fetcher.close()
    this.#fetchers.clear()
  }

  #add(partition: Partition): void {
    const fetcher = this.#fetcherOf(partition)
    this.#assigned.set(partition.key, fetcher)
    fetcher.add(partition)
  }

  #remove(partition: Partition): void {
    this.#failed.delete(partition.key)
    this.#stalled?.delete(partition)
    this.#assigned.get(partition.key)?.remove(partition)
    this.#assigned.delete(partition.key)
  }

  #fetcherOf({ topic, index, leader }: Partition): Fetcher {
    const place = fetcherIndex(topic, index, this.#fetchersPerLeader)
    const key = `${leader}:${place}`
    const known = this.#fetchers.get(key)
    if (known !== undefined) return known
    const fetcher = new Fetcher(leader, place, this.#context)
    this.#fetchers.set(key, fetcher)
    return fetcher
  }

  #closeIdle(): void {
    for (const [key, fetcher] of this.#fetchers) {
      if (!fetcher.isIdle) continue
      fetcher.close()
      this.#fetchers.delete(key)
    }
  }

  #sum(of: (fetcher: Fetcher) => number): number {
    let sum = 0
    for (const fetcher of this.#fetchers.values()) sum += of(fetcher)
    return sum
  }
}

/**
 * Returns whether a replica may fetch from its leader. A replica with damage tries a repair first, so
 * that it is whole when it rejoins the ISR.
 */
const canFetch = ({ state, leader, awaitsRepair }: Partition): boolean =>
  state === 'follower' && leader !== NO_LEADER && !awaitsRepair

/**
 * Chooses which of the fetchers for a leader replicates this partition, and returns that fetcher's index. The hash uses
 * Java's int32 arithmetic, so that the result is the same as in Apache Kafka.
 */
export function fetcherIndex(topic: string, partition: number, fetchers: number): number {
  const hash = (Math.imul(31, javaHash(topic)) + partition) | 0
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % fetchers
}
