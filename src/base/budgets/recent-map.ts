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
