import { EarlierBatchesWriter, type ProducerBatch } from '../../../../protocol/checkpoint/earlier-batches.ts'
import { decodeProducerSnapshot, encodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { DecodeError, ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { MAX_SEQUENCE, NO_PRODUCER_EPOCH } from '../../../../protocol/records/batch.ts'
import { parseMarker } from '../../../../protocol/records/control.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { Steps } from '../../../../protocol/steps.ts'
import { assert } from '../../../base/assert.ts'
import { inHashOrder, javaLongHash } from '../../../base/hash.ts'
import type { Logger } from '../../../base/logger.ts'
import { ageMs, type Clock } from '../../../base/time.ts'
import type { AbortedTxn } from '../../segment/indexes/txn-index.ts'
import type { Segment } from '../../segment/segment.ts'
import type { Segments } from '../../segment/segments.ts'
import type { ProducerMemory } from '../../shared/producer-memory.ts'
import { ProducerEntry, producerBatchOf, toSnapshot } from './producer-entry.ts'
import type { SnapshotFiles } from './producer-snapshots.ts'
import { ProducerUndo } from './producer-undo.ts'
import { SlicedSnapshot } from './sliced-snapshot.ts'
import { type Verification, Verifications } from './verifications.ts'

/**
 * Where an appended batch comes from. This decides which producer checks apply:
 * - `client`: the producer epoch and the sequence numbers.
 * - `coordinator` and `raft`: the producer epoch, but not the sequence numbers.
 * - `replication` (fetched from a leader, or reread in recovery): none, since the batch was accepted once already.
 */
export type AppendOrigin = 'client' | 'coordinator' | 'raft' | 'replication'

/** The largest producer epoch. It cannot be bumped any further, even by a transaction marker. */
const MAX_PRODUCER_EPOCH = 32767
/** The oldest producers are found from a sample of this size, since sorting a million would stall the broker. */
const AGE_SAMPLES = 1000

/** A transaction whose marker has been appended. */
export interface CompletedTxn extends AbortedTxn {
  isAborted: boolean
}

export interface ProducerStateOptions {
  snapshots: SnapshotFiles
  segments: Segments
  clock: Clock
  logger: Logger
  /** The time after which an idle producer is forgotten (`producer.id.expiration.ms`). */
  expirationMs: number
  /** Bounds the states of all logs together. Call `release` when this state is no longer needed. */
  memory?: ProducerMemory
}

/**
 * Tracks the producers of one partition: their recent sequence numbers, epochs and open transactions. The state
 * reflects all batches below `endOffset`. Open transactions are kept in the order of their first offsets.
 */
export class ProducerState {
  readonly snapshots: SnapshotFiles
  verifications = new Verifications()
  readonly #segments: Segments
  readonly #clock: Clock
  readonly #logger: Logger
  /** Time after which an idle producer is forgotten. */
  expirationMs: number
  #producers = new Map<number, ProducerEntry>()
  /** Apache Kafka writes a snapshot in the order of a HashMap, whose capacity never shrinks. */
  #hashCapacity = 16
  /** Maps the first offset of each open transaction to the id of its producer. */
  #ongoing = new Map<number, number>()
  /**
   * The transactions that have ended, but whose markers are not yet below the high watermark. They still hold back the
   * last stable offset. Maps each transaction's first offset to the offset of its marker.
   */
  #unreplicated = new Map<number, number>()
  #endOffset = 0
  #untrackedMarkersEnd = 0
  /** True if the state was replayed across damage. It is then never saved, so that all snapshots can be trusted. */
  isPartial = false
  /** The offset of the loaded snapshot if it had no list of earlier batches, and otherwise 0. */
  unlistedTo = 0
  /** The local start of a tiered log that has no snapshot there. An empty one must not take the place of the lost one. */
  #unknownAt = 0
  #memory: ProducerMemory | undefined
  #sliced: SlicedSnapshot | undefined
  readonly #undo: ProducerUndo

  constructor(options: ProducerStateOptions) {
    this.snapshots = options.snapshots
    this.#segments = options.segments
    this.#clock = options.clock
    this.#logger = options.logger
    this.#memory = options.memory
    this.#undo = new ProducerUndo(options.memory)
    this.expirationMs = options.expirationMs
  }

  get endOffset(): number {
    return this.#endOffset
  }

  get producers(): ReadonlyMap<number, ProducerEntry> {
    return this.#producers
  }

  knows(producerId: number): boolean {
    return this.#producers.has(producerId)
  }

  knowsSequence(producerId: number): boolean {
    return this.#producers.get(producerId)?.lacksSequence === false
  }

  /** Returns the earlier batch of which this batch is a duplicate, or undefined if there is none. */
  findDuplicate(batch: BatchView): ProducerBatch | undefined {
    return this.#producers
      .get(batch.producerId)
      ?.findDuplicate(batch.producerEpoch, batch.baseSequence, batch.lastSequence)
  }

  /**
   * Validates a batch against its producer's earlier batches in this log, and throws if the batch must be refused. The
   * producer state is not changed.
   */
  check(batch: BatchView, origin: Exclude<AppendOrigin, 'replication'>): void {
    const entry = this.#producers.get(batch.producerId)
    if (origin === 'client') this.#checkPending(entry, batch)
    if (entry === undefined) return
    if (batch.producerEpoch < entry.epoch) throw staleEpoch(batch.producerId, batch.producerEpoch, entry.epoch)
    if (batch.isControl) return
    if (origin === 'client') checkSequence(entry, batch)
    if (entry.txnFirstOffset !== undefined && !batch.isTransactional) {
      throw new ProtocolError(
        ErrorCode.INVALID_TXN_STATE,
        `producer ${batch.producerId} sent a non-transactional batch while its transaction is open`,
      )
    }
  }

  /**
   * Throws OUT_OF_ORDER_SEQUENCE_NUMBER if `batch` would overtake an earlier batch of its producer. That can happen
   * while the earlier batch waits for the coordinator to verify the transaction.
   */
  #checkPending(entry: ProducerEntry | undefined, batch: BatchView): void {
    const pending = this.verifications.get(batch.producerId)
    if (pending === undefined) return
    const isUnknown = entry === undefined || entry.epoch === NO_PRODUCER_EPOCH || entry.lacksSequence
    const least = pending.supportsEpochBump && isUnknown ? 0 : pending.lowestSequence
    if (batch.baseSequence > least) {
      throw new ProtocolError(
        ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
        `producer ${batch.producerId} sent sequence ${batch.baseSequence}, expected ${least} first`,
      )
    }
  }

  /**
   * Marks a transaction as awaiting verification by the coordinator (KIP-890). Returns undefined if the transaction is
   * already open in this partition, and so needs no verification.
   *
   * @throws ProtocolError INVALID_PRODUCER_EPOCH if the producer epoch is stale
   */
  startVerification(wanted: Verification): Verification | undefined {
    const entry = this.#producers.get(wanted.producerId)
    if (entry !== undefined && wanted.epoch < entry.epoch)
      throw staleEpoch(wanted.producerId, wanted.epoch, entry.epoch)
    if (this.hasOngoingTxn(wanted.producerId, wanted.epoch)) return undefined
    return this.verifications.start(wanted)
  }

  /**
   * Throws if the batch would begin a transaction that the coordinator has not verified. Call `check` before this
   * method, so that a stale producer epoch is reported first.
   * @param given the value that `startVerification` returned for this transaction
   */
  checkVerified(batch: BatchView, given: Verification | undefined): void {
    if (!batch.isTransactional || this.hasOngoingTxn(batch.producerId, batch.producerEpoch)) return
    if (given !== undefined && given === this.verifications.get(batch.producerId)) return
    throw new ProtocolError(
      ErrorCode.INVALID_TXN_STATE,
      `the coordinator has not verified the transaction of producer ${batch.producerId} for this partition`,
    )
  }

  /**
   * Throws if a transaction marker is stale. There are two cases:
   * - The marker comes from a former coordinator.
   * - The marker uses transaction version 2, but does not bump the open transaction's producer epoch. That version
   *   requires a bump, unless the epoch is already at its maximum.
   */
  checkMarker(batch: BatchView, coordinatorEpoch: number, transactionVersion: number): void {
    const entry = this.#producers.get(batch.producerId)
    if (entry === undefined) return
    const isOpen = entry.txnFirstOffset !== undefined
    if (transactionVersion >= 2 && batch.producerEpoch === entry.epoch && isOpen && entry.epoch < MAX_PRODUCER_EPOCH) {
      throw staleEpoch(batch.producerId, batch.producerEpoch, entry.epoch)
    }
    if (coordinatorEpoch < entry.coordinatorEpoch) {
      throw new ProtocolError(
        ErrorCode.TRANSACTION_COORDINATOR_FENCED,
        `the marker's coordinator epoch ${coordinatorEpoch} is older than the current epoch ${entry.coordinatorEpoch}`,
      )
    }
  }

  /**
   * Updates the producer state with a batch that has a producer id.
   *
   * @returns the completed transaction if the batch is a transaction marker that ends one, and otherwise undefined
   */
  update(batch: BatchView): CompletedTxn | undefined {
    this.#undo.reset(batch.nextOffset)
    return this.#apply(batch)
  }

  /** Like `update`, for a new batch. `rewindTo` can take it back until the high watermark has passed it. */
  append(batch: BatchView): CompletedTxn | undefined {
    const { nextOffset, producerId } = batch
    this.#undo.add(nextOffset, producerId, this.#producers.get(producerId))
    return this.#apply(batch)
  }

  /** The producers that have an open transaction. */
  get openTransactions(): ProducerEntry[] {
    return [...this.#ongoing.values()].flatMap((producerId) => this.#producers.get(producerId) ?? [])
  }

  /** The lowest offset that `rewindTo` takes. */
  get rewindFloor(): number {
    return this.isPartial ? Number.POSITIVE_INFINITY : this.#undo.floor
  }

  /** Takes back the batches from `endOffset` on. */
  rewindTo(endOffset: number): void {
    this.#cancelSliced()
    const ongoing = new Map(this.#ongoing)
    for (const { producerId, before } of this.#undo.takeFrom(endOffset)) {
      const entry = this.#entryFor(producerId)
      if (before === undefined) this.#remove(entry)
      else entry.restore(before)
      if (before?.txnFirstOffset !== undefined) ongoing.set(before.txnFirstOffset, producerId)
    }
    this.#ongoing = new Map([...ongoing].filter(([first]) => first < endOffset).sort(([one], [other]) => one - other))
    for (const [first, marker] of this.#unreplicated) if (marker >= endOffset) this.#unreplicated.delete(first)
    this.#endOffset = endOffset
  }

  /** Takes over the state that `other` has replayed. `other` is released, and must not be used again. */
  adopt(other: ProducerState): void {
    this.clear(other.endOffset)
    other.release()
    this.#producers = other.#producers
    this.#ongoing = other.#ongoing
    this.#unreplicated = other.#unreplicated
    this.#untrackedMarkersEnd = other.#untrackedMarkersEnd
    this.#hashCapacity = Math.max(this.#hashCapacity, other.#hashCapacity)
    this.isPartial = other.isPartial
    this.unlistedTo = other.unlistedTo
    this.#unknownAt = other.#unknownAt
    this.#memory?.adopted(this)
  }

  /** Removes batches from those that count for duplicates. */
  forgetBatches(isLost: (batch: ProducerBatch) => boolean): void {
    this.#cancelSliced()
    this.#undo.reset(this.#endOffset)
    for (const entry of this.#producers.values())
      if (entry.batches.some(isLost)) entry.batches = entry.batches.filter((batch) => !isLost(batch))
  }

  #apply(batch: BatchView): CompletedTxn | undefined {
    this.#sliced?.beforeChange(batch.producerId)
    const entry = this.#entryFor(batch.producerId)
    entry.writtenMs = this.#clock.monotonicMs()
    if (batch.isControl) return this.#applyMarker(entry, batch)
    entry.add(batch.producerEpoch, producerBatchOf(batch))
    if (!batch.isTransactional) return undefined
    this.verifications.finish(batch.producerId)
    if (entry.txnFirstOffset === undefined) {
      entry.txnFirstOffset = batch.baseOffset
      this.#ongoing.set(batch.baseOffset, batch.producerId)
    }
    return undefined
  }

  #applyMarker(entry: ProducerEntry, batch: BatchView): CompletedTxn | undefined {
    const record = batch.recordCount > 0 ? readRecords(batch).next().value : undefined
    const marker = record ? parseMarker(record) : null
    if (marker === null) return undefined
    this.verifications.finish(batch.producerId)
    const isNew = entry.epoch === NO_PRODUCER_EPOCH
    entry.moveToEpoch(batch.producerEpoch)
    if (isNew) entry.lacksSequence = this.#segments.first.baseOffset > 0
    entry.coordinatorEpoch = marker.coordinatorEpoch
    entry.lastTimestamp = batch.maxTimestamp
    const firstOffset = entry.txnFirstOffset
    if (firstOffset === undefined) return undefined
    entry.txnFirstOffset = undefined
    const lastOffset = batch.baseOffset
    this.#ongoing.delete(firstOffset)
    this.#unreplicated.set(firstOffset, lastOffset)
    const [nextOpen] = this.#ongoing.keys()
    const lastStableOffset = nextOpen ?? lastOffset + 1
    return { producerId: entry.producerId, firstOffset, lastOffset, lastStableOffset, isAborted: !marker.isCommit }
  }

  #entryFor(producerId: number): ProducerEntry {
    let entry = this.#producers.get(producerId)
    if (entry === undefined) {
      this.#memory?.adding(this)
      entry = new ProducerEntry(producerId)
      this.#producers.set(producerId, entry)
      this.#hashCapacity = Math.max(this.#hashCapacity, this.#producers.size / 0.75)
    }
    entry.activeSeconds = this.#memory?.nowSeconds ?? 0
    return entry
  }

  /** Records that the producer state now reflects all batches below `endOffset`. */
  advanceTo(endOffset: number): void {
    this.#endOffset = endOffset
  }

  /**
   * The first offset of the oldest unstable transaction. A transaction is unstable while it is open, and until the high
   * watermark has passed its marker.
   */
  get firstUnstableOffset(): number | undefined {
    if (this.#ongoing.size + this.#unreplicated.size === 0) return undefined
    let [first] = this.#ongoing.keys()
    for (const decided of this.#unreplicated.keys()) if (first === undefined || decided < first) first = decided
    return first
  }

  /**
   * A snapshot omits the transactions that have ended, even if their markers are not committed. So
   * `firstUnstableOffset` may be too high until the high watermark has reached this offset.
   */
  get untrackedMarkersEnd(): number {
    return this.#untrackedMarkersEnd
  }

  /** Stops tracking the completed transactions whose markers are now below the high watermark. */
  onHighWatermark(highWatermark: number): void {
    this.#undo.forgetBelow(highWatermark)
    for (const [firstOffset, lastOffset] of this.#unreplicated) {
      if (lastOffset < highWatermark) this.#unreplicated.delete(firstOffset)
    }
  }

  /** Returns whether the producer has a transaction open in exactly this epoch. */
  hasOngoingTxn(producerId: number, epoch: number): boolean {
    const entry = this.#producers.get(producerId)
    return entry?.txnFirstOffset !== undefined && entry.epoch === epoch
  }

  /** Removes producers that have been idle for too long and have no transaction open. */
  removeExpired(): void {
    const [wallMs, monotonicMs] = [this.#clock.wallMs(), this.#clock.monotonicMs()]
    this.verifications.removeOlderThan(wallMs - this.expirationMs)
    for (const entry of this.#producers.values()) {
      if (this.#isExpired(entry.txnFirstOffset, monotonicMs - entry.writtenMs, wallMs - entry.lastTimestamp))
        this.#remove(entry)
    }
  }

  /**
   * Removes up to `count` of the producers whose last batches are oldest. Producers with an open transaction stay, and
   * so do those that were active after the given time.
   */
  dropOldest(count: number, activeUpToSeconds: number): void {
    const idle: ProducerEntry[] = []
    for (const entry of this.#producers.values())
      if (entry.txnFirstOffset === undefined && entry.activeSeconds <= activeUpToSeconds) idle.push(entry)
    const stride = Math.ceil(idle.length / AGE_SAMPLES)
    const sample = idle.filter((_, index) => index % stride === 0).sort(oldestFirst)
    const newest = sample[Math.ceil((count - 1) / stride)]
    const oldest = newest ? idle.filter((entry) => oldestFirst(entry, newest) <= 0) : idle
    for (const entry of oldest.slice(0, count)) this.#remove(entry)
  }

  #remove({ producerId }: ProducerEntry): void {
    this.#sliced?.expired(producerId)
    this.#producers.delete(producerId)
    this.#memory?.removed()
  }

  /** Takes these states out of the broker's count. */
  release(): void {
    this.#undo.reset(this.#endOffset)
    this.#memory?.release(this)
    this.#memory = undefined
  }

  [Symbol.dispose](): void {
    this.release()
  }

  /** Apache Kafka asks only for the age of the last record, and so forgets a producer in the middle of a backfill. */
  #isExpired(txnFirstOffset: number | undefined, idleMs: number, recordAgeMs: number): boolean {
    return txnFirstOffset === undefined && Math.min(idleMs, recordAgeMs) >= this.expirationMs
  }

  clear(endOffset: number): void {
    this.#cancelSliced()
    this.#memory?.release(this)
    this.#undo.reset(endOffset)
    this.#producers = new Map()
    this.#ongoing.clear()
    this.#unreplicated.clear()
    this.#untrackedMarkersEnd = 0
    this.isPartial = false
    this.unlistedTo = this.#unknownAt = 0
    this.#endOffset = endOffset
  }

  /** Writes a producer snapshot file if the log has grown since the previous snapshot. */
  takeSnapshot(): void {
    if (this.#endOffset > (this.snapshots.latest() ?? this.#unknownAt)) this.writeSnapshot()
  }

  /** Writes a snapshot even if there is a newer one. */
  writeSnapshot(): void {
    if (this.isPartial) return
    this.#cancelSliced()
    const ids = inHashOrder([...this.#producers.keys()], javaLongHash, this.#hashCapacity)
    const bytes = encodeProducerSnapshot(ids.map((id) => toSnapshot(this.#producers.get(id)!)))
    const earlier = new EarlierBatchesWriter()
    for (const { producerId, batches } of this.#producers.values()) earlier.add(producerId, batches)
    this.snapshots.write(this.#endOffset, bytes, earlier.finish(bytes))
  }

  /**
   * Writes a producer snapshot in small steps, so that appends can continue in between. The snapshot is dropped if
   * another one is already being written, or if the log is truncated meanwhile. Dropping it is safe, since recovery can
   * start from an older snapshot.
   */
  *takeSnapshotInSteps(): Steps<void> {
    if (this.isPartial || this.#sliced !== undefined || this.#endOffset <= (this.snapshots.latest() ?? 0)) return
    const sliced = new SlicedSnapshot(this.#endOffset, this.#producers)
    this.#sliced = sliced
    for (const bytes of sliced.write(this.snapshots)) {
      yield bytes
      if (this.#sliced !== sliced) return
    }
    this.#sliced = undefined
  }

  #cancelSliced(): void {
    if (this.#sliced !== undefined) this.snapshots.removeIncomplete(this.#sliced.offset)
    this.#sliced = undefined
  }

  /**
   * Loads the newest producer snapshot at or below `endOffset`. An unreadable snapshot is deleted, and the previous
   * snapshot is tried instead.
   * @returns the offset from which the caller must replay the log to bring the producer state up to date
   */
  loadSnapshot(logStartOffset: number, endOffset: number): number {
    for (;;) {
      const offset = this.snapshots.latest(endOffset)
      if (offset === undefined) {
        this.clear(logStartOffset)
        const firstBase = this.#segments.all[0]?.baseOffset ?? 0
        if (logStartOffset < firstBase) this.#unknownAt = firstBase
        return logStartOffset
      }
      try {
        this.restore(offset, this.snapshots.read(offset))
        return offset
      } catch (error) {
        if (!(error instanceof DecodeError)) throw error
        this.snapshots.removeUnreadable(offset, error, this.#logger)
      }
    }
  }

  /**
   * Returns a function for the time that has at least passed since the batch at an offset was stored. A snapshot has no
   * such time, but the batch's segment, and each later one, was modified no earlier.
   */
  #idleTimes(): (offset: number) => number {
    const ages = new Map<Segment, number>()
    const ageOf = ({ modifiedMs }: Segment): number => Math.max(0, ageMs(this.#clock, modifiedMs))
    return (offset) => ages.getOrInsertComputed(this.#segments.holding(offset) ?? this.#segments.first, ageOf)
  }

  restore(offset: number, bytes: Buffer): void {
    const entries = decodeProducerSnapshot(bytes)
    const earlier = this.snapshots.earlierBatches.read(offset, bytes, this.#logger)
    this.clear(offset)
    if (earlier === undefined) this.unlistedTo = offset
    const [wallMs, monotonicMs, idleSince] = [this.#clock.wallMs(), this.#clock.monotonicMs(), this.#idleTimes()]
    for (const row of [...entries].sort((a, b) => a.currentTxnFirstOffset - b.currentTxnFirstOffset)) {
      const txnFirstOffset = row.currentTxnFirstOffset >= 0 ? row.currentTxnFirstOffset : undefined
      if (row.coordinatorEpoch >= 0) this.#untrackedMarkersEnd = offset
      const idleMs = idleSince(row.lastOffset)
      if (this.#isExpired(txnFirstOffset, idleMs, wallMs - row.timestamp)) continue
      const entry = this.#entryFor(row.producerId)
      entry.writtenMs = monotonicMs - idleMs
      const { lastSequence, lastOffset, offsetDelta, timestamp } = row
      entry.epoch = row.epoch
      const last = { lastSequence, lastOffset, offsetDelta, timestamp }
      if (lastOffset >= 0) entry.batches = earlier?.get(row.producerId)?.concat(last) ?? [last]
      else
        entry.lacksSequence =
          row.coordinatorEpoch >= 0 && txnFirstOffset === undefined && this.#segments.first.baseOffset > 0
      entry.lastTimestamp = timestamp
      entry.coordinatorEpoch = row.coordinatorEpoch
      entry.txnFirstOffset = txnFirstOffset
      if (txnFirstOffset !== undefined) this.#ongoing.set(txnFirstOffset, row.producerId)
    }
    assert(this.#endOffset === offset, 'the restored producer state does not end at its snapshot')
  }
}

/** A marker that bumps the epoch leaves no batch, and so no offset. Such producers are ordered by their ids. */
const oldestFirst = (one: ProducerEntry, other: ProducerEntry): number =>
  one.lastOffset - other.lastOffset || one.producerId - other.producerId

/**
 * Throws unless the batch begins with the producer's next sequence number. That number is 0 in a new epoch, and wraps
 * around to 0 after the largest sequence number.
 */
function checkSequence(entry: ProducerEntry, batch: BatchView): void {
  const first = batch.baseSequence
  if (entry.epoch === NO_PRODUCER_EPOCH || (entry.lacksSequence && batch.producerEpoch === entry.epoch)) return
  const last = batch.producerEpoch === entry.epoch ? entry.lastSequence : -1
  if (first === last + 1 || (first === 0 && last === MAX_SEQUENCE)) return
  throw new ProtocolError(
    ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
    `producer ${batch.producerId} epoch ${batch.producerEpoch} sent sequence ${first} after ${last}`,
  )
}

function staleEpoch(producerId: number, epoch: number, known: number): ProtocolError {
  return new ProtocolError(
    ErrorCode.INVALID_PRODUCER_EPOCH,
    `epoch ${epoch} of producer ${producerId} is older than its current epoch ${known}`,
  )
}
