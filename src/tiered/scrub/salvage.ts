// Finds what is intact of a lost or damaged segment, and plans a segment that has just that.
import {
  decodeProducerSnapshot,
  encodeProducerSnapshot,
  type ProducerEntry,
} from '../../../protocol/checkpoint/producer-snapshot.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { BATCH_OVERHEAD, type BatchView } from '../../../protocol/records/batch.ts'
import { buildMarker, parseMarker } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { release } from '../../base/slabs.ts'
import { headerAt } from '../../log/files/disk-reader.ts'
import type { OffsetPosition } from '../../log/segment/indexes/offset-index.ts'
import { type AbortedTxn, decodeTxnIndex } from '../../log/segment/indexes/txn-index.ts'
import { producerBatchOf } from '../../log/state/producers/producer-entry.ts'
import type { TieringContext } from '../context.ts'
import { unlessLost } from '../failures.ts'
import type { Catalog, RemoteSegment } from '../metadata/catalog.ts'
import { type Epochs, pieceAt } from '../metadata/lineage.ts'
import { loadTxnIndex } from '../read/cached-store.ts'
import { LOG } from '../store/segment-store.ts'
import { readVerified } from '../verified-batches.ts'
import { loadSnapshot, READ_BYTES, sourceOf } from './verify.ts'

export const INDEX_INTERVAL_BYTES = 64 * 1024
const MAGIC_AT = 16
/** A new leader serves no client while it downloads them. */
const MAX_REPLAYED_SEGMENTS = 3
const REPLAY_PAUSE_MS = { first: 1000, max: 15 * 60_000 }

/** Offsets of a log. `segment` had them, unless none is listed. */
export interface Wreck extends Offsets {
  readonly log: Catalog
  readonly epochs: Epochs
  readonly segment: RemoteSegment | undefined
}

/** Yields batches from elsewhere for offsets that a segment has lost, and the same ones each time. */
export type Filler = (hole: Offsets) => AsyncIterable<BatchView>

export interface Salvage {
  readonly wreck: Wreck
  readonly lost: Offsets[]
  /** The new segment: runs of intact batches in the old one, markers that replace lost ones, and a filler's batches. */
  readonly parts: (Buffer | { readonly from: OffsetPosition; end: number } | (() => AsyncIterable<BatchView>))[]
  /** The places of some batches in the new segment. */
  readonly index: OffsetPosition[]
  readonly aborts: readonly AbortedTxn[]
  /** The producer state at the end. If the stored one is lost, it has only the open transactions. */
  readonly snapshot: Buffer
  readonly sizeBytes: number
  readonly maxTimestampMs: number
}

export async function salvage(context: TieringContext, wreck: Wreck, filler?: Filler): Promise<Salvage> {
  const earlier = segmentBefore(wreck)
  return salvageAfter(context, wreck, await unlessLost(earlier && loadSnapshot(context, earlier)), filler)
}

export interface Producers {
  readonly snapshot: Buffer | undefined
  /** False if a transaction may be open that the snapshot lacks. Its records would count as committed. */
  readonly isComplete: boolean
}

type StoredPart = Pick<Wreck, 'log' | 'epochs'> & { readonly logStartOffset: number }

const failedReplays = new WeakMap<RemoteSegment, { readonly atMs: number; readonly pauseMs: number }>()

/**
 * Like `producersAfter`, but returns undefined for an incomplete state. Callers repeat it until an operator acts, so it
 * downloads segments again only at growing intervals.
 */
export async function allProducersAfter(
  context: TieringContext,
  part: StoredPart,
  segment: RemoteSegment,
): Promise<Buffer | undefined> {
  const { clock } = context
  const failed = failedReplays.get(segment)
  const isDue = failed === undefined || clock.monotonicMs() - failed.atMs >= failed.pauseMs
  const { snapshot, isComplete } = await producersAfter(context, part, segment, isDue ? MAX_REPLAYED_SEGMENTS : 0)
  if (isComplete) return snapshot
  const pauseMs = failed ? Math.min(2 * failed.pauseMs, REPLAY_PAUSE_MS.max) : REPLAY_PAUSE_MS.first
  if (isDue) failedReplays.set(segment, { atMs: clock.monotonicMs(), pauseMs })
  return undefined
}

/** Returns the producer state at the end of a segment, which it reads if the snapshot is lost. */
export async function producersAfter(
  context: TieringContext,
  { log, epochs, logStartOffset }: StoredPart,
  segment: RemoteSegment,
  mayRead = MAX_REPLAYED_SEGMENTS,
): Promise<Producers> {
  const stored = await unlessLost(loadSnapshot(context, segment))
  if (stored !== undefined || mayRead === 0) return { snapshot: stored, isComplete: stored !== undefined }
  const wreck = { log, epochs, logStartOffset, segment, start: segment.startOffset, end: segment.endOffset + 1 }
  const earlier = segmentBefore(wreck)
  const before = earlier && (await producersAfter(context, wreck, earlier, mayRead - 1))
  const { snapshot, hasAllOpen } = await salvageAfter(context, wreck, before?.snapshot)
  return { snapshot, isComplete: hasAllOpen && (wreck.start <= logStartOffset || before?.isComplete === true) }
}

const segmentBefore = ({ log, epochs, start }: Wreck): RemoteSegment | undefined =>
  pieceAt(log, epochs, start - 1)?.segment

async function salvageAfter(
  context: TieringContext,
  wreck: Wreck,
  before: Buffer | undefined,
  filler?: Filler,
): Promise<Salvage & { readonly hasAllOpen: boolean }> {
  const { segment, start, end } = wreck
  const txnIndex = segment?.txnIndexEmpty
    ? Buffer.alloc(0)
    : await unlessLost(segment && loadTxnIndex(context, segment))
  const aborts =
    txnIndex && decodeTxnIndex(txnIndex).filter(({ lastOffset }) => start <= lastOffset && lastOffset < end)
  const plan = new Plan(wreck, before, aborts, filler)
  if (segment !== undefined) {
    const listed = (await context.store.list(segment)).find(({ segmentId }) => segmentId === segment.segmentId)
    const stored = { ...segment, sizeBytes: Math.min(segment.sizeBytes, listed?.sizes.get(LOG) ?? 0) }
    await addIntact(context, stored, plan)
    if (stored.sizeBytes < segment.sizeBytes) plan.isAfterDamage = true
  }
  const saved = await plan.finish()
  const atEnd = segment?.endOffset === end - 1 ? await unlessLost(loadSnapshot(context, segment)) : undefined
  return { ...saved, wreck, snapshot: atEnd ?? saved.snapshot, hasAllOpen: plan.hasAllOpen }
}

async function addIntact(context: TieringContext, segment: RemoteSegment, plan: Plan): Promise<void> {
  const source = sourceOf(context, segment)
  for (let at = { offset: segment.startOffset, position: 0 }; at.position < segment.sizeBytes;) {
    const read = await unlessLost(readVerified(source, segment, at, plan.isAfterDamage ? 1 : READ_BYTES))
    if (read === undefined) {
      plan.isAfterDamage = true
      at = { ...at, position: await nextHeader(context, segment, at) }
      continue
    }
    for (const batch of read.batches) await plan.add(batch, at.position + batch.start)
    release(read.bytes)
    at = read.next
  }
}

/** Returns the next position at which a batch of this segment could begin, or the segment's end. */
async function nextHeader(context: TieringContext, segment: RemoteSegment, after: OffsetPosition): Promise<number> {
  for (let from = after.position + 1; from + BATCH_OVERHEAD <= segment.sizeBytes; from += READ_BYTES) {
    const length = Math.min(READ_BYTES + BATCH_OVERHEAD, segment.sizeBytes - from)
    const bytes = await unlessLost(sourceOf(context, segment)(from, length))
    if (bytes === undefined) break
    for (let at = bytes.indexOf(2, MAGIC_AT); at >= 0; at = bytes.indexOf(2, at + 1)) {
      const batch = headerAt(bytes, at - MAGIC_AT)
      if (batch !== undefined && batch.baseOffset >= after.offset && batch.lastOffset <= segment.endOffset)
        return from + batch.start
    }
  }
  return segment.sizeBytes
}

export const entryOf = (batch: BatchView): ProducerEntry => ({
  producerId: batch.producerId,
  epoch: batch.producerEpoch,
  ...producerBatchOf(batch),
  coordinatorEpoch: -1,
  currentTxnFirstOffset: batch.baseOffset,
})

class Plan {
  isAfterDamage: boolean
  readonly #wreck: Wreck
  readonly #filler: Filler | undefined
  readonly #lost: Offsets[] = []
  readonly #parts: Salvage['parts'] = []
  readonly #index: OffsetPosition[] = []
  /** Undefined if the transaction index is lost. It is then rebuilt, and what is open at a loss counts as aborted. */
  readonly #storedAborts: readonly AbortedTxn[] | undefined
  readonly #aborts: AbortedTxn[] = []
  readonly #open = new Map<number, number>()
  /** The open transactions since the last gap, in which a marker may have been lost. */
  readonly #surelyOpen = new Map<number, ProducerEntry>()
  #offset: number
  #sizeBytes = 0

  constructor(
    wreck: Wreck,
    snapshotBefore: Buffer | undefined,
    storedAborts: readonly AbortedTxn[] | undefined,
    filler: Filler | undefined,
  ) {
    this.#filler = filler
    this.#wreck = wreck
    this.#offset = wreck.start
    this.#storedAborts = storedAborts
    this.isAfterDamage = wreck.segment === undefined
    for (const entry of snapshotBefore ? decodeProducerSnapshot(snapshotBefore) : [])
      if (entry.currentTxnFirstOffset >= 0) this.#noteOpen(entry)
  }

  /** False if a transaction was open at a gap, and no marker of it has followed. */
  get hasAllOpen(): boolean {
    return this.#open.entries().every(([id, first]) => this.#surelyOpen.get(id)?.currentTxnFirstOffset === first)
  }

  #noteOpen(entry: ProducerEntry): void {
    const { producerId } = entry
    const { currentTxnFirstOffset } = this.#surelyOpen.get(producerId) ?? entry
    if (!this.#open.has(producerId)) this.#open.set(producerId, currentTxnFirstOffset)
    this.#surelyOpen.set(producerId, { ...entry, currentTxnFirstOffset })
  }

  async add(batch: BatchView, position: number): Promise<void> {
    const { baseOffset, lastOffset, producerId, sizeInBytes } = batch
    if (lastOffset >= this.#wreck.end) return
    await this.#skipTo(baseOffset)
    if (baseOffset < this.#wreck.start) return
    const last = this.#parts.at(-1)
    if (last !== undefined && 'end' in last && last.end === position) last.end += sizeInBytes
    else this.#parts.push({ from: { offset: baseOffset, position }, end: position + sizeInBytes })
    this.#place(batch)
    this.#offset = lastOffset + 1
    if (batch.isControl) {
      for (const record of readRecords(batch))
        this.#end(producerId, lastOffset, parseMarker(record)?.isCommit === false)
    } else if (batch.isTransactional) this.#noteOpen(entryOf(batch))
  }

  #place({ lastOffset, sizeInBytes }: BatchView): void {
    if (this.#sizeBytes - (this.#index.at(-1)?.position ?? 0) > INDEX_INTERVAL_BYTES)
      this.#index.push({ offset: lastOffset, position: this.#sizeBytes })
    this.#sizeBytes += sizeInBytes
  }

  async finish(): Promise<Omit<Salvage, 'wreck'>> {
    await this.#skipTo(this.#wreck.end)
    const aborts = this.#storedAborts ?? this.#aborts
    const maxTimestampMs = this.#wreck.segment?.maxTimestampMs ?? 0
    return {
      snapshot: encodeProducerSnapshot([...this.#surelyOpen.values()]),
      maxTimestampMs,
      lost: this.#lost,
      parts: this.#parts,
      index: this.#index,
      aborts,
      sizeBytes: this.#sizeBytes,
    }
  }

  #end(producerId: number, lastOffset: number, isAborted: boolean): void {
    const firstOffset = this.#open.get(producerId)
    this.#open.delete(producerId)
    this.#surelyOpen.delete(producerId)
    const lastStableOffset = Math.min(lastOffset + 1, ...this.#open.values())
    if (isAborted && firstOffset !== undefined)
      this.#aborts.push({ producerId, firstOffset, lastOffset, lastStableOffset })
  }

  /** Without its abort marker, a consumer would drop the producer's next transaction too. */
  async #skipTo(end: number): Promise<void> {
    const start = this.#offset
    const isLost = this.isAfterDamage && start < end
    this.isAfterDamage = false
    if (start < end) this.#surelyOpen.clear()
    if (!isLost) return
    this.#lost.push({ start, end })
    const ended =
      this.#storedAborts?.filter(({ lastOffset }) => start <= lastOffset && lastOffset < end) ??
      [...this.#open.keys()].slice(0, end - start).map((producerId, i) => ({ producerId, lastOffset: start + i }))
    let next = start
    for (const { producerId, lastOffset: baseOffset } of ended) {
      await this.#fill({ start: next, end: baseOffset })
      next = baseOffset + 1
      const header = { producerId, producerEpoch: 0, coordinatorEpoch: 0, partitionLeaderEpoch: -1, timestamp: -1 }
      const marker = buildMarker({ ...header, baseOffset, isCommit: false })
      this.#parts.push(marker)
      this.#sizeBytes += marker.length
      this.#end(producerId, baseOffset, true)
    }
    await this.#fill({ start: next, end })
  }

  /** The batches are read again for the upload, since a hole can be as large as its segment. */
  async #fill(hole: Offsets): Promise<void> {
    const filler = this.#filler
    if (filler === undefined || hole.start === hole.end) return
    for await (const batch of filler(hole)) this.#place(batch)
    this.#parts.push(() => filler(hole))
  }
}
