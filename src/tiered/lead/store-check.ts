import type { Log } from '../../log/log.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { TieringContext } from '../context.ts'
import { isLoss, unavailable } from '../failures.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { belongsTo } from '../metadata/lineage.ts'
import { type ListedSegment, MANIFEST, problemOfListed } from '../store/segment-store.ts'

/** Compares what the store has of a partition with the metadata, before its leader uploads. */
export class StoreCheck {
  /** Set while the store has none of the log's earlier segments. */
  problem: string | undefined
  /** The end of the complete segments that the metadata lacks, and that this cluster may not take for its own. */
  foreignEnd = 0
  readonly #context: TieringContext
  #hasPassed = false

  constructor(context: TieringContext) {
    this.#context = context
  }

  /** Has the next `run` look again. */
  reset(): void {
    this.#hasPassed = false
  }

  /** Lists the segments again whose records the metadata has lost. Throws if the store is another one. */
  async run(log: Log): Promise<void> {
    if (this.#hasPassed) return
    const { store, metadata, ownership, logger } = this.#context
    const isOwner = await ownership.isOwner()
    const stored = await store.list(log)
    // In this order, a segment that is being deleted is either still in the catalog, or has lost its manifest.
    const catalog = await metadata.current(log)
    const known = new Set([...catalog.entries().map(({ segment }) => segment), ...catalog.discarded].map(idOf))
    const unlisted = stored.filter((one) => !known.has(one.segmentId))
    if (!isOwner) {
      const [last] = await this.#described(unlisted.filter(({ sizes }) => sizes.has(MANIFEST)).slice(-1))
      this.foreignEnd = (last?.endOffset ?? -1) + 1
      return
    }
    this.foreignEnd = 0
    const found = await this.#described(unlisted)
    await metadata.add(found)
    if (found.length > 0) {
      const fields = { topic: log.topic, partition: log.partition, segments: found.length }
      logger.warn(`${REMOTE_METADATA_TOPIC} lacked segments of the store, and lists them again`, fields)
      await metadata.current(log)
    }
    this.#ensureSameStore(log, stored)
    await this.#addManifests(log, stored)
    this.#hasPassed = true
  }

  async #described(all: readonly ListedSegment[]): Promise<RemoteSegment[]> {
    const { store } = this.#context
    const found: RemoteSegment[] = []
    for (const listed of all.filter(({ sizes }) => sizes.has(MANIFEST))) {
      try {
        const segment = { ...(await store.describe(listed)), customMetadata: null }
        if (problemOfListed(store, segment, listed) === undefined) found.push(segment)
      } catch (error) {
        if (!isLoss(error)) throw error
      }
    }
    return found
  }

  /** Keeps a mistyped address, or a volume that is not mounted, from splitting a log between two stores. */
  #ensureSameStore(log: Log, stored: readonly ListedSegment[]): void {
    const { store, metadata } = this.#context
    const { finished } = metadata.known(log)
    const ids = new Set(stored.map(idOf))
    const needsStore = log.logStartOffset < log.localLogStartOffset && finished.length > 0
    this.problem =
      !needsStore || finished.some(({ segmentId }) => ids.has(segmentId))
        ? undefined
        : `${store.name} has none of the uploaded segments: start the broker with the earlier store, ` +
          `or give up the records below offset ${log.localLogStartOffset} with "odradek topics truncate"`
    if (this.problem !== undefined) throw unavailable(this.problem)
  }

  /** Apache Kafka and earlier releases write none into a directory. */
  async #addManifests(log: Log, stored: readonly ListedSegment[]): Promise<void> {
    const { store, metadata } = this.#context
    const lacking = new Set(stored.filter(({ sizes }) => !sizes.has(MANIFEST)).map(idOf))
    for (const segment of metadata.known(log).finished.filter(({ segmentId }) => lacking.has(segmentId)))
      if (segment.endOffset >= log.logStartOffset && belongsTo(segment, log)) await store.addManifest?.(segment)
  }
}

const idOf = ({ segmentId }: { readonly segmentId: string }): string => segmentId
