import type { ProduceRequest } from '../../../protocol/api/00-produce.ts'
import type { Run } from './faults.ts'

interface Held {
  readonly partitions: ReadonlySet<string>
  readonly released: Promise<void>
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

  /** Calls `applyFaults` at once, with a form of `run` that waits for the request's turn. */
  keep(
    connection: object,
    request: ProduceRequest,
    run: Run,
    applyFaults: (run: Run) => Promise<unknown>,
  ): Promise<unknown> {
    const partitions = request.topicData.flatMap(({ name, topicId, partitionData }) =>
      partitionData.map(({ index }) => `${index} ${name || topicId}`),
    )
    const all = this.#held.get(connection) ?? new Set()
    const earlier = [...all].filter((other) => partitions.some((one) => other.partitions.has(one)))
    let release: () => void
    const held = { partitions: new Set(partitions), released: new Promise<void>((resolve) => (release = resolve)) }
    this.#held.set(connection, all.add(held))
    const end = () => {
      if (all.delete(held) && all.size === 0) this.#held.delete(connection)
      release()
    }
    const runInTurn: Run = async (handler, part, context) => {
      if (earlier.length > 0) await Promise.all(earlier.map(({ released }) => released))
      // A fault may split the request, and run its other part later.
      if (part === request) end()
      return run(handler, part, context)
    }
    return applyFaults(runInTurn).finally(end)
  }
}
