/**
 * A set of partitions, as a map from topic id to partition numbers in ascending order. A topic without partitions has
 * no entry.
 */
export type Partitions = ReadonlyMap<string, readonly number[]>

/**
 * The partitions that a member owns. Maps each topic id and partition number to the member epoch at which the member
 * received that partition (KIP-1251).
 */
export type OwnedPartitions = ReadonlyMap<string, ReadonlyMap<number, number>>

/** A list of partitions grouped by topic, in the format that requests, responses and stored records use. */
export type PartitionList = readonly { readonly topicId: string; readonly partitions: readonly number[] }[]

export const NO_PARTITIONS: ReadonlyMap<string, never> = new Map<string, never>()

export const ascending = (partitions: Iterable<number>): number[] => [...partitions].sort((a, b) => a - b)

export const toList = (partitions: Partitions) =>
  [...partitions].map(([topicId, numbers]) => ({ topicId, partitions: [...numbers] }))

export const fromList = (list: PartitionList): Partitions =>
  new Map(
    list.flatMap(({ topicId, partitions }) =>
      partitions.length > 0 ? [[topicId, ascending(new Set(partitions))] as const] : [],
    ),
  )

/**
 * Converts the partition list of a stored record to OwnedPartitions. Records written by older Apache Kafka releases
 * have no assignment epochs, so `memberEpoch` is used in their place.
 */
export const ownedFromList = (
  list: readonly (PartitionList[number] & { readonly assignmentEpochs: readonly number[] | null })[],
  memberEpoch: number,
): OwnedPartitions =>
  new Map(
    list
      .filter(({ partitions }) => partitions.length > 0)
      .map(({ topicId, partitions, assignmentEpochs }) => [
        topicId,
        new Map(partitions.map((partition, i) => [partition, assignmentEpochs?.[i] ?? Math.max(memberEpoch, 0)])),
      ]),
  )

export const withoutEpochs = (owned: OwnedPartitions): Partitions =>
  new Map([...owned].map(([topicId, epochs]) => [topicId, ascending(epochs.keys())]))

export function withEpoch(partitions: Partitions, epoch: number): OwnedPartitions {
  const owned = new Map<string, Map<number, number>>()
  for (const [topicId, numbers] of partitions) {
    const epochs = new Map<number, number>()
    for (const number of numbers) epochs.set(number, epoch)
    owned.set(topicId, epochs)
  }
  return owned
}

/**
 * Returns the partitions for which `keep` returns true. If all of them are kept, the input object is returned instead
 * of a copy.
 */
export function filterOwned(
  owned: OwnedPartitions,
  keep: (topicId: string, partition: number) => boolean,
): OwnedPartitions {
  // Copy `owned` only when a partition has to be dropped. A member may own 100,000 partitions, and usually keeps them
  // all.
  let kept: Map<string, ReadonlyMap<number, number>> | undefined
  for (const [topicId, epochs] of owned) {
    let count = 0
    for (const partition of epochs.keys()) if (keep(topicId, partition)) count++
    if (count === epochs.size) continue
    kept ??= new Map(owned)
    if (count === 0) {
      kept.delete(topicId)
      continue
    }
    const some = new Map<number, number>()
    for (const [partition, epoch] of epochs) if (keep(topicId, partition)) some.set(partition, epoch)
    kept.set(topicId, some)
  }
  return kept ?? owned
}

/** Returns the union of two sets of partitions. If `other` is empty, `one` is returned instead of a copy. */
export function mergeOwned(one: OwnedPartitions, other: OwnedPartitions): OwnedPartitions {
  if (other.size === 0) return one
  if (one.size === 0) return other
  const merged = new Map(one)
  for (const [topicId, epochs] of other) {
    const own = one.get(topicId)
    merged.set(topicId, own ? new Map([...own, ...epochs]) : epochs)
  }
  return merged
}

export const owns = (owned: OwnedPartitions, topicId: string, partition: number): boolean =>
  owned.get(topicId)?.has(partition) === true

export const sameItems = <T>(one: readonly T[], other: readonly T[]): boolean =>
  one === other || (one.length === other.length && one.every((item, i) => item === other[i]))

export function samePartitions(one: Partitions, other: Partitions): boolean {
  if (one.size !== other.size) return false
  for (const [topicId, numbers] of one) if (!sameItems(numbers, other.get(topicId) ?? [])) return false
  return true
}
