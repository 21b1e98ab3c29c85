import { ErrorCode } from '../../../protocol/errors.ts'
import type { Spender } from '../../base/budgets/spenders.ts'
import type { CoordinatorState, EndMarker, Leadership, Outcome } from './ports.ts'
import { Shard, type ShardOptions } from './shard.ts'

/**
 * Runs a coordinator that stores its state in an internal topic. For each partition that this node leads, the runtime
 * replays the log to build that partition's in-memory state, called a shard.
 *
 * Handling a request yields records and a response. The records are applied to the shard at once and appended to the
 * log. The response is held back until the records are committed. If the append fails, the shard is rolled back to its
 * state before those records.
 */
export class CoordinatorRuntime<State extends CoordinatorState<Record>, Record> implements Leadership {
  readonly #options: ShardOptions<State, Record>
  readonly #shards = new Map<number, Shard<State, Record>>()
  #closed = false

  constructor(options: ShardOptions<State, Record>) {
    this.#options = options
  }

  isElected(partition: number): boolean {
    return this.#shards.get(partition)?.isElected ?? false
  }

  onElection(partition: number, leaderEpoch: number): Promise<void> {
    if (this.#closed) return Promise.resolve()
    const shard = this.#shards.getOrInsertComputed(partition, () => new Shard(partition, this.#options))
    return shard.elect(leaderEpoch)
  }

  onResignation(partition: number, leaderEpoch?: number): void {
    const shard = this.#shards.get(partition)
    shard?.resign(leaderEpoch)
    if (leaderEpoch === undefined) this.#shards.delete(partition)
  }

  /**
   * Runs an operation on the state of a partition. Once the operation's records are committed, the promise resolves
   * with the operation's response. If this node is not serving the partition, or if the records cannot be written, the
   * promise resolves with the result of calling `refused`. The memory of the records is charged to `client`.
   */
  write<T>(
    partition: number,
    operation: (state: State) => Outcome<Record, T>,
    refused: (code: ErrorCode) => T,
    client?: Spender,
  ): Promise<T> {
    const shard = this.#shards.get(partition)
    if (!shard) return Promise.resolve(refused(ErrorCode.NOT_COORDINATOR))
    return new Promise<T>((resolve) => {
      shard.run(
        operation,
        (code, response) => resolve(code === ErrorCode.NONE ? (response as T) : refused(code)),
        client,
      )
    })
  }

  /** Writes the end marker of a transaction and applies it to the state. Resolves when the marker is committed. */
  endTransaction(partition: number, marker: EndMarker): Promise<ErrorCode> {
    const shard = this.#shards.get(partition)
    if (!shard) return Promise.resolve(ErrorCode.NOT_COORDINATOR)
    return new Promise((resolve) => shard.endTransaction(marker, resolve))
  }

  /**
   * Runs the read-only callback `look` on the coordinator's in-memory state for one partition of its internal topic.
   * The state has both committed and uncommitted values, and the callback chooses which to read.
   */
  read<T>(partition: number, look: (state: State) => T, refused: (code: ErrorCode) => T): T {
    const shard = this.#shards.get(partition)
    if (shard?.state) return look(shard.state)
    return refused(shard?.availability ?? ErrorCode.NOT_COORDINATOR)
  }

  /**
   * Yields each partition of the internal topic that this node leads. `availability` is NONE if the
   * partition is being served, and otherwise the error code that its requests get.
   */
  *shards(): Iterable<{ partition: number; availability: ErrorCode }> {
    for (const { partition, availability, isElected } of this.#shards.values()) {
      if (isElected) yield { partition, availability }
    }
  }

  /**
   * Yields the in-memory state of the internal topic's partitions. Only partitions that this node leads and has
   * finished loading are included.
   */
  *states(): Iterable<State> {
    for (const { state } of this.#shards.values()) if (state) yield state
  }

  /** Stops serving all partitions of the internal topic, fails pending requests and cancels all timers. */
  close(): void {
    this.#closed = true
    for (const shard of this.#shards.values()) shard.resign()
    this.#shards.clear()
  }
}
