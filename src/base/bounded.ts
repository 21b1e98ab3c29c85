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

/** A map that keeps at least the `size` most recently used entries, and at most twice as many. */
export class RecentMap<Key, Value extends NonNullable<unknown>> {
  readonly #size: number
  #newer = new Map<Key, Value>()
  #older = new Map<Key, Value>()

  constructor(size: number) {
    this.#size = size
  }

  get(key: Key): Value | undefined {
    const older = this.#older.get(key)
    if (older !== undefined) this.set(key, older)
    return this.#newer.get(key)
  }

  set(key: Key, value: Value): void {
    this.delete(key)
    if (this.#newer.size >= this.#size) [this.#older, this.#newer] = [this.#newer, new Map()]
    this.#newer.set(key, value)
  }

  delete(key: Key): void {
    this.#older.delete(key)
    this.#newer.delete(key)
  }

  values(): Value[] {
    return [...this.#older.values(), ...this.#newer.values()]
  }
}

/** A cache that evicts the least recently used entries when the sum of all sizes exceeds a limit. */
export class SizedCache<Key, Value> {
  readonly #entries = new Map<Key, { readonly value: Value; readonly size: number }>()
  readonly #maxSize: number
  #size = 0
  /** This entry is last already. Moving it again would only make garbage. */
  #newest: object | undefined

  constructor(maxSize: number) {
    this.#maxSize = maxSize
  }

  get heldBytes(): number {
    return this.#size
  }

  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined || entry === this.#newest) return entry?.value
    this.#entries.delete(key)
    this.#entries.set(key, entry)
    this.#newest = entry
    return entry.value
  }

  /**
   * Caches `value` and returns it. The value is about to be used, so it is stored even if it exceeds the cache's size
   * limit.
   */
  set(key: Key, value: Value, size: number): Value {
    this.#delete(key)
    this.#size += size
    while (this.#size > this.#maxSize && this.#entries.size > 0) this.#delete(this.#entries.keys().next().value!)
    this.#entries.set(key, { value, size })
    this.#newest = undefined
    return value
  }

  #delete(key: Key): void {
    this.#size -= this.#entries.get(key)?.size ?? 0
    this.#entries.delete(key)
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
