import { meterInProcess, processMemory } from '../../../base/system/memory.ts'

/** An index that can be dropped from memory, and read from its file again when needed. */
export interface Releasable {
  release(): void
}

/**
 * Indexes below this size are never freed, since the small memory saving would not justify the cost of reloading them.
 */
const SMALL_BYTES = 4096

/**
 * Limits the memory used for cached index files. When the limit is exceeded, indexes are evicted in the order in which
 * they were loaded.
 */
export class IndexMemory {
  readonly #maxBytes: () => number
  readonly #loaded = new Map<Releasable, number>()
  #bytes = 0

  constructor(maxBytes: () => number) {
    this.#maxBytes = maxBytes
  }

  get heldBytes(): number {
    return this.#bytes
  }

  add(index: Releasable, bytes: number): void {
    this.remove(index)
    if (bytes < SMALL_BYTES) return
    for (const oldest of this.#loaded.keys()) {
      if (this.#bytes + bytes <= this.#maxBytes()) break
      this.remove(oldest)
      oldest.release()
    }
    this.#loaded.set(index, bytes)
    this.#bytes += bytes
  }

  remove(index: Releasable): void {
    this.#bytes -= this.#loaded.get(index) ?? 0
    this.#loaded.delete(index)
  }
}

/**
 * The memory limit for the indexes of all closed segments. An offset index entry and a time index entry take 20 bytes
 * together. So with batches of 16 KiB, 128 MiB are enough to index about 100 GiB of records.
 */
export const indexMemory = new IndexMemory(() => processMemory().limitOf('indexes'))
meterInProcess('indexes', indexMemory)
