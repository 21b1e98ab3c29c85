/** Longest client id, group id or reason that is kept. The protocol allows 32767 bytes. */
export const MAX_TEXT = 300

/**
 * Truncates a text that is longer than MAX_TEXT. The result is a copy, because a slice would keep the whole text in
 * memory.
 */
export const shortened = (text: string): string =>
  text.length <= MAX_TEXT ? text : Buffer.from(`${text.slice(0, MAX_TEXT - 3)}...`).toString()

/** A map with a maximum size. When it is full, it drops the entry that was set least recently. */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  #maxSize: number | (() => number)

  /** @param maxSize a function is called once, when the map has an entry */
  constructor(maxSize: number | (() => number)) {
    super()
    this.#maxSize = maxSize
  }

  get isFull(): boolean {
    if (typeof this.#maxSize === 'function' && this.size > 0) this.#maxSize = this.#maxSize()
    return this.size === this.#maxSize
  }

  override set(key: Key, value: Value): this {
    if (!this.delete(key) && this.isFull) this.delete(this.keys().next().value!)
    return super.set(key, value)
  }
}

/** Appends an item to the list. If the list is full, the oldest item is dropped. */
export function pushBounded<Item>(list: Item[], item: Item, maxLength: number): void {
  if (list.push(item) > maxLength) list.shift()
}

/** Removes and returns the oldest item of a set that has grown beyond `maxSize`. */
export function dropOldest<Item>(set: Set<Item>, maxSize: number): Item | undefined {
  if (set.size <= maxSize) return undefined
  const [oldest] = set
  set.delete(oldest!)
  return oldest
}
