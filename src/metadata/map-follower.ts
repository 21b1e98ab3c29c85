import { PersistentMap } from './persistent-map.ts'

/**
 * A secondary index that is notified of changes to a map. When an entry changes, `remove` is called with the old value
 * and then `add` with the new value.
 */
export interface MapIndex<V> {
  add(value: V, key: string): void
  remove(value: V, key: string): void
}

/**
 * Maintains a secondary index (a lookup table by another key) for one of the maps in the metadata image. Each update
 * processes only the map entries that have changed.
 */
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
