import { type ListedSegment, SegmentListing, type SegmentStore } from '../store/segment-store.ts'

const OWN_FOLDER = 'odradek/'

/** What the names of its objects say about a topic. */
export interface ListedTopic {
  readonly name: string
  readonly id: string
  readonly partitions: ReadonlyMap<number, readonly ListedSegment[]>
}

/** Every object of a store is of a listed topic, a note of a cluster, or counted as unknown. */
export interface Inventory {
  readonly topics: readonly ListedTopic[]
  readonly unknown: { readonly count: number; readonly first: string | undefined }
}

export async function takeInventory(store: SegmentStore): Promise<Inventory> {
  const listings = new Map<string, SegmentListing>()
  const unknown = { count: 0, first: undefined as string | undefined }
  for await (const object of store.objects.list('')) {
    if (object.key.startsWith(OWN_FOLDER)) continue
    const folder = object.key.slice(0, object.key.lastIndexOf('/') + 1)
    const partition = listings.has(folder) ? undefined : store.partitionIn(folder)
    if (partition !== undefined) listings.set(folder, new SegmentListing(partition, store.suffixes))
    if (listings.get(folder)?.add(folder, object)) continue
    unknown.count++
    unknown.first ??= object.key
  }
  const topics = new Map<string, ListedTopic & { readonly partitions: Map<number, ListedSegment[]> }>()
  for (const {
    partition: { topic: name, topicId: id, partition },
    segments,
  } of listings.values()) {
    if (segments.length === 0) continue
    if (!topics.has(name + id)) topics.set(name + id, { name, id, partitions: new Map() })
    topics.get(name + id)!.partitions.set(partition, segments)
  }
  return { topics: [...topics.values()], unknown }
}
