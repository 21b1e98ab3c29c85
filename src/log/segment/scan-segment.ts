import type { Offsets } from '../../../protocol/offsets.ts'
import { BATCH_OVERHEAD, BatchField, BatchView } from '../../../protocol/records/batch.ts'
import { hold, release, type SlabPool } from '../../base/slabs.ts'
import { eachBatch, findBatch, headerAt, type LocatedBatch, type Reading } from '../files/disk-reader.ts'
import { flippedBits } from './flipped-bits.ts'
import { MAX_RELATIVE_OFFSET } from './indexes/offset-index.ts'
import type { TruncatedBatches } from './truncated-batches.ts'

/** The bytes [from, to) of a segment file, which hold no valid batch, and the offsets [start, end) that they replace. */
export interface Stretch extends Offsets {
  readonly from: number
  readonly to: number
  /** Set if the bytes are valid batches after all, which the other replicas contradict. */
  readonly disowned?: 'records' | 'filler'
}

export interface ScanBounds {
  readonly sizeBytes: number
  readonly baseOffset: number
  /** The offset that no record of the segment reaches, if it is known. */
  readonly endOffset?: number | undefined
  /** Judges a gap before the last batch, whose base offset no later batch confirms. By default the gap is accepted. */
  readonly acceptsLastGap?: ((expected: number, batch: BatchView) => boolean) | undefined
  /** True for a log that is not known to have legal gaps. */
  readonly isDense?: boolean
  /** Valid batches that are back from before a truncation count as damage. */
  readonly truncated?: TruncatedBatches | undefined
  /** The pool of the buffers for the reads. */
  readonly slabs?: SlabPool
}

export interface Scan {
  /** The damage that has a valid batch behind it. */
  readonly stretches: readonly Stretch[]
  /** The position after the last valid batch. Later bytes are a torn write, preallocated space or damage. */
  readonly endPosition: number
  /** The offset after the last valid batch. */
  readonly endOffset: number
}

/** Receives a valid batch. `following` is the next batch of the file whose checksum is right. */
export type BatchVisitor = (batch: BatchView, position: number, following: BatchView | undefined) => void

const SEARCH_WINDOW_BYTES = 1024 * 1024
/** How often a search verifies bytes that only look like a batch. Each try may read the rest of the file. */
const MAX_FALSE_HEADERS = 256
/** Each record has its own offset delta, so even compressed batches hold fewer, unless they have gaps. */
const MAX_OFFSETS_PER_BYTE = 8

/** Verifies every batch of a segment file, and continues behind damage. `visit` must not keep a batch. */
export function* scanSegment(bounds: ScanBounds, visit: BatchVisitor = () => {}): Reading<Scan> {
  const order = new OffsetOrder(bounds, visit)
  yield* eachValidBatch(0, bounds.sizeBytes, order, bounds.slabs)
  return order.finish()
}

interface BatchSink {
  /** Returns whether a header that a search finds behind damage may be that of a batch. */
  fits(header: BatchView): boolean
  add(batch: BatchView, position: number): void
  addBroken?(header: BatchView, position: number): void
}

/** Passes on each batch with the right checksum in the bytes [from, to), also behind damage. */
export function* eachValidBatch(from: number, to: number, sink: BatchSink, slabs?: SlabPool): Reading<void> {
  const visit = (batch: BatchView, position: number): boolean => {
    if (!batch.verifyCrc()) return false
    sink.add(batch, position)
    return true
  }
  for (let at = from; at < to;) {
    at = yield* eachBatch(at, to, visit, { slabs })
    if (at < to) at = yield* findValidBatch(at, to, sink)
  }
}

/** Checks base offsets, which the checksum omits. A batch is valid once the batch after it has not contradicted it. */
class OffsetOrder implements BatchSink {
  readonly #bounds: ScanBounds
  readonly #visit: BatchVisitor
  readonly #stretches: Stretch[] = []
  #endPosition = 0
  #endOffset: number
  #hasGaps = false
  #pending: LocatedBatch | undefined
  /** Where the last damaged batch ends, if the fields of its header confirm each other. */
  #brokenEnd: { position: number; offset: number } | undefined
  /** The end offset in that batch's header, even if unconfirmed: a compacted batch has more offsets than records. */
  #claimedOffset = 0

  constructor(bounds: ScanBounds, visit: BatchVisitor) {
    this.#bounds = bounds
    this.#visit = visit
    this.#endOffset = bounds.baseOffset
  }

  fits({ baseOffset, lastOffset }: BatchView): boolean {
    const limit = Math.min(
      this.#bounds.baseOffset + MAX_RELATIVE_OFFSET + 1,
      this.#bounds.endOffset ?? Number.POSITIVE_INFINITY,
    )
    return baseOffset >= this.#endOffset && lastOffset >= baseOffset && lastOffset < limit
  }

  add(batch: BatchView, position: number): void {
    if (!this.fits(batch) || this.#bounds.truncated?.wasReplaced(batch)) return
    const before = this.#pending?.batch
    if (before !== undefined && batch.baseOffset < before.nextOffset) {
      // The two batches overlap. If the earlier one cannot have been lower, the later one is wrong. If the earlier one
      // exactly fills the gap before the later one, it is wrong itself. Otherwise neither can be trusted.
      const earliest = this.#endOffset + before.lastOffsetDelta + 1
      if (batch.baseOffset < earliest) return
      this.#keep(undefined)
      if (batch.baseOffset > earliest) return
    }
    this.#confirm(batch, position)
    this.#keep({ batch, position })
  }

  addBroken({ baseOffset, nextOffset, recordCount, sizeInBytes }: BatchView, position: number): void {
    if (baseOffset !== (this.#pending?.batch.nextOffset ?? this.#endOffset)) return
    this.#claimedOffset = nextOffset
    if (baseOffset + recordCount === nextOffset)
      this.#brokenEnd = { position: position + sizeInBytes, offset: nextOffset }
  }

  /** The pending batch outlasts the read that has brought it. */
  #keep(next: LocatedBatch | undefined): void {
    if (next) hold(next.batch.buffer)
    if (this.#pending) release(this.#pending.batch.buffer)
    this.#pending = next
  }

  #confirm(following: BatchView | undefined, followingAt: number): void {
    if (this.#pending === undefined) return
    const { batch, position } = this.#pending
    // Damage that seems to hold no offsets may have zeroed the base offset behind it. A gap then follows that batch.
    const isBeforeGap = (following?.baseOffset ?? this.#bounds.endOffset ?? 0) > batch.nextOffset
    if (position > this.#endPosition && batch.baseOffset === this.#endOffset && isBeforeGap) return
    // Damage behind a batch cannot contradict its base offset, so a first gap before it may be a flipped bit.
    const expectsNoGap = this.#bounds.isDense && !this.#hasGaps && position === this.#endPosition
    const isBeforeDamage =
      followingAt > position + batch.sizeInBytes && (following ?? this.#bounds.endOffset) !== undefined
    const isBeforeCut = following === undefined && isBeforeGap
    if (expectsNoGap && (isBeforeDamage || isBeforeCut) && flippedBits(batch.baseOffset, this.#endOffset) === 1) return
    if (position > this.#endPosition)
      this.#stretches.push({ from: this.#endPosition, to: position, start: this.#endOffset, end: batch.baseOffset })
    else if (batch.baseOffset > this.#endOffset) this.#hasGaps = true
    this.#visit(batch, position, following)
    this.#endPosition = position + batch.sizeInBytes
    this.#endOffset = batch.nextOffset
  }

  finish(): Scan {
    const last = this.#pending
    const ends = [{ position: this.#endPosition, offset: this.#endOffset }, this.#brokenEnd]
    const damagedBytes = (last?.position ?? 0) - this.#endPosition
    const highest = Math.max(this.#endOffset, this.#claimedOffset) + MAX_OFFSETS_PER_BYTE * damagedBytes
    const expected = ends.find((end) => end?.position === last?.position)?.offset ?? highest
    const isOnlyGap = last !== undefined && last.batch.baseOffset > expected && !this.#hasGaps
    if (!isOnlyGap || (this.#bounds.acceptsLastGap?.(expected, last.batch) ?? true))
      this.#confirm(undefined, this.#bounds.sizeBytes)
    this.#keep(undefined)
    return { stretches: this.#stretches, endPosition: this.#endPosition, endOffset: this.#endOffset }
  }
}

/** Returns the position of the first valid batch after the invalid bytes at `broken`, or `size` if there is none. */
function* findValidBatch(broken: number, size: number, order: BatchSink): Reading<number> {
  const header = headerAt(yield { position: broken, length: Math.min(BATCH_OVERHEAD, size - broken) }, 0)
  const claimedEnd = header !== undefined && order.fits(header) ? broken + header.sizeInBytes : broken
  if (claimedEnd > broken) order.addBroken?.(header!, broken)
  let falseHeaders = 0
  for (let at = broken; falseHeaders < MAX_FALSE_HEADERS; falseHeaders++) {
    at = yield* findHeader(at + 1, size, order)
    // The search does not recognize messages of the old formats.
    if (at > claimedEnd && claimedEnd > broken && (yield* isValidAt(claimedEnd, size))) return claimedEnd
    if (at === size) return size
    if (!(yield* isValidAt(at, size))) continue
    if (at >= claimedEnd || (yield* isOutside(broken, at, size))) return at
  }
  return claimedEnd > broken ? Math.min(claimedEnd, size) : size
}

function* findHeader(from: number, size: number, order: BatchSink): Reading<number> {
  for (let position = from; position + BATCH_OVERHEAD <= size; position += SEARCH_WINDOW_BYTES) {
    const window = yield { position, length: Math.min(SEARCH_WINDOW_BYTES + BATCH_OVERHEAD, size - position) }
    for (let magic = window.indexOf(2, BatchField.MAGIC); magic >= 0; magic = window.indexOf(2, magic + 1)) {
      const at = magic - BatchField.MAGIC
      if (at + BATCH_OVERHEAD > window.length) break
      const batch = order.fits(new BatchView(window, at, BATCH_OVERHEAD)) ? headerAt(window, at) : undefined
      if (batch === undefined || position + batch.end > size) continue
      if (batch.recordCount >= 0 && batch.recordCount <= batch.lastOffsetDelta + 1) return position + at
    }
  }
  return size
}

/** Returns whether a whole batch with the right checksum begins at `position` and ends by `size`. */
export function* isValidAt(position: number, size: number): Reading<boolean> {
  const length = (yield* findBatch(position, size, () => true))?.batch.sizeInBytes
  return length !== undefined && (yield* hasChecksum(position, length))
}

export function* hasChecksum(position: number, length: number): Reading<boolean> {
  const bytes = yield { position, length }
  return bytes.length === length && new BatchView(bytes, 0, length).verifyCrc()
}

/**
 * Judges a valid batch at `found` that lies within the length that the broken batch claims. Either that length is
 * wrong, or a record of the broken batch has a batch as its value, which must not become a part of the log.
 */
function* isOutside(broken: number, found: number, size: number): Reading<boolean> {
  if (found - broken >= BATCH_OVERHEAD && (yield* hasChecksum(broken, found - broken))) return true
  return (yield* findBatch(found, size, (batch, position) => position + batch.sizeInBytes === size)) !== undefined
}
