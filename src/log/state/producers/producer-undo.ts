import type { ProducerMemory } from '../../shared/producer-memory.ts'
import type { ProducerEntry } from './producer-entry.ts'

/** A log has this many uncommitted batches only while its replication stands still. */
const MAX_CHANGES = 10_000

/** What the batch that ends before `nextOffset` has changed. */
interface Change {
  readonly nextOffset: number
  readonly producerId: number
  /** Undefined if the batch was the producer's first. */
  readonly before: ProducerEntry | undefined
}

/** Keeps the producer states from before each uncommitted batch, so that the usual truncation need not read the log. */
export class ProducerUndo {
  readonly #memory: ProducerMemory | undefined
  readonly #changes: Change[] = []
  #floor = 0

  constructor(memory: ProducerMemory | undefined) {
    this.#memory = memory
  }

  /** The lowest offset whose state can be restored. */
  get floor(): number {
    return this.#floor
  }

  add(nextOffset: number, producerId: number, entry: ProducerEntry | undefined): void {
    if (this.#changes.length >= MAX_CHANGES || this.#memory?.reserveUndo() === false) this.reset(nextOffset)
    else this.#changes.push({ nextOffset, producerId, before: entry?.copy() })
  }

  /** Forgets the changes of the batches below `offset`. */
  forgetBelow(offset: number): void {
    const changes = this.#changes
    while (changes.length > 0 && changes[0]!.nextOffset <= offset) {
      this.#floor = changes.shift()!.nextOffset
      this.#memory?.releaseUndo(1)
    }
  }

  /** Removes and returns the changes of the batches from `offset` on, the newest first. */
  takeFrom(offset: number): Change[] {
    const taken = this.#changes.splice(this.#changes.findLastIndex(({ nextOffset }) => nextOffset <= offset) + 1)
    this.#memory?.releaseUndo(taken.length)
    return taken.reverse()
  }

  reset(floor: number): void {
    this.forgetBelow(Number.POSITIVE_INFINITY)
    this.#floor = floor
  }
}
