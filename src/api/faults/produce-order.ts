import type { ProduceRequest } from '../../../protocol/api/00-produce.ts'
import { endOfTurn, type Timers } from '../../base/time.ts'
import type { Run } from './faults.ts'

interface Held {
  readonly partitions: ReadonlySet<string>
  readonly released: Promise<void>
  /** True if a later request waits for this one. */
  isAwaited: boolean
  end(): void
  endDelay(): void
}

/**
 * A connection runs its Produce requests side by side. This keeps one from overtaking an earlier one for the same
 * partition that a fault holds back.
 */
export class ProduceOrder {
  readonly #held = new Map<object, Set<Held>>()

  get isEmpty(): boolean {
    return this.#held.size === 0
  }

  /**
   * Calls `applyFaults` at once, with a form of `run` that waits for the request's turn. A delay of the request must
   * end when `endedEarly` resolves.
   */
  keep(
    connection: object,
    request: ProduceRequest,
    run: Run,
    applyFaults: (run: Run, endedEarly: Promise<void>) => Promise<unknown>,
  ): Promise<unknown> {
    const partitions = request.topicData.flatMap(({ name, topicId, partitionData }) =>
      partitionData.map(({ index }) => `${index} ${name || topicId}`),
    )
    const all = this.#held.get(connection) ?? new Set()
    const earlier = [...all].filter((other) => partitions.some((one) => other.partitions.has(one)))
    let release: () => void
    const released = new Promise<void>((resolve) => (release = resolve))
    const end = () => {
      if (all.delete(held) && all.size === 0) this.#held.delete(connection)
      release()
    }
    let endDelay!: () => void
    const endedEarly = new Promise<void>((resolve) => (endDelay = resolve))
    // The write would open a transaction, beside which the records of the test cannot be removed.
    if (request.transactionalId) endDelay = () => {}
    const held = { partitions: new Set(partitions), released, isAwaited: false, end, endDelay }
    for (const other of earlier) other.isAwaited = true
    this.#held.set(connection, all.add(held))
    const runInTurn: Run = async (handler, part, context) => {
      if (earlier.length > 0) await Promise.all(earlier.map((other) => other.released))
      // A fault may split the request, and run its other part later.
      if (part === request) end()
      return run(handler, part, context)
    }
    return applyFaults(runInTurn, endedEarly).finally(end)
  }

  /**
   * Lets the waiting requests reach their handlers, so that they do not write in the next test. The delayed request
   * before them goes first: the guard of first batches would otherwise refuse them, and their retries come later.
   */
  async letThrough(timers: Timers): Promise<void> {
    if (this.isEmpty) return
    for (const { isAwaited, endDelay } of this.#all()) if (isAwaited) endDelay()
    await endOfTurn(timers)
    for (const { end } of this.#all()) end()
    await endOfTurn(timers)
  }

  #all(): Held[] {
    return [...this.#held.values()].flatMap((all) => [...all])
  }
}
