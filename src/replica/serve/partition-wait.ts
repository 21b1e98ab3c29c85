import { ErrorCode } from '../../../protocol/errors.ts'
import type { Partition } from '../partition.ts'
import type { DelayedOperation, Purgatory } from './purgatory.ts'

/** A partition that a request is still waiting for, and its provisional result. */
export interface PendingEntry {
  readonly partition: Partition
  readonly result: { errorCode: ErrorCode }
}

/** A request that waits until `isDone` is true for each of its partitions, or until it times out. */
export class PartitionWait<Entry extends PendingEntry> implements DelayedOperation<Partition> {
  #entries: readonly Entry[]
  readonly #isDone: (entry: Entry) => boolean
  readonly #resolve: () => void

  /**
   * Creates an object that waits for the given partitions of a request to finish. `isDone` returns whether a partition
   * is finished, and also fills in that partition's result. `resolve` is called once, when all partitions are finished
   * or the wait has timed out.
   */
  constructor(entries: readonly Entry[], isDone: (entry: Entry) => boolean, resolve: () => void) {
    this.#entries = entries
    this.#isDone = isDone
    this.#resolve = resolve
  }

  /**
   * Completes the request at once if all its partitions have a final result. Otherwise the request waits in the
   * purgatory.
   */
  start(purgatory: Purgatory<Partition>, timeoutMs: number): void {
    this.#entries = this.#entries.filter((entry) => !this.#isDone(entry))
    if (this.#entries.length === 0) this.#resolve()
    else
      purgatory.park(
        this,
        this.#entries.map(({ partition }) => partition),
        timeoutMs,
      )
  }

  get isWaiting(): boolean {
    return this.#entries.length > 0
  }

  tryComplete(changed: Partition): boolean {
    this.#entries = this.#entries.filter((entry) => entry.partition !== changed || !this.#isDone(entry))
    if (this.#entries.length > 0) return false
    this.#resolve()
    return true
  }

  expire(): void {
    for (const { result } of this.#entries) result.errorCode = ErrorCode.REQUEST_TIMED_OUT
    this.#resolve()
  }
}
