import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { BATCH_OVERHEAD, type BatchView, batches } from '../../../../protocol/records/batch.ts'
import { assert } from '../../../base/assert.ts'
import { giveBack } from '../../../base/slabs.ts'
import { CLEANED_SUFFIX } from '../../file-names.ts'
import type { FilesReading } from '../../files/disk-reader.ts'
import { type DiskWork, reads, runAtOnce, runFilesSync } from '../../files/disk-work.ts'
import type { OffsetPosition } from '../../segment/indexes/offset-index.ts'
import { MAX_SEGMENT_BYTES } from '../../segment/indexes/offset-index.ts'
import type { AbortedTxn } from '../../segment/indexes/txn-index.ts'
import type { Stretch } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import { type CopySource, isFiller, type Piece } from '../../state/damage/copies.ts'
import type { Job } from '../../state/job-slot.ts'
import type { LogState } from '../../state/log-state.ts'
import type { ProducerState } from '../../state/producers/producer-state.ts'
import { hasGaps } from '../../state/purge.ts'
import { emptyProducers, rebuildIndexes, replayProducers, replayTo } from '../../state/replay.ts'
import { segmentOf } from '../../state/roll.ts'
import { segmentBytes } from '../../topic-config.ts'
import type { OperationParts } from '../parts.ts'
import { readBatches } from '../read/log-read.ts'
import { forgetLostBatches } from './lost-batches.ts'

/** Each round replays what was appended during the last one. */
const MAX_CATCH_UP_ROUNDS = 8
export const COPY_BYTES = 1024 * 1024

/**
 * Writes a closed segment anew from its intact batches and from copies. The new file is verified and synced before it
 * replaces the old one, by the same steps as after a compaction.
 */
export class SegmentRepair {
  readonly #parts: OperationParts
  readonly #log: LogState
  readonly #old: Segment
  readonly #target: Segment
  readonly #source: CopySource
  readonly #job: Job
  /** The damage that no records replace in full. Its bytes are set aside. */
  readonly #unreplaced = new Set<Stretch>()
  /** The buffers of the piece that is being copied from the old segment. */
  #lent: Buffer[] = []
  /** Where the last read of the old file has ended. */
  #readTo: OffsetPosition | undefined
  #batchCount = 0
  #endOffset: number
  #endsInDamage = false
  /** No segment begins inside lost offsets, where it would hide the records of a file that comes back. */
  #endsInFiller = false
  #hasReferenceGaps = false
  /** The first offset that this repair gives up. */
  #firstLost: number | undefined

  constructor(parts: OperationParts, old: Segment, source: CopySource, job: Job) {
    const { environment, dir } = parts.log
    this.#parts = parts
    this.#log = parts.log
    this.#old = old
    this.#source = source
    this.#job = job
    this.#endOffset = old.baseOffset
    this.#target = segmentOf(environment, dir, old.baseOffset, true, CLEANED_SUFFIX)
  }

  /** Returns a new, empty segment for the rest of a hole that is too large for one segment. */
  async run(beforeLastSwap?: () => Promise<void>, isCopyInParts = false): Promise<Segment | undefined> {
    this.#ensureUnchanged()
    const log = this.#log
    const end = log.segments.next(this.#old)!.baseOffset
    using producers = emptyProducers(log, log.producers.snapshots)
    let isWhole: boolean
    try {
      isWhole = await this.#copy(end)
      if (isWhole) await beforeLastSwap?.()
      this.#ensureUnchanged()
      const aborts = await this.#inSlices(reads(log.environment.files, this.#index(producers, end, isWhole)))
      await this.#target.flush(true)
      for (const stretch of this.#unreplaced) await this.#inSlices(this.#setAside(stretch))
      if (isWhole) await this.#inSlices(this.#catchUp(aborts, producers))
      this.#ensureUnchanged()
      log.environment.disk.setModified(this.#target.path, this.#old.modifiedMs)
    } catch (error) {
      this.#target.discard(log.home)
      if (!log.isClosed) log.listDamage()
      this.#ensureUnchanged()
      if (error instanceof SuspectedDamage) await this.#parts.examiner.examine(this.#old)
      throw error
    }
    return log.guard(() => {
      if (isCopyInParts) log.damage.noteHalfCopied()
      // The copy may lack the tombstones of records that a follower has just read from the old segments (ADR 14).
      if (this.#source.reference) log.purged(end)
      this.#parts.truncator.replace(this.#job, [this.#old], this.#target)
      if (this.#hasReferenceGaps) this.#setAsideOld(end)
      if (isWhole) this.#completeProducers(producers)
      const rest = isWhole ? undefined : this.#addSegmentForRest(end, producers)
      log.listDamage()
      return rest
    })
  }

  #ensureUnchanged(): void {
    this.#log.ensureOnline()
    if (this.#hasChanged)
      throw new ProtocolError(ErrorCode.OPERATION_NOT_ATTEMPTED, `${this.#log.dir} has changed during its repair`)
  }

  get #hasChanged(): boolean {
    return !this.#job.hasSlot() || this.#old.isRemoved
  }

  async #inSlices<T>(work: DiskWork<T>): Promise<T> {
    const result = await this.#log.environment.worker.run(work, { isWanted: () => !this.#hasChanged })
    this.#ensureUnchanged()
    return result as T
  }

  /** Writes the new segment file. Returns false if it is full before `end`. */
  async #copy(end: number): Promise<boolean> {
    const [old, target] = [this.#old, this.#target]
    target.removeLeftovers()
    target.create()
    const fullBytes = Math.max(segmentBytes(this.#log.config), old.sizeBytes + 1)
    for (let offset = old.baseOffset; offset < end;) {
      offset = Math.max(offset, this.#log.logStartOffset)
      if (offset >= end) break
      const stretch = old.damage.stretches.find((one) => one.start <= offset && offset < one.end)
      const isFull = target.sizeBytes >= fullBytes && this.#batchCount > 0 && !this.#endsInDamage && !this.#endsInFiller
      if (isFull && stretch?.end === end && offset > stretch.start && offset === this.#endOffset) return false
      const piece = await (stretch ? this.#source.read(offset, stretch.end) : this.#readIntact(offset, end))
      this.#ensureUnchanged()
      assert(piece.next > offset && piece.next <= end, `a copy of ${offset} to ${end} ends at ${piece.next}`)
      if (stretch) await this.#noteLosses(stretch, piece)
      const { sizeBytes } = target
      this.#write(piece)
      giveBack(this.#lent.splice(0))
      await this.#log.pace(this.#job, 'a repair', target.sizeBytes - sizeBytes)
      this.#ensureUnchanged()
      offset = piece.next
    }
    return true
  }

  async #noteLosses(stretch: Stretch, { batches, isMissing, isGivenUp }: Piece): Promise<void> {
    const lost = isGivenUp ? batches : batches.filter(isFiller)
    if (isMissing || lost.length > 0 || stretch.disowned === 'records') this.#unreplaced.add(stretch)
    for (const batch of lost) await this.#inSlices(forgetLostBatches(this.#log, batch))
    this.#firstLost ??= lost[0]?.baseOffset
  }

  async #readIntact(offset: number, segmentEnd: number): Promise<Piece> {
    let end = this.#old.damage.stretches.find(({ start }) => start > offset)?.start ?? segmentEnd
    const { reference: replica } = this.#source
    const reference = replica && offset < replica.end ? await replica.read(offset, end) : undefined
    // The log keeps its own records only at the offsets whose loss the reference has accepted.
    if (reference?.batches.some(isFiller)) end = reference.next
    else if (reference !== undefined) {
      this.#hasReferenceGaps ||=
        hasGaps(reference.batches, offset) || reference.batches.at(-1)?.nextOffset !== reference.next
      return reference
    }
    this.#ensureUnchanged()
    const options = { offset, maxBytes: COPY_BYTES, upTo: end, minOneBatch: true }
    const mark = this.#readTo?.offset === offset ? this.#readTo.position : undefined
    const slice = await this.#old.readLending(
      readBatches(this.#log, this.#old, options, mark),
      this.#log.environment.slabs,
    )
    this.#lent = slice?.records ?? []
    this.#readTo = slice?.next
    return { batches: slice?.records.flatMap((bytes) => [...batches(bytes)]) ?? [], next: slice?.next?.offset ?? end }
  }

  #write({ batches, isMissing }: Piece): void {
    const target = this.#target
    // Zeros mark the place of missing offsets. Without them a scan would see a gap of compaction.
    const buffers = isMissing ? [Buffer.alloc(BATCH_OVERHEAD)] : batches.map(({ bytes }) => bytes)
    const bytes = buffers.reduce((sum, { length }) => sum + length, 0)
    if (bytes === 0) return
    if (target.sizeBytes + bytes > MAX_SEGMENT_BYTES)
      throw new ProtocolError(ErrorCode.RECORD_LIST_TOO_LARGE, `the copy of ${this.#old.path} is larger than 2 GiB`)
    for (const batch of batches) this.#log.truncated?.beforeRepair(batch)
    target.write(target.sizeBytes, buffers, bytes)
    target.sizeBytes += bytes
    this.#log.writeBack?.add(target, this.#log)
    this.#batchCount += batches.length
    this.#endOffset = batches.at(-1)?.nextOffset ?? this.#endOffset
    this.#endsInDamage = isMissing === true
    this.#endsInFiller = batches.length > 0 && isFiller(batches.at(-1)!)
  }

  /**
   * Reads the new file back, and indexes it. Later segments up to the next producer snapshot may have been indexed
   * without the transactions in the damage, so their aborts are collected anew.
   */
  *#index(producers: ProducerState, end: number, isWhole: boolean): FilesReading<Map<Segment, AbortedTxn[]>> {
    const [log, target] = [this.#log, this.#target]
    if (isWhole && !this.#endsInDamage && this.#endOffset < end) {
      log.gaps.allow({ start: this.#endOffset, end })
      log.gaps.saveNow()
    }
    yield* replayProducers(log, producers, log.logStartOffset, target.baseOffset)
    let count = 0
    let mayHaveLostMarker = false
    const visit = (batch: BatchView): void => {
      const { partitionLeaderEpoch: epoch, baseOffset, nextOffset } = batch
      count++
      mayHaveLostMarker ||=
        baseOffset >= (this.#firstLost ?? end) && isFiller(batch) && producers.openTransactions.length > 0
      const isNew = epoch > (log.epochs.epochAt(baseOffset) ?? -1) && baseOffset >= log.logStartOffset
      if (isNew) log.epochs.correct(epoch, baseOffset, nextOffset)
    }
    const { isPartial } = producers
    const options = { intervalBytes: log.config['index.interval.bytes'], epochAt: () => undefined, visit }
    yield* rebuildIndexes(log, target, producers, options)
    if (count !== this.#batchCount) throw new SuspectedDamage(target.path, 0)
    target.close()
    if (!isWhole) {
      target.damage.dropLast()
      producers.isPartial = isPartial || target.damage.hasOffsets
    }
    if (mayHaveLostMarker) {
      // Later snapshots know a marker that the log lacks, so this replica would list other aborts than one that copies it.
      log.producers.snapshots.removeWhere((offset) => offset > this.#firstLost!)
      log.producers.isPartial = true
    }
    if (!isWhole || !this.#old.damage.hasOffsets) return new Map()
    producers.advanceTo(end)
    const snapshot = producers.snapshots.offsets.find((offset) => offset >= end) ?? log.logEndOffset
    return yield* replayTo(log, producers, log.segments.holding(snapshot)!.baseOffset)
  }

  /** True if the log's producer state lacks only what this repair brings back. */
  #completes(replayed: ProducerState): boolean {
    const { isPartial, snapshots } = this.#log.producers
    return (
      isPartial && !replayed.isPartial && this.#old.damage.hasOffsets && (snapshots.latest() ?? 0) <= replayed.endOffset
    )
  }

  /** Writes the aborts of later segments, and replays so far that `completeProducers` has little left to read. */
  *#catchUp(aborts: Map<Segment, AbortedTxn[]>, replayed: ProducerState): DiskWork {
    const { log, roller } = this.#parts
    yield* writeAborts(this.#parts, aborts)
    for (let round = 0; round < MAX_CATCH_UP_ROUNDS && this.#completes(replayed); round++) {
      if (log.segments.active.sizeBytes > COPY_BYTES) log.guard(() => roller.roll(log.logEndOffset))
      const { baseOffset } = log.segments.active
      if (replayed.endOffset >= baseOffset) return
      yield* writeAborts(this.#parts, yield* reads(log.environment.files, replayTo(log, replayed, baseOffset)))
    }
  }

  #completeProducers(replayed: ProducerState): void {
    const log = this.#log
    const { producers } = log
    if (!this.#completes(replayed)) return
    replayed.takeSnapshot()
    log.writeQueued()
    producers.loadSnapshot(log.logStartOffset, replayed.endOffset)
    runAtOnce(writeAborts(this.#parts, runFilesSync(log.environment.files, replayTo(log, producers, log.logEndOffset))))
    producers.onHighWatermark(log.highWatermark)
  }

  #addSegmentForRest(end: number, producers: ProducerState): Segment {
    const { environment, dir, segments } = this.#log
    const rest = segmentOf(environment, dir, this.#endOffset, true)
    rest.removeLeftovers()
    rest.create()
    rest.close()
    rest.damage.set([{ from: 0, to: 0, start: rest.baseOffset, end }])
    segments.replace([this.#target], this.#target, rest)
    // The repair of the new segment would otherwise replay all segments of the hole again.
    producers.writeSnapshot()
    return rest
  }

  /** A gap in the reference is compaction, unless that replica passes over its own damage as Apache Kafka may. */
  #setAsideOld(end: number): void {
    const { path: file, baseOffset, sizeBytes } = this.#old
    const { environment, dir } = this.#log
    if (sizeBytes > 0)
      environment.setAside.keep(dir, { start: baseOffset, end, reason: 'refetched' }, [{ file, baseOffset }])
  }

  *#setAside({ from, to, start, end, disowned }: Stretch): DiskWork {
    if (from === to) return
    const { environment, dir } = this.#log
    const bytes = { file: this.#old.path, baseOffset: start, copy: { from, to } }
    yield* environment.setAside.keepInSteps(dir, { start, end, reason: disowned ? 'diverged' : 'damaged' }, [bytes])
  }
}

export function* writeAborts({ log, flusher }: OperationParts, aborts: Map<Segment, AbortedTxn[]>): DiskWork {
  for (const [segment, aborted] of aborts) {
    log.guard(() => {
      segment.txnIndex.clear()
      for (const transaction of aborted) segment.txnIndex.append(transaction)
      segment.txnIndex.persist()
    })
    if (segment !== log.segments.active) flusher.ended(segment)
    yield
  }
}
