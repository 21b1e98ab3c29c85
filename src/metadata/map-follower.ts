import { PersistentMap } from './persistent-map.ts'

/**
 * A secondary index that is notified of changes to a map. When an entry changes, `remove` is called with the old value
 * and then `add` with the new value.
 */
export interface MapIndex<V> {
  add(value: V, key: string): void
  remove(value: V, key: string): void
}

/** Keeps an index up to date with a map of the metadata image, at a cost that depends only on the changed entries. */
export class MapFollower<V, Index extends MapIndex<V>> {
  readonly #index: Index
  #indexed = PersistentMap.empty<V>()

  constructor(emptyIndex: Index) {
    this.#index = emptyIndex
  }

  /**
   * Updates the index to match `map`, and returns the index. Every call modifies the same index in place, so the result
   * matches `map` only until the next call.
   */
  indexOf(map: ReadonlyMap<string, V>): Index {
    if (map === this.#indexed) return this.#index
    const next = map as PersistentMap<V>
    next.compareWith(this.#indexed, (key, before, after) => {
      if (before !== undefined) this.#index.remove(before, key)
      if (after !== undefined) this.#index.add(after, key)
    })
    this.#indexed = next
    return this.#index
  }
}
