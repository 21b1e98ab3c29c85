import { assert } from '../../base/assert.ts'
import type { Timer, Timers } from '../../base/time.ts'

/**
 * An operation that watches a set of keys, such as partitions, and waits until one of the keys changes or a timeout
 * expires. The operation completes exactly once.
 */
export interface DelayedOperation<Key> {
  /**
   * Tries to complete the operation, and returns true if it has completed. Called when one of the operation's watched
   * keys changes, with that key as `changed`.
   */
  tryComplete(changed: Key): boolean
  /** Called on timeout or shutdown: completes the operation with its current state. */
  expire(): void
}

/**
 * The most operations that may wait at the same time. Beyond this limit, a new operation expires at once. Each
 * connection has only a few waiting operations, so only a broker with very many connections can reach the limit.
 */
const MAX_PARKED_OPERATIONS = 200_000

interface Parked<Key> {
  readonly operation: DelayedOperation<Key>
  readonly keys: readonly Key[]
  timer: Timer | undefined
  done: boolean
  /** Its index in the list of all waiting operations. */
  place: number
}

/**
 * Holds delayed operations, like Kafka's DelayedOperationPurgatory. Each partition (`Key`) has a watch list of
 * operations, which are checked whenever the partition changes.
 * Unlike in Kafka, finished operations and empty watch lists are removed immediately. The
 * `*.purgatory.purge.interval.requests` settings therefore have no effect.
 */
export class Purgatory<Key> {
  readonly #timers: Timers
  readonly #maxParked: number
  // A long-lived Map or Set that keeps changing allocates each of its new tables in the old generation.
  #watchers = new Map<Key, Set<Parked<Key>>>()
  readonly #parked: Parked<Key>[] = []
  /** The number of operations that have timed out (Kafka's metric ExpiresPerSec). */
  expirations = 0

  constructor(timers: Timers, maxParked = MAX_PARKED_OPERATIONS) {
    this.#timers = timers
    this.#maxParked = maxParked
  }

  /** The number of waiting operations. */
  get size(): number {
    return this.#parked.length
  }

  /** The number of keys that are being watched by waiting operations. */
  get watchedKeys(): number {
    return this.#watchers.size
  }

  /** Returns the number of operations that watch `key`. */
  watching(key: Key): number {
    return this.#watchers.get(key)?.size ?? 0
  }

  /**
   * Parks an operation until it completes or times out. The operation is tried again whenever one of `keys` changes.
   * There must be no `await` between the caller's own attempt and this call, or a change could be missed.
   * Returns a function that ends the wait early.
   */
  park(operation: DelayedOperation<Key>, keys: readonly Key[], timeoutMs: number): () => void {
    assert(keys.length > 0, 'a parked operation needs at least one key')
    return this.#park(operation, keys, timeoutMs)
  }

  /** Like `park`, for an operation that watches for changes by itself and then ends its wait. */
  hold(expire: () => void, timeoutMs: number): () => void {
    return this.#park({ tryComplete: () => false, expire }, [], timeoutMs)
  }

  #park(operation: DelayedOperation<Key>, keys: readonly Key[], timeoutMs: number): () => void {
    if (this.#parked.length >= this.#maxParked) {
      operation.expire()
      return () => {}
    }
    const parked: Parked<Key> = { operation, keys, timer: undefined, done: false, place: this.#parked.length }
    this.#parked.push(parked)
    for (const key of keys) {
      const watchers = this.#watchers.get(key)
      if (watchers === undefined) this.#watchers.set(key, new Set<Parked<Key>>().add(parked))
      else watchers.add(parked)
    }
    parked.timer = this.#timers.after(timeoutMs, () => {
      this.expirations += 1
      this.#expire(parked)
    })
    return () => this.#expire(parked)
  }

  /** Tries to complete the delayed operations that are waiting on `key`. Returns how many have completed. */
  check(key: Key): number {
    const watchers = this.#watchers.get(key)
    if (watchers === undefined) return 0
    let completed = 0
    // The list is copied, because completing one operation may add another operation that waits on the same key.
    for (const parked of [...watchers]) {
      if (parked.done || !parked.operation.tryComplete(key)) continue
      this.#release(parked)
      completed += 1
    }
    return completed
  }

  /** Expires all operations on shutdown. */
  close(): void {
    for (const parked of [...this.#parked]) this.#expire(parked)
  }

  #expire(parked: Parked<Key>): void {
    if (parked.done) return
    this.#release(parked)
    parked.operation.expire()
  }

  #release(parked: Parked<Key>): void {
    if (parked.done) return
    parked.done = true
    parked.timer?.cancel()
    parked.timer = undefined
    const last = this.#parked.pop()!
    if (last !== parked) this.#parked[parked.place] = last
    last.place = parked.place
    for (const key of parked.keys) {
      const watchers = this.#watchers.get(key)
      if (!watchers?.has(parked)) continue
      if (watchers.size > 1) watchers.delete(parked)
      else if (this.#watchers.size > 1) this.#watchers.delete(key)
      else this.#watchers = new Map()
    }
  }
}
