import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { AssertionFailure } from '../../base/assert.ts'
import type { Offset } from '../../base/brand.ts'
import type { Disk } from '../../base/disk.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import { EMPTY_IMAGE, type MetadataImage } from '../../metadata/image.ts'
import { record } from '../../metadata/record.ts'
import type { EpochEnd } from '../../raft/types.ts'
import { decodeBatches } from '../batches.ts'
import { decodeSnapshot, recordsOf } from '../snapshot.ts'
import { type Run, readPart, type Survey } from './survey.ts'

/** The offsets from `start` up to, but not including, `end`. */
interface OffsetRange {
  readonly start: Offset
  readonly end: Offset
}

export interface Salvaged {
  readonly image: MetadataImage
  readonly end: EpochEnd
  /** The offsets below `end` that no copy has. */
  readonly missing: readonly OffsetRange[]
  /** The number of intact records that refer to missing ones, and were left out. */
  readonly orphans: number
}

interface Piece extends OffsetRange {
  readonly run: Run
}

/** Builds the newest metadata that one or more damaged copies of a log have together. */
export function salvage(disk: Disk, copies: readonly Survey[]): Salvaged {
  const snapshot = newestSnapshot(copies)
  const builder = new ImageBuilder()
  if (snapshot.endOffset > 0) builder.add(recordsOf(decodeSnapshot(disk.readFile(snapshot.file!))))
  const missing: OffsetRange[] = []
  let reached: EpochEnd = { epoch: snapshot.epoch, endOffset: snapshot.endOffset }
  for (const { run, start, end } of piecesAfter(snapshot, copies)) {
    if (start > reached.endOffset) {
      missing.push({ start: reached.endOffset, end: start })
      builder.skipGap()
    }
    for (const batch of decodeBatches(readPart(disk, run.segment, run.from, run.to - run.from)))
      if (!batch.control && batch.lastOffset >= start && batch.lastOffset < end) builder.add(batch.records)
    reached = { epoch: run.epoch, endOffset: end }
  }
  return { image: builder.settle(), end: reached, missing, orphans: builder.orphans }
}

export const newestSnapshot = (copies: readonly Survey[]): Survey['snapshot'] =>
  copies.map((copy) => copy.snapshot).sort(newestFirst)[0]!

const newestFirst = (one: EpochEnd, other: EpochEnd): number =>
  other.epoch - one.epoch || other.endOffset - one.endOffset

/**
 * Walks back from the most up-to-date run. It stays within one copy as far as possible, because another copy may have
 * records at the same offsets that were never committed.
 */
function piecesAfter(snapshot: EpochEnd, copies: readonly Survey[]): Piece[] {
  const usable = copies
    .flatMap((copy) => copy.runs.map((run) => ({ ...run, copy })))
    .filter(
      ({ isSuspect, epoch, endOffset }) => !isSuspect && epoch >= snapshot.epoch && endOffset > snapshot.endOffset,
    )
    .sort(newestFirst)
  const pieces: Piece[] = []
  let start = Number.POSITIVE_INFINITY
  for (let run = usable[0]; run !== undefined && start > snapshot.endOffset;) {
    const { copy, epoch, startOffset, endOffset } = run
    const end = Math.min(endOffset, start)
    start = Math.max(startOffset, snapshot.endOffset)
    pieces.push({ run, start, end })
    const earlier = usable.filter((other) => other.startOffset < startOffset && other.epoch <= epoch)
    run = earlier.find((other) => other.copy === copy && other.endOffset === startOffset) ?? earlier[0]
  }
  return pieces.reverse()
}

/** Replays records as the metadata loader does, but goes on after a gap. */
class ImageBuilder {
  orphans = 0
  #image = EMPTY_IMAGE
  #delta = new MetadataDelta(EMPTY_IMAGE)
  #transaction: MetadataRecord[] | undefined
  #hasGap = false

  add(records: readonly MetadataRecord[]): void {
    for (const next of records) {
      if (next.type === 'BeginTransactionRecord') this.#transaction = []
      else if (next.type === 'AbortTransactionRecord') this.#transaction = undefined
      else if (next.type === 'EndTransactionRecord') this.#endTransaction()
      else if (this.#transaction) this.#transaction.push(next)
      else this.#replay(next)
    }
  }

  /** The end of an open transaction may lie in the gap, so its records count. */
  skipGap(): void {
    this.settle()
    this.#hasGap = true
    this.#endTransaction()
  }

  settle(): MetadataImage {
    this.#image = this.#delta.apply(0, 0)
    this.#delta = new MetadataDelta(this.#image)
    return this.#image
  }

  #endTransaction(): void {
    for (const next of this.#transaction ?? []) this.#replay(next)
    this.#transaction = undefined
  }

  #replay(next: MetadataRecord): void {
    if (!this.#hasGap) this.#delta.replay(next)
    else if (next.type !== 'NoOpRecord') this.#replayIfPossible(next)
  }

  #replayIfPossible(next: MetadataRecord): void {
    // A name is used again only after a deletion, which then lies in the gap.
    const deleted = next.type === 'TopicRecord' ? this.#image.topics.byName.get(next.value.name) : undefined
    try {
      if (deleted) this.#delta.replay(record('RemoveTopicRecord', 0, { topicId: deleted.id }))
      this.#delta.replay(next)
      this.settle()
    } catch (error) {
      // The replay asserts that the topic or broker of a record exists, which a gap makes untrue.
      if (!(error instanceof AssertionFailure)) throw error
      this.orphans++
      this.#delta = new MetadataDelta(this.#image)
    }
  }
}
