import { decodeSegmentGaps, encodeSegmentGaps, type SegmentGap } from '../../protocol/checkpoint/segment-gaps.ts'
import { DecodeError } from '../../protocol/errors.ts'
import type { Disk } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import { replaceFileAsync } from '../base/replace-file.ts'
import { readOrDamage } from './damage/bad-blocks.ts'
import { SEGMENT_GAP_FILE } from './file-names.ts'
import type { Segments } from './segments.ts'

/**
 * Tracks the offset gaps between segments, in order to detect lost data (ADR 14). Compaction, on this broker or on the
 * leader, leaves harmless gaps. These are listed in the file `segment-gap-checkpoint`. An unlisted gap is called a
 * hole, and is taken to mean that a segment file was removed or cut short.
 */
export class SegmentGaps {
  readonly #disk: Disk
  #path: string
  #legal: readonly SegmentGap[] = []
  /** Gaps below this offset are legal although they are not listed. It is set only while the log is loaded. */
  trustedTo = 0
  /** True if the cleaner's checkpoint lists the log. */
  wasCompacted = false
  #isUnsaved = false
  #hasFile = false
  /**
   * Counts the writes of `segment-gap-checkpoint` that have begun. If the count changes during an asynchronous write, a
   * newer write has begun, and the older write must not replace the file.
   */
  #writes = 0

  constructor(disk: Disk, dir: string) {
    this.#disk = disk
    this.#path = fileIn(dir, SEGMENT_GAP_FILE)
  }

  movedTo(dir: string): void {
    this.#path = fileIn(dir, SEGMENT_GAP_FILE)
  }

  /** Reads the existing `segment-gap-checkpoint`. Returns false if it is damaged, and then lists no gaps. */
  load(): boolean {
    this.#hasFile = true
    try {
      this.#legal = decodeSegmentGaps(readOrDamage(this.#disk, this.#path).toString())
      return true
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      return false
    }
  }

  /** Returns whether a gap is legal, rather than a hole. A gap behind invalid bytes must be listed. */
  explains(gap: SegmentGap, hasInvalidBytes: boolean): boolean {
    if (!hasInvalidBytes && gap.to <= this.trustedTo) this.allow(gap)
    return this.#legal.some((legal) => covers(legal, gap))
  }

  /** True if nothing suggests that the log has been compacted. */
  get areUnknown(): boolean {
    return !this.#hasFile && !this.#isUnsaved && this.trustedTo === 0 && !this.wasCompacted
  }

  /** Returns whether a listed gap begins at or above `offset`. */
  hasFrom(offset: number): boolean {
    return this.#legal.some(({ from }) => from >= offset)
  }

  /**
   * Notes an offset gap that compaction has left between two segments. The next call to `save` writes the gap to the
   * file `segment-gap-checkpoint`.
   */
  allow(gap: SegmentGap): void {
    if (this.#legal.some((legal) => covers(legal, gap))) return
    this.#legal = [...this.#legal.filter((legal) => !covers(gap, legal)), gap]
    this.#isUnsaved = true
  }

  /**
   * After a truncation, forgets the offset gaps above the new log end. Gaps caused by compaction are also listed in the
   * file `segment-gap-checkpoint`, which is rewritten at once. New records will reuse the truncated offsets. If those
   * records were later lost, a stale entry in the file would make the loss look like compaction.
   */
  truncateEnd(endOffset: number): void {
    const isKept = ({ to }: SegmentGap) => to <= endOffset
    if (this.#legal.every(isKept)) return
    this.#legal = this.#legal.filter(isKept)
    this.saveNow()
  }

  /** Writes and syncs the list at once, superseding any asynchronous write in progress. */
  saveNow(): void {
    this.#hasFile = true
    this.#writes++
    this.#disk.replaceFile(this.#path, encodeSegmentGaps(this.#legal), { sync: true })
  }

  /** Ensures that the file `segment-gap-checkpoint` exists after the next `save`, even if there are no gaps to list. */
  ensureFile(): void {
    if (!this.#hasFile) this.#isUnsaved = true
  }

  get isUnsaved(): boolean {
    return this.#isUnsaved
  }

  /**
   * Saves the list of offset gaps that compaction has left between segments. Gaps that no longer lie between two
   * segments or in the active one are left out. Does nothing if the list has not changed.
   * @returns true if the file was replaced, in which case the caller must sync the directory
   */
  async save(segments: Segments): Promise<boolean> {
    if (!this.#isUnsaved) return false
    this.#isUnsaved = false
    this.#hasFile = true
    this.#legal = this.#legal.filter(
      ({ from, to }) => from >= segments.active.baseOffset || (segments.holding(to)?.baseOffset ?? -1) > from,
    )
    const write = ++this.#writes
    await replaceFileAsync(
      this.#disk,
      () => this.#path,
      encodeSegmentGaps(this.#legal),
      () => this.#writes === write,
    )
    return true
  }
}

const covers = (outer: SegmentGap, inner: SegmentGap): boolean => outer.from <= inner.from && inner.to <= outer.to
