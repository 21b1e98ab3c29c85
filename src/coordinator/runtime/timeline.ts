import { assert } from '../../base/assert.ts'

/**
 * The undo data for one uncommitted batch. Maps each key that the batch changed to the key's old value, or to undefined
 * if the key is new.
 */
type Before = Map<unknown, unknown>
type Step = Map<Restorable, Before>

interface Restorable {
  restore(key: unknown, value: unknown): void
}

/**
 * An undo log for a coordinator's in-memory maps. A coordinator applies records before they are committed. For each
 * uncommitted batch, this class saves the old values of the changed keys. The saved values serve two purposes:
 * - Clients read only committed state, while writes are based on the newest state.
 * - When a batch cannot be appended, that batch and all later ones are rolled back.
 * Changes made while no batch is pending, as during loading, are final at once.
 *
 * Apache Kafka uses SnapshotRegistry and TimelineHashMap instead. An undo log is enough because few batches are pending
 * at a time, each for one round trip to the followers.
 */
export class Timeline {
  readonly #steps: Step[] = []

  /** Starts recording the changes of a new batch, so that they can be undone. */
  begin(): void {
    this.#steps.push(new Map())
  }

  /** Makes the changes of the oldest uncommitted batch final. */
  commitOldest(): void {
    assert(this.#steps.length > 0, 'the timeline has no step to commit')
    this.#steps.shift()
  }

  /** Undoes the changes of the newest `count` uncommitted batches. By default, all uncommitted batches are undone. */
  revert(count = this.#steps.length): void {
    for (const step of this.#steps.splice(this.#steps.length - count).reverse()) {
      for (const [map, before] of step) {
        for (const [key, value] of before) map.restore(key, value)
      }
    }
  }

  /**
   * Remembers the old value of `key`, so that a change can be undone. A map must call this before it changes the key.
   */
  noteBefore(map: Restorable, key: unknown, value: unknown): void {
    const step = this.#steps.at(-1)
    if (!step) return
    const before = step.get(map)
    if (!before) step.set(map, new Map([[key, value]]))
    else if (!before.has(key)) before.set(key, value)
  }

  /** Returns the value that a key had before its uncommitted changes, or undefined if it has no uncommitted changes. */
  committedBefore(map: Restorable, key: unknown): { value: unknown } | undefined {
    for (const step of this.#steps) {
      const before = step.get(map)
      if (before?.has(key)) return { value: before.get(key) }
    }
    return undefined
  }

  /** Yields the keys of `map` that uncommitted batches have changed. */
  *changedKeys(map: Restorable): Iterable<unknown> {
    for (const step of this.#steps) yield* step.get(map)?.keys() ?? []
  }
}

/** A map that can be read with or without its uncommitted changes. Values must be replaced, not changed in place. */
export class TimelineMap<K, V extends NonNullable<unknown>> implements Restorable {
  readonly #timeline: Timeline
  readonly #latest = new Map<K, V>()

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  get size(): number {
    return this.#latest.size
  }

  get(key: K): V | undefined {
    return this.#latest.get(key)
  }

  has(key: K): boolean {
    return this.#latest.has(key)
  }

  set(key: K, value: V): void {
    this.#timeline.noteBefore(this, key, this.#latest.get(key))
    this.#latest.set(key, value)
  }

  delete(key: K): void {
    const value = this.#latest.get(key)
    if (value === undefined) return
    this.#timeline.noteBefore(this, key, value)
    this.#latest.delete(key)
  }

  keys(): IterableIterator<K> {
    return this.#latest.keys()
  }

  values(): IterableIterator<V> {
    return this.#latest.values()
  }

  entries(): IterableIterator<[K, V]> {
    return this.#latest.entries()
  }

  getCommitted(key: K): V | undefined {
    const before = this.#timeline.committedBefore(this, key)
    return before ? (before.value as V | undefined) : this.#latest.get(key)
  }

  /** Whether there are changes that can still be reverted. */
  get isChanging(): boolean {
    for (const _ of this.#timeline.changedKeys(this)) return true
    return false
  }

  /** Yields the committed entries in no particular order. */
  *committedEntries(): Iterable<[K, V]> {
    const changed = new Set(this.#timeline.changedKeys(this) as Iterable<K>)
    for (const entry of this.#latest) {
      if (!changed.has(entry[0])) yield entry
    }
    for (const key of changed) {
      const value = this.getCommitted(key)
      if (value !== undefined) yield [key, value]
    }
  }

  restore(key: unknown, value: unknown): void {
    if (value === undefined) this.#latest.delete(key as K)
    else this.#latest.set(key as K, value as V)
  }
}

/** A map of maps. Each inner map is a TimelineMap, which can be read with or without its uncommitted changes. */
export class TimelineMaps<Key, K, V extends NonNullable<unknown>> {
  readonly #timeline: Timeline
  readonly #maps = new Map<Key, TimelineMap<K, V>>()

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  get(key: Key): TimelineMap<K, V> | undefined {
    return this.#maps.get(key)
  }

  /** Returns the inner map for a key, and creates that map if it does not exist. */
  create(key: Key): TimelineMap<K, V> {
    const map = this.#maps.getOrInsertComputed(key, () => new TimelineMap(this.#timeline))
    return map
  }

  keys(): IterableIterator<Key> {
    return this.#maps.keys()
  }

  values(): IterableIterator<TimelineMap<K, V>> {
    return this.#maps.values()
  }

  /**
   * Removes empty inner maps, except those that `isNeeded` asks to keep. Maps with uncommitted changes also stay,
   * because a rollback could refill them.
   */
  prune(isNeeded: (key: Key) => boolean = () => false): void {
    for (const [key, map] of this.#maps) if (map.size === 0 && !map.isChanging && !isNeeded(key)) this.#maps.delete(key)
  }
}

/** Holds a single value in two versions: the newest version, and the last committed version. */
export class TimelineValue<V extends NonNullable<unknown>> implements Restorable {
  readonly #timeline: Timeline
  #latest: V

  constructor(timeline: Timeline, initial: V) {
    this.#timeline = timeline
    this.#latest = initial
  }

  get(): V {
    return this.#latest
  }

  set(value: V): void {
    this.#timeline.noteBefore(this, undefined, this.#latest)
    this.#latest = value
  }

  getCommitted(): V {
    return (this.#timeline.committedBefore(this, undefined)?.value as V | undefined) ?? this.#latest
  }

  restore(_key: unknown, value: unknown): void {
    this.#latest = value as V
  }
}
