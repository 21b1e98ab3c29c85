/**
 * Returns records in the order in which a test reads them: partitions are merged by timestamp, and each keeps its order.
 * @param items those of one partition in the order of their offsets
 */
export function mergedByTime<Item>(
  items: readonly Item[],
  placeOf: (item: Item) => { readonly partition: number; readonly timestampMs: number },
): Item[] {
  const largest: number[] = []
  const [ranks, partitions] = [new Float64Array(items.length), new Int32Array(items.length)]
  const order = items.map((item, at) => {
    const { partition, timestampMs } = placeOf(item)
    largest[partition] = Math.max(largest[partition] ?? timestampMs, timestampMs)
    ranks[at] = largest[partition]
    partitions[at] = partition
    return at
  })
  order.sort((one, other) => ranks[one]! - ranks[other]! || partitions[one]! - partitions[other]!)
  return order.map((at) => items[at]!)
}
