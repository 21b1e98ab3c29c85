import { SEGMENT_STATE } from '../../../protocol/tiered/index.ts'
import { clusterCommands } from '../../base/advice.ts'
import { ObjectStoreError } from '../../base/object-store.ts'
import type { Log } from '../../log/log.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import type { Partition } from '../../replica/partition.ts'
import type { TieringContext } from '../context.ts'
import { isLoss, unavailable, unlessLost } from '../failures.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { belongsTo, fillsGap } from '../metadata/lineage.ts'
import { isRehearsal } from '../owner/notes.ts'
import { baseName, type ListedSegment, MANIFEST, problemOfListed } from '../store/segment-store.ts'
import { contestedOffset, differsAt, differsFromListed, isOfComingEpoch } from './clash.ts'

/** Compares what the store has of a partition with the metadata, before its leader uploads. */
export class StoreCheck {
  /** Set while the store has none of the log's earlier segments. */
  problem: string | undefined
  /** The end of the complete segments that the metadata lacks, and that this cluster may not take for its own. */
  foreignEnd = 0
  readonly #context: TieringContext
  /** The ids of the segments that have other records than the log. Each is downloaded once. */
  readonly #differing = new Set<string>()
  /** The same for those that have other records than a listed segment. */
  readonly #rivals = new Set<string>()
  #hasPassed = false
  /** The term of the ownership in which the store last had nothing that clashes with the log. */
  #clearedTerm: number | undefined

  constructor(context: TieringContext) {
    this.#context = context
  }

  /** Holds as of the last check of the ownership. */
  get allowsUploads(): boolean {
    return this.#clearedTerm === this.#context.ownership.term
  }

  /** Has the next `run` look again. */
  reset(): void {
    this.#hasPassed = false
  }

  /** Lists the segments again whose records the metadata has lost. Throws if the store is another one. */
  async run(partition: Partition): Promise<void> {
    // The store of a rehearsal goes on with the records of its owner.
    if ((this.#hasPassed && this.allowsUploads) || isRehearsal(this.#context.cluster.image())) return
    const { log } = partition
    const { store, metadata, ownership } = this.#context
    const isOwner = await ownership.isOwner()
    if (!isOwner && this.#hasPassed) return
    const { term } = ownership
    const stored = await store.list(log)
    // In this order, a segment that is being deleted is either still in the catalog, or has lost its manifest.
    const catalog = await metadata.current(log)
    // Records leave the disks only after their upload, so such an entry has lost the record that completed it.
    const entries = catalog
      .entries()
      .filter(({ segment, state }) => state !== SEGMENT_STATE.COPY_STARTED || !fillsGap(segment, catalog, log))
    const known = new Set([...entries.map(({ segment }) => segment), ...catalog.discarded].map(idOf))
    const unlisted = stored.filter((one) => !known.has(one.segmentId))
    if (!isOwner) {
      const [last] = await this.#described(unlisted.filter(({ sizes }) => sizes.has(MANIFEST)).slice(-1))
      this.foreignEnd = (last?.endOffset ?? -1) + 1
      return
    }
    const described = await this.#described(unlisted)
    await this.#ensureNoClash(partition, described)
    this.foreignEnd = 0
    // A leader that takes the store back lists nothing: a transaction of these segments may still be open in its log.
    if (!this.#hasPassed) await this.#listAgain(log, described, stored)
    this.#clearedTerm = term
  }

  async #listAgain(log: Log, described: readonly RemoteSegment[], stored: readonly ListedSegment[]): Promise<void> {
    const { metadata, logger } = this.#context
    const found = await this.#withoutRivals(log, described)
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

  /** Throws if a segment is of another copy, and could not be told from this log. */
  async #ensureNoClash({ log, leaderEpoch }: Partition, found: readonly RemoteSegment[]): Promise<void> {
    for (const segment of found) {
      if (!isOfComingEpoch(segment, log, leaderEpoch) && !(await this.#differs(segment, log))) continue
      this.foreignEnd = found.reduce((end, { endOffset }) => Math.max(end, endOffset + 1), 0)
      throw unavailable(
        `another copy of this cluster has stored the offsets ${segment.startOffset} to ${segment.endOffset}, and this log ` +
          'cannot continue from them: keep its records with "odradek dump", or those of the store with "odradek start --restore"',
      )
    }
  }

  async #differs(segment: RemoteSegment, log: Log): Promise<boolean> {
    const offset = contestedOffset(segment, log)
    if (offset === undefined) return false
    if (this.#differing.has(segment.segmentId)) return true
    // A damaged segment fails its verification, so it replaces no local record.
    const differs = (await unlessLost(differsAt(this.#context, segment, log, offset))) ?? false
    if (differs) this.#differing.add(segment.segmentId)
    return differs
  }

  /** Leaves out what readers could get in place of listed records, such as a late upload of a former owner. */
  async #withoutRivals(log: Log, all: readonly RemoteSegment[]): Promise<RemoteSegment[]> {
    const kept: RemoteSegment[] = []
    for (const segment of all) if (!(await this.#isRival(segment, log))) kept.push(segment)
    return kept
  }

  async #isRival(segment: RemoteSegment, log: Log): Promise<boolean> {
    const { metadata, logger } = this.#context
    if (this.#rivals.has(segment.segmentId)) return true
    try {
      if (!(await differsFromListed(this.#context, segment, log, metadata.known(log)))) return false
    } catch (error) {
      // It may be the only readable copy.
      if (error instanceof ObjectStoreError && !error.isPassing) return false
      throw error
    }
    const { topic, partition, startOffset, endOffset, segmentId } = segment
    const fields = { topic, partition, startOffset, endOffset, segment: baseName(segment) }
    logger.warn('a segment in tiered storage is not read, since the log has other records at its offsets', fields)
    this.#rivals.add(segmentId)
    return true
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
          `or give up the records below offset ${log.localLogStartOffset} with "${clusterCommands().truncate(log, log.localLogStartOffset)}"`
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
