/** Number of occurrences of each key. Keys that do not occur are absent. */
export class Tally<Key> extends Map<Key, number> {
  count(keys: Iterable<Key>, change: 1 | -1): void {
    for (const key of keys) {
      const count = (this.get(key) ?? 0) + change
      if (count > 0) this.set(key, count)
      else this.delete(key)
    }
  }
}
