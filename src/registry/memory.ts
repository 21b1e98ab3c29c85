// This file estimates the heap memory of values, so that the registry can limit how much data it holds.
import { meterInProcess } from '../base/system/memory.ts'

/**
 * An upper estimate of the heap bytes that one JSON value takes, apart from its contents. It is the size of an empty
 * object plus the pointer to that object.
 */
const BYTES_PER_VALUE = 64

/** Estimates the bytes that a parsed JSON value takes on the heap. */
export function memoryOf(json: unknown): number {
  let bytes = 0
  // This uses a loop instead of recursion, since deeply nested JSON in a stored record could overflow the stack.
  const pending = [json]
  while (pending.length > 0) {
    const value = pending.pop()
    bytes += BYTES_PER_VALUE
    if (typeof value === 'string') bytes += memoryOfText(value)
    else if (Array.isArray(value)) for (const item of value) pending.push(item)
    else if (typeof value === 'object' && value !== null) {
      for (const key of Object.keys(value)) {
        bytes += memoryOfText(key)
        pending.push((value as Record<string, unknown>)[key])
      }
    }
  }
  return bytes
}

/** V8 stores a string with two bytes for each character as soon as one character is outside of Latin-1. */
const memoryOfText = (text: string): number => text.length * (/[\u0100-\uffff]/.test(text) ? 2 : 1)

/** A cache that evicts the least recently used entries when the sum of all sizes exceeds a limit. */
export class SizedCache<Key, Value> {
  readonly #entries = new Map<Key, { readonly value: Value; readonly size: number }>()
  readonly #maxSize: number
  #size = 0

  constructor(maxSize: number) {
    this.#maxSize = maxSize
    meterInProcess('caches', this)
  }

  get heldBytes(): number {
    return this.#size
  }

  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined) return undefined
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    return entry.value
  }

  /**
   * Caches `value` and returns it. The value is about to be used, so it is stored even if it exceeds the cache's size
   * limit.
   */
  set(key: Key, value: Value, size: number): Value {
    this.#delete(key)
    this.#size += size
    for (const oldest of this.#entries.keys()) {
      if (this.#size <= this.#maxSize) break
      this.#delete(oldest)
    }
    this.#entries.set(key, { value, size })
    return value
  }

  #delete(key: Key): void {
    this.#size -= this.#entries.get(key)?.size ?? 0
    this.#entries.delete(key)
  }
}
