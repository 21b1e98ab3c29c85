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
 */
export class DeletedTopics {
  readonly #context: TieringContext
  /** The ids of the topics whose deletion this broker has seen. */
  readonly #seen = new RecentMap<string, true>(MAX_REMEMBERED_TOPICS)
  readonly #led = new Set<StoredPartition>()
  readonly #unknownSinceMs = new WeakMap<Catalog, number>()
  #rounds = 0

  constructor(context: TieringContext) {
    this.#context = context
  }

  add({ id: topicId, name: topic, partitions }: TopicImage): void {
    this.#seen.set(topicId, true)
    for (const { index, leader } of partitions.values())
      if (leader === this.#context.brokerId) this.#led.add({ topic, topicId, partition: index })
  }

  /** A partition that fails does not hold up the others. */
  async runRound(): Promise<void> {
    const { metadata } = this.#context
    const failures: Error[] = []
    const note = (error: unknown): void => {
      if (!isFailure(error)) throw error
      failures.push(error)
    }
    for (const partition of this.#led) await this.#clearLed(partition).catch(note)
    if (this.#rounds++ % SWEEP_ROUNDS === 0)
      for (const source of metadata.partitions) await this.#sweep(source).catch(note)
    if (failures.length > 0) throw failures[0]
  }

  async #clearLed(partition: StoredPartition): Promise<void> {
    const { metadata } = this.#context
    await metadata.partitionOf(partition)?.refresh()
    await this.#clear(metadata.known(partition))
    this.#led.delete(partition)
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
    const { cluster } = this.#context
    const { topicId } = catalog.partition
    const all = catalog.entries().map(({ segment }) => segment)
    if (this.#seen.get(topicId)) return this.#delete(catalog, all)
    // An unknown topic may be newer than this broker's image, or its records may be mirrored from another cluster.
    const own = all.filter(({ segmentId }) => isOwnId(segmentId, clusterIdsOf(cluster)))
    if (own.length === 0 || (await cluster.currentImage()).topics.byId.has(topicId)) return
    if (this.#hasWaitedFor(catalog)) await this.#delete(catalog, own)
  }

  async #delete({ partition }: Catalog, segments: readonly RemoteSegment[]): Promise<void> {
    await deleteSetAside(this.#context, partition)
    await deleteSegments(this.#context, segments)
  }

  /** The metadata quorum may have lost the topic, so an operator gets time to save its objects. */
  #hasWaitedFor(catalog: Catalog): boolean {
    const { clock, config, logger } = this.#context
    if (!this.#unknownSinceMs.has(catalog)) {
      this.#unknownSinceMs.set(catalog, clock.monotonicMs())
      const { topic, topicId } = catalog.partition
      logger.warn(
        'tiered storage has segments of a topic that is gone; they are deleted after odradek.tiered.unknown.topic.delay.ms',
        { topic, topicId },
      )
    }
    return clock.monotonicMs() - this.#unknownSinceMs.get(catalog)! >= config['odradek.tiered.unknown.topic.delay.ms']
  }
}
