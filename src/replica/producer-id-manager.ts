import { assert } from '../base/assert.ts'
import type { ProducerId } from '../base/brand.ts'

/** A range of `length` producer ids, starting at `first`, that the controller has assigned to this broker. */
export interface ProducerIdBlock {
  first: number
  length: number
}

/**
 * Requests a block from the controller (AllocateProducerIds, KIP-730). A block has 1000 ids and is assigned only once.
 */
export type AllocateBlock = () => Promise<ProducerIdBlock>

/** The next block is requested when this fraction of the current block is used, so that callers rarely wait. */
const PREFETCH_AT = 0.9

/**
 * Hands out producer ids (KIP-98) from blocks that the controller allocates to this broker. Unused ids are discarded
 * when the broker stops. When the ids run out, callers wait for the next block, whereas Apache Kafka would answer
 * COORDINATOR_LOAD_IN_PROGRESS. Only one request for a block is pending at a time. If that request fails, all waiting
 * callers get the error, and the next call tries again.
 */
export class ProducerIdManager {
  readonly #allocate: AllocateBlock
  #next = 0
  #end = 0
  #prefetchAt = 0
  #nextBlock: ProducerIdBlock | undefined
  #pending: Promise<void> | undefined

  constructor(allocate: AllocateBlock) {
    this.#allocate = allocate
  }

  /** Returns a new producer id. Rejects if this broker has run out of ids and cannot get more from the controller. */
  async next(): Promise<ProducerId> {
    for (;;) {
      if (this.#next === this.#end) this.#startNextBlock()
      if (this.#next < this.#end) {
        const id = this.#next++
        // If the prefetch fails, a later call requests the block again. The error is reported only when no ids are
        // left.
        if (this.#next >= this.#prefetchAt && this.#nextBlock === undefined) this.#fetchBlock().catch(() => {})
        return id
      }
      await this.#fetchBlock()
    }
  }

  #startNextBlock(): void {
    const block = this.#nextBlock
    if (block === undefined) return
    this.#nextBlock = undefined
    this.#next = block.first
    this.#end = block.first + block.length
    this.#prefetchAt = block.first + Math.floor(block.length * PREFETCH_AT)
  }

  #fetchBlock(): Promise<void> {
    this.#pending ??= this.#allocateNext().finally(() => {
      this.#pending = undefined
    })
    return this.#pending
  }

  async #allocateNext(): Promise<void> {
    const block = await this.#allocate()
    assert(
      block.length > 0 && Number.isSafeInteger(block.first) && block.first >= this.#end,
      `producer id block ${block.first}+${block.length} overlaps ids up to ${this.#end}`,
    )
    this.#nextBlock = block
  }
}
