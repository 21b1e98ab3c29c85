/**
 * Returns one entry for each key. If several entries have the same key, the last entry is kept, at the position where
 * the key first appeared. Apache Kafka behaves the same way, because it stores such entries in a map.
 */
export function distinct<T>(entries: readonly T[], keyOf: (entry: T) => string | number): readonly T[] {
  if (entries.length < 2) return entries
  const byKey = new Map<string | number, T>()
  for (const entry of entries) byKey.set(keyOf(entry), entry)
  return byKey.size === entries.length ? entries : [...byKey.values()]
}
