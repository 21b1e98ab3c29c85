/**
 * Returns records in the order in which a test reads them: partitions are merged by timestamp, and each keeps its order.
 * @param items those of one partition in the order of their offsets
 */
export function mergedByTime<Item>(
  items: readonly Item[],
  placeOf: (item: Item) => { readonly partition: number; readonly timestampMs: number },
): Item[] {
  const largest: number[] = []
  const ranked = items.map((item) => {
    const { partition, timestampMs } = placeOf(item)
    largest[partition] = Math.max(largest[partition] ?? timestampMs, timestampMs)
    return { item, partition, rank: largest[partition] }
  })
  return ranked.sort((one, other) => one.rank - other.rank || one.partition - other.partition).map(({ item }) => item)
}
