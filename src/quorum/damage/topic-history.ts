import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import type { Disk } from '../../base/disk.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { record } from '../../metadata/record.ts'
import { type FoundBatch, type FoundRecord, findTopicRecords } from './topic-records.ts'

interface FormerPartition {
  /** The PartitionRecord and its changes. */
  readonly records: MetadataRecord[]
  /** True if it was found only before the snapshot of a rebuild, where no replay would reach it. */
  readonly isSuperseded: boolean
}

interface FormerTopic {
  readonly id: string
  name?: string
  readonly configs: Map<string, MetadataRecord>
  readonly partitions: Map<number, FormerPartition>
}

type IsUsed = (topicId: string) => boolean

/**
 * What any file of the metadata logs says about some topics. Files that come back after a rebuild lie below its
 * snapshot, and may have topics that the snapshot lacks.
 */
export class TopicHistory {
  readonly deleted = new Set<string>()
  readonly #topics: ReadonlyMap<string, FormerTopic>
  /** The topic that each name stands for, as far as the records have been replayed. */
  readonly #named = new Map<string, FormerTopic | undefined>()

  constructor(disk: Disk, logDirs: readonly string[], topicIds: ReadonlySet<string>, { onlySuperseded = false } = {}) {
    this.#topics = new Map([...topicIds].map((id) => [id, { id, configs: new Map(), partitions: new Map() }]))
    if (topicIds.size === 0) return
    for (const batch of findTopicRecords(disk, logDirs, topicIds))
      if (batch.isSuperseded || !onlySuperseded) for (const found of batch.records) this.#add(found, batch)
  }

  describes(topicId: string): boolean {
    return this.#topics.get(topicId)?.name !== undefined
  }

  configsOf(topicId: string): ReadonlyMap<string, MetadataRecord> {
    return this.#topics.get(topicId)?.configs ?? new Map()
  }

  #add({ next, topicId }: FoundRecord, { source, isSuperseded }: FoundBatch): void {
    const { type, value } = next
    const topic = topicId === undefined ? undefined : this.#topics.get(topicId)
    // A snapshot has no record for a deleted config.
    if (type === 'TopicRecord' && source === 'snapshot') topic?.configs.clear()
    if (type === 'RemoveTopicRecord') this.deleted.add(value.topicId)
    if (type === 'TopicRecord') this.#named.set(value.name, topic && Object.assign(topic, { name: value.name }))
    if (type === 'PartitionRecord') topic?.partitions.set(value.partitionId, { records: [next], isSuperseded })
    if (type === 'PartitionChangeRecord') topic?.partitions.get(value.partitionId)?.records.push(next)
    if (type === 'ConfigRecord') (topic ?? this.#named.get(value.resourceName))?.configs.set(value.name, next)
  }

  /** Returns whether files have come back that let `restoreIn` add something. */
  hasReturned(image: MetadataImage, isUsed: IsUsed): boolean {
    const lacking = [...this.#topics.values()].flatMap((topic) => this.#lacking(topic, image, isUsed))
    return lacking.some(({ isSuperseded }) => isSuperseded)
  }

  /** Adds the topics and partitions that the image lacks. A topic takes its name back from one that has no records. */
  restoreIn(image: MetadataImage, isUsed: IsUsed): MetadataImage {
    let restored = image
    for (const topic of this.#topics.values()) {
      const partitions = this.#lacking(topic, restored, isUsed)
      if (partitions.length === 0) continue
      const delta = new MetadataDelta(restored)
      if (!restored.topics.byId.has(topic.id)) {
        const holder = restored.topics.byName.get(topic.name!)
        if (holder) delta.replay(record('RemoveTopicRecord', 0, { topicId: holder.id }))
        delta.replay(record('TopicRecord', 0, { name: topic.name!, topicId: topic.id }))
        for (const config of topic.configs.values()) delta.replay(config)
      }
      for (const next of partitions.flatMap(({ records }) => records)) delta.replay(next)
      restored = delta.apply(image.offset, image.epoch)
    }
    return restored
  }

  /** Returns the partitions that can be added to the image, which must have no gaps in their numbers. */
  #lacking({ id, name, partitions }: FormerTopic, { topics }: MetadataImage, isUsed: IsUsed): FormerPartition[] {
    const known = topics.byId.get(id)
    const holder = name === undefined ? undefined : topics.byName.get(name)
    if (this.deleted.has(id) || (!known && (name === undefined || (holder && isUsed(holder.id))))) return []
    const lacking: FormerPartition[] = []
    for (let index = known?.partitions.size ?? 0; partitions.has(index); index++) lacking.push(partitions.get(index)!)
    return lacking
  }
}
