import type { UnknownTopic } from '../../protocol/store-observations.ts'
import { clusterCommands } from '../base/advice.ts'
import { RecentMap } from '../base/bounded.ts'
import type { TopicImage } from '../metadata/image.ts'
import type { TieringContext } from './context.ts'
import { isFailure } from './failures.ts'
import { deleteLateObjects, deleteSegments, deleteSetAside } from './lead/deletion.ts'
import type { Catalog, RemoteSegment } from './metadata/catalog.ts'
import type { MetadataPartition } from './metadata/metadata-partition.ts'
import { clusterIdsOf } from './owner/notes.ts'
import { isOwnId } from './segment-ids.ts'
import type { StoredPartition } from './store/segment-store.ts'
import { SWEEP_ROUNDS } from './tiered-replica.ts'

const MAX_REMEMBERED_TOPICS = 10_000

/**
 * Removes the segments of deleted topics. The last leader of a partition does so at once, as in Apache Kafka. In case
 * it was down or is interrupted, the live broker with the lowest id searches all metadata now and then.
 * A topic that is gone without this broker having seen its deletion may only be forgotten by a recovered quorum, so its
 * segments stay until an operator purges them.
 */
export class DeletedTopics {
  readonly #context: TieringContext
  /** The ids of the topics whose deletion this broker has seen. */
  readonly #seen = new RecentMap<string, true>(MAX_REMEMBERED_TOPICS)
  readonly #led = new Map<string, StoredPartition>()
  /** The ids of the unknown topics that an operator has given up, and of those of which the log has told. */
  readonly #purged = new RecentMap<string, true>(MAX_REMEMBERED_TOPICS)
  readonly #reported = new RecentMap<string, true>(MAX_REMEMBERED_TOPICS)
  #rounds = 0

  constructor(context: TieringContext) {
    this.#context = context
  }

  add({ id: topicId, name: topic, partitions }: TopicImage): void {
    this.#seen.set(topicId, true)
    for (const { index, leader } of partitions.values())
      if (leader === this.#context.brokerId) this.#led.set(`${topicId}-${index}`, { topic, topicId, partition: index })
  }

  /** Returns the topics that this cluster has uploaded and does not know. The next round deletes those of `purgedId`. */
  async unknown(purgedId: string | undefined): Promise<UnknownTopic[]> {
    const { metadata, cluster } = this.#context
    for (const source of metadata.partitions) await source.refresh()
    const { topics } = await cluster.currentImage()
    const found = new Map<string, UnknownTopic>()
    for (const catalog of metadata.partitions.flatMap((source) => [...source.catalogs()])) {
      const { topic, topicId } = catalog.partition
      const own = topics.byId.has(topicId) ? [] : this.#ownSegments(catalog)
      if (own.length === 0) continue
      const bytes = own.reduce((sum, { sizeBytes }) => sum + sizeBytes, found.get(topicId)?.bytes ?? 0)
      found.set(topicId, { topic, topicId, bytes })
      if (topicId !== purgedId) continue
      this.#purged.set(topicId, true)
      this.#led.set(`${topicId}-${catalog.partition.partition}`, catalog.partition)
    }
    return [...found.values()]
  }

  /** A partition that fails does not hold up the others. */
  async runRound(): Promise<void> {
    const { metadata } = this.#context
    const failures: Error[] = []
    const note = (error: unknown): void => {
      if (!isFailure(error)) throw error
      failures.push(error)
    }
    for (const [key, partition] of this.#led) await this.#clearLed(key, partition).catch(note)
    if (this.#rounds++ % SWEEP_ROUNDS === 0)
      for (const source of metadata.partitions) await this.#sweep(source).catch(note)
    if (failures.length > 0) throw failures[0]
  }

  async #clearLed(key: string, partition: StoredPartition): Promise<void> {
    const { metadata } = this.#context
    await metadata.partitionOf(partition)?.refresh()
    await this.#clear(metadata.known(partition))
    this.#led.delete(key)
  }

  async #sweep(source: MetadataPartition): Promise<void> {
    const { cluster, brokerId } = this.#context
    const isInCharge = [...cluster.image().cluster.brokers.values()].every(({ id, fenced }) => fenced || id >= brokerId)
    if (isInCharge) await source.refresh()
    for (const catalog of source.catalogs()) {
      if (cluster.image().topics.byId.has(catalog.partition.topicId)) continue
      const isEmpty = () => catalog.entries().length === 0
      if (!isEmpty()) await (isInCharge ? this.#clear(catalog) : source.refresh())
      else {
        if (isInCharge) await deleteLateObjects(this.#context, catalog)
        if (isEmpty()) source.forget(catalog)
      }
    }
  }

  async #clear(catalog: Catalog): Promise<void> {
    const { cluster, logger } = this.#context
    const { topic, topicId } = catalog.partition
    if (this.#seen.get(topicId)) return this.#delete(catalog, segmentsOf(catalog))
    const own = this.#ownSegments(catalog)
    if (this.#purged.get(topicId)) return this.#delete(catalog, own)
    // An unknown topic may be newer than this broker's image.
    if (own.length === 0 || this.#reported.get(topicId)) return
    if ((await cluster.currentImage()).topics.byId.has(topicId)) return
    this.#reported.set(topicId, true)
    logger.warn(
      'tiered storage has segments of a topic that is gone, which may be the only copy of its records. ' +
        `"${clusterCommands().purgeStored()}" says how to delete them`,
      { topic, topicId },
    )
  }

  /** The records of other segments may be mirrored from another cluster. */
  #ownSegments(catalog: Catalog): RemoteSegment[] {
    const clusterIds = clusterIdsOf(this.#context.cluster)
    return segmentsOf(catalog).filter(({ segmentId }) => isOwnId(segmentId, clusterIds))
  }

  async #delete({ partition }: Catalog, segments: readonly RemoteSegment[]): Promise<void> {
    await deleteSetAside(this.#context, partition)
    await deleteSegments(this.#context, segments)
  }
}

const segmentsOf = (catalog: Catalog): RemoteSegment[] => catalog.entries().map(({ segment }) => segment)
