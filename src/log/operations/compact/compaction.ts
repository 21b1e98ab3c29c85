import { BatchView } from '../../../../protocol/records/batch.ts'
import type { RecordView } from '../../../../protocol/records/record-view.ts'
import { walkRecords } from '../../../../protocol/records/walk.ts'
import type { Steps } from '../../../../protocol/steps.ts'
import { ageMs } from '../../../base/time.ts'
import { CLEANED_SUFFIX } from '../../file-names.ts'
import type { DiskWork } from '../../files/disk-work.ts'
import { MAX_RELATIVE_OFFSET, MAX_SEGMENT_BYTES } from '../../segment/indexes/offset-index.ts'
import type { AbortedTxn } from '../../segment/indexes/txn-index.ts'
import type { Segment } from '../../segment/segment.ts'
import { loadMaxTimestamps } from '../../segment/segment-age.ts'
import { sizeOf } from '../../segment/segments.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import type { Job } from '../../state/job-slot.ts'
import type { LogState } from '../../state/log-state.ts'
import { segmentOf } from '../../state/roll.ts'
import { segmentBytes } from '../../topic-config.ts'
import type { OperationParts } from '../parts.ts'
import { DamagedTxnIndex, type TxnIndexReader } from '../read/txn-index-reader.ts'
import { type FilterOptions, filterBatch } from './batch-filter.ts'
import { BatchReader, CompactionCancelled, type CompactionPace } from './batch-reader.ts'
import { KeyOffsets } from './key-offsets.ts'
import { Leftovers } from './leftovers.ts'
import { TransactionTracker } from './transaction-tracker.ts'

/** The files of a group are renamed in one step. Later compactions merge the new segments further. */
const MAX_GROUP_SEGMENTS = 32

/** Describes which offset range of a log is ready for compaction, and how urgent that compaction is. */
export interface CompactionPlan {
  /** First offset that has not been compacted. */
  readonly from: number
  /** The end of the range to compact, which is the base offset of the first segment that is left unchanged. */
  readonly to: number
  /** The total size of the uncompacted segments in the planned range. */
  readonly dirtyBytes: number
  /** The bytes that have not been compacted yet, as a fraction of all bytes that this compaction would cover. */
  readonly dirtyRatio: number
  /** Whether a record has been waiting for compaction for longer than max.compaction.lag.ms. */
  readonly isOverdue: boolean
}

export interface CompactionResources extends CompactionPace {
  /**
   * The size limit, in bytes, of the table that maps keys to their newest offsets. Once the table is full, the rest of
   * the log is left for the next compaction.
   */
  readonly maxKeyBytes: number
  readonly loadFactor: number
  /** The answer of `Compaction.compactedElsewhere`. Tombstones from this offset on get no delete horizon. */
  readonly compactedElsewhere?: number | undefined
  /** Is told the size of that table, and 0 at the end. */
  onKeys?(bytes: number): void
}

/**
 * Compacts the closed segments of a log, so that only the newest record of each key is left. The first pass collects
 * the keys written since the last compaction. The second pass copies the surviving records into new segments, merging
 * small segments on the way.
 */
export class Compaction {
  /**
   * Returns whether the tombstones and transaction markers below `end` may be removed now. By default they may. On a
   * leader, the result is false until all recently active followers have replicated up to `end`.
   */
  mayPurge: (end: number) => boolean = () => true
  /** Asks for the offset below which all other replicas are compacted. Returns undefined if there can be none. */
  compactedElsewhere: () => Promise<number> | undefined = () => undefined
  /** The end of the first batch whose tombstones the last compaction has left without a horizon for their sake. */
  withheldTo: number | undefined
  readonly #log: LogState
  readonly #parts: OperationParts
  readonly #aborts: TxnIndexReader
  #leftFrom: number | undefined

  constructor(parts: OperationParts, aborts: TxnIndexReader) {
    this.#log = parts.log
    this.#parts = parts
    this.#aborts = aborts
  }

  plan(): CompactionPlan {
    const { segments, config, logStartOffset, logEndOffset, compactedTo, environment } = this.#log
    const age = (timestampMs: number) => ageMs(environment.clock, timestampMs)
    const known = compactedTo ?? logStartOffset
    const from = known < logStartOffset || known > logEndOffset ? logStartOffset : known
    const dirty = segments.from(from).slice(0, -1)
    const minLagMs = config['min.compaction.lag.ms']
    const recent = dirty.find((segment) => minLagMs > 0 && age(segment.largestTimestampMs) < minLagMs)
    // Compaction must stop at the first unflushed record. Otherwise a power failure could lose a key's new value after
    // the old value was removed. A damaged log is not compacted at all: the damage may hold a value
    // whose tombstone must stay, or the marker that aborts a newer value.
    const isDamaged = this.#log.damage.ranges.length > 0
    const safe = Math.min(this.#stableOffset(), this.#parts.flusher.recoveryPoint)
    const bound = Math.min(safe, segments.active.baseOffset, recent?.baseOffset ?? logEndOffset)
    const to = segments.holding(Math.max(from, bound))?.baseOffset ?? from
    const compacted = sizeOf(segments.all.filter(({ baseOffset }) => baseOffset < from))
    const added = sizeOf(dirty.filter(({ baseOffset }) => baseOffset < to))
    const maxLagMs = config['max.compaction.lag.ms']
    const isOverdue =
      added > 0 && dirty.some((segment) => segment.firstTimestamp() > 0 && age(segment.firstTimestamp()) > maxLagMs)
    return {
      from,
      to,
      dirtyBytes: added,
      dirtyRatio: added === 0 || isDamaged || !this.#log.slot.isIdle ? 0 : added / (compacted + added),
      isOverdue,
    }
  }

  /** Plans a compaction of the compacted part alone, which gives the withheld tombstones their horizon. */
  planAgain(): CompactionPlan | undefined {
    const { compactedTo: to = -1, segments, damage, slot } = this.#log
    if (segments.holding(to)?.baseOffset !== to || damage.ranges.length > 0 || !slot.isIdle) return undefined
    return { from: to, to, dirtyBytes: 0, dirtyRatio: 0, isOverdue: false }
  }

  /** Returns an offset below which no truncation of uncommitted markers can reopen a transaction. */
  #stableOffset(): number {
    const log = this.#log
    return log.highWatermark < log.producers.untrackedMarkersEnd ? log.logStartOffset : log.lastStableOffset()
  }

  /** Reads the timestamps that `plan` needs, in slices. Returns undefined if the log has few segments to look at. */
  prepare(): Promise<void> | undefined {
    const { segments, compactedTo = 0 } = this.#log
    const dirty = segments.from(compactedTo).slice(0, -1)
    return dirty.length > 1 ? this.#log.inSlices(this.#loadTimestamps(dirty)) : undefined
  }

  *#loadTimestamps(dirty: readonly Segment[]): DiskWork {
    if (this.#log.config['min.compaction.lag.ms'] > 0) yield* loadMaxTimestamps(this.#log.environment.files, dirty)
    for (const segment of dirty) {
      segment.firstTimestamp()
      yield
    }
  }

  /**
   * Compacts the offset range of a plan that was made in this turn. The log must not be busy, as `dirtyRatio` tells.
   *
   * @throws CompactionCancelled if the log is truncated, moved or closed meanwhile, or must rebuild an index first
   * @throws DiskError if the disk fails
   * @throws ProtocolError, such as CORRUPT_MESSAGE, if a segment is damaged; the message names the file
   */
  run(plan: CompactionPlan, resources: CompactionResources): Promise<void> {
    return this.#log.slot.run('compaction', (job) => this.#run(job, plan, resources))
  }

  async #run(job: Job, plan: CompactionPlan, resources: CompactionResources): Promise<void> {
    const { maxKeyBytes: maxBytes, loadFactor } = resources
    const { from, to } = plan
    const records = to - Math.min(from, this.#log.tombstonesHeldFrom ?? from)
    const keys = new KeyOffsets({ records, maxBytes, loadFactor }, this.#log.environment.random.bytes(16))
    resources.onKeys?.(keys.sizeBytes)
    try {
      await this.#runWith(keys, job, plan, resources)
    } finally {
      keys.free()
      resources.onKeys?.(0)
    }
  }

  async #runWith(
    keys: KeyOffsets,
    job: Job,
    { from, to }: CompactionPlan,
    resources: CompactionResources,
  ): Promise<void> {
    const reader = new BatchReader(this.#log, job, resources, this.#parts.examiner)
    await keys.usePages(resources.slices)
    reader.ensureUnchanged()
    const rethrow = (error: unknown): never => {
      if (error instanceof DamagedTxnIndex) throw new CompactionCancelled(error.message)
      // A read or a sync fails if its file was truncated or moved meanwhile. That is no failure of the disk.
      if (this.#log.failure === undefined && !(error instanceof SuspectedDamage)) reader.ensureUnchanged()
      throw error
    }
    // The table gets each key's newest offset. `keysEnd` is the offset at which it became full, or `to` if all keys fit.
    const setKey = ({ offset, keyBytes, keyStart, keyEnd }: RecordView) => keys.set(offset, keyBytes!, keyStart, keyEnd)
    const keysEnd = await this.#visitKeys(reader, from, to, setKey).catch(rethrow)
    await this.#readHeldKeys(reader, keys, from).catch(rethrow)
    const leftovers = new Leftovers(keys, this.#log.tombstonesHeldFrom)
    this.#log.gaps.wasCompacted = true
    let withheldTo: number | undefined
    const mayExpire = ({ nextOffset }: BatchView): boolean => {
      if (nextOffset > keysEnd) return false
      if (nextOffset > (resources.compactedElsewhere ?? keysEnd)) withheldTo ??= nextOffset
      return withheldTo === undefined
    }
    await this.#copy(reader, { keys, keysEnd, leftovers, mayExpire, end: to }).catch(rethrow)
    this.#log.gaps.noteCompaction(keysEnd)
    // Make the segment swap durable before advancing `compactedTo`. Otherwise a power failure could restore the
    // uncompacted segments, while the log still treats them as compacted. The next compaction could then remove a key's
    // tombstone but keep its old value.
    await this.#parts.flusher.flushNames()
    reader.ensureUnchanged()
    this.#log.compactedTo = keysEnd
    this.withheldTo = withheldTo
    this.#log.isHalfCompacted = false
    this.#log.tombstonesHeldFrom = leftovers.heldFrom
    this.#warnOfLeftovers(leftovers.leftFrom)
  }

  /** An operator who relies on a tombstone to erase data must learn that the data is still there. */
  #warnOfLeftovers(offset: number | undefined): void {
    if (offset !== undefined && offset !== this.#leftFrom)
      this.#log.environment.logger.warn(
        'compaction has kept replaced or deleted records, because their batch would be many times larger without ' +
          'them; to erase them, write the other keys of that batch again',
        { dir: this.#log.dir, offset },
      )
    this.#leftFrom = offset
  }

  /** Cancels the running compaction, which then throws CompactionCancelled. A running repair ends too. */
  cancel(): void {
    this.#log.slot.cancelCopying()
  }

  /** Adds the keys of the tombstones that may have been held back, so that their older records are recognized again. */
  async #readHeldKeys(reader: BatchReader, keys: KeyOffsets, to: number): Promise<void> {
    const from = Math.max(this.#log.tombstonesHeldFrom ?? to, this.#log.logStartOffset)
    if (from >= to) return
    await this.#visitKeys(
      reader,
      from,
      to,
      ({ offset, hasValue, keyBytes, keyStart, keyEnd }) =>
        offset < to && (hasValue || keys.addEarlier(offset, keyBytes!, keyStart, keyEnd)),
    )
  }

  /** Visits the records that have a key and are not aborted, until `visit` returns false. Returns the offset reached. */
  async #visitKeys(
    reader: BatchReader,
    from: number,
    to: number,
    visit: (record: RecordView) => boolean,
  ): Promise<number> {
    const { segments } = this.#log
    const transactions = new TransactionTracker(this.#aborted(from, to))
    let end = from
    const addKey = (record: RecordView): boolean => {
      const { offset } = record
      if (record.keyBytes === null || offset < from) return true
      if (!visit(record)) return false
      end = offset + 1
      return true
    }
    function* add(batch: BatchView): Steps<boolean> {
      if (!transactions.canDiscard(batch) && !batch.isControl && !(yield* walkRecords(batch, addKey))) return false
      end = Math.max(end, batch.nextOffset)
      return true
    }
    for (const segment of segments.from(from)) {
      if (segment.baseOffset >= to) break
      if (!(await reader.read(segment, from, add))) return end
    }
    return to
  }

  /**
   * The second pass of compaction: copies the segments, leaving out obsolete records. The first pass has collected keys
   * only up to `keysEnd`, so segments that begin at or after that offset are left alone.
   */
  async #copy(
    reader: BatchReader,
    range: Pick<FilterOptions, 'keys' | 'keysEnd' | 'leftovers' | 'mayExpire' | 'end'>,
  ): Promise<void> {
    const { segments, config, producers, environment } = this.#log
    const old = segments.all.filter(({ baseOffset }) => baseOffset < range.keysEnd)
    const last = old.at(-1)
    if (last === undefined) return
    const end = segments.next(last)!.baseOffset
    let target: Segment
    let purgedTo: number | undefined
    const filter = {
      ...range,
      transactions: new TransactionTracker(this.#aborted(old[0]!.baseOffset, end), (one) =>
        target.txnIndex.append(one),
      ),
      producers: producers.producers,
      nowMs: environment.clock.wallMs(),
      deleteRetentionMs: config['delete.retention.ms'],
      mayPurge: this.mayPurge(end),
      onPurged: (offset: number) => {
        purgedTo = offset
      },
    }
    for (const group of this.#groups(old, end)) {
      target = segmentOf(environment, this.#log.dir, group[0]!.baseOffset, true, CLEANED_SUFFIX)
      try {
        await this.#copyGroup(reader, group, target, filter)
        reader.ensureUnchanged()
      } catch (error) {
        target.discard(this.#log.home)
        throw error
      }
      if (purgedTo !== undefined) this.#log.purged(purgedTo)
      purgedTo = undefined
      this.#log.isHalfCompacted = true
      // Replace the old segments with `target`. If this step fails, `target` is not deleted, because it may hold the
      // only copy of the records.
      this.#log.guard(() => this.#parts.truncator.replace(reader.job, group, target))
    }
  }

  /**
   * Compacts a group of segments by copying their surviving records into one new segment, and syncs the new segment's
   * files.
   */
  async #copyGroup(
    reader: BatchReader,
    group: readonly Segment[],
    target: Segment,
    filter: FilterOptions,
  ): Promise<void> {
    const { environment, config, segments, gaps } = this.#log
    const to = segments.next(group.at(-1)!)!.baseOffset
    target.removeLeftovers()
    target.create()
    const copied: Buffer[] = []
    let spareBytes = (environment.limits?.maxSegmentBytes ?? MAX_SEGMENT_BYTES) - sizeOf(group)
    function* copy(batch: BatchView): Steps<boolean> {
      const kept = yield* filterBatch(batch, filter, Math.max(0, spareBytes))
      spareBytes += batch.sizeInBytes - (kept?.length ?? 0)
      if (kept !== undefined) copied.push(kept)
      return true
    }
    // The end of the copy. Reading it from the new file would turn records that the disk loses into a legal gap.
    let from = target.baseOffset
    const write = (): number => {
      const position = target.sizeBytes
      for (const batch of copied) target.append(BatchView.at(batch), config['index.interval.bytes'])
      if (copied.length > 0) from = BatchView.at(copied.at(-1)!).nextOffset
      const bytes = target.sizeBytes - position
      if (bytes > 0) target.write(position, copied, bytes)
      this.#log.writeBack?.add(target, this.#log)
      copied.length = 0
      return bytes
    }
    for (const segment of group) await reader.read(segment, 0, copy, write)
    target.close()
    await target.flush(true)
    reader.ensureUnchanged()
    if (from < to) {
      // Compaction is about to leave an offset gap between two segments. Record that gap first, so that a restart does
      // not mistake it for lost records.
      gaps.allow({ start: from, end: to })
      await this.#parts.flusher.flushNames()
      reader.ensureUnchanged()
    }
    // The new segment gets the modification time of the last old segment, because retention uses that time if the
    // records have no timestamps.
    environment.disk.setModified(target.path, group.at(-1)!.modifiedMs)
  }

  /** Splits the segments into groups, each of which fits into one new segment. */
  *#groups(segments: readonly Segment[], end: number): Generator<Segment[], void, undefined> {
    const { config } = this.#log
    const limits = [
      segmentBytes(config),
      config['segment.index.bytes'],
      config['segment.index.bytes'],
      MAX_RELATIVE_OFFSET,
    ]
    let group: Segment[] = []
    let used = [0, 0, 0, 0]
    for (const [index, segment] of segments.entries()) {
      const { sizeBytes, offsetIndex, timeIndex, baseOffset } = segment
      const offsets = (segments[index + 1]?.baseOffset ?? end) - baseOffset
      const added = [sizeBytes, offsetIndex.sizeBytes, timeIndex.sizeBytes, offsets]
      const merged = used.map((amount, i) => amount + added[i]!)
      const fits = group.length < MAX_GROUP_SEGMENTS && merged.every((amount, i) => amount <= limits[i]!)
      if (!fits && group.length > 0) yield group
      group = fits ? [...group, segment] : [segment]
      used = fits ? merged : added
    }
    if (group.length > 0) yield group
  }

  /** Yields the aborted transactions with records in [from, to). */
  *#aborted(from: number, to: number): Generator<AbortedTxn, void> {
    for (const segment of this.#log.segments.from(from)) {
      for (const transaction of this.#aborts.from(segment, from)) {
        if (transaction.firstOffset < to) yield transaction
        if (transaction.lastStableOffset >= to) return
      }
    }
  }
}
