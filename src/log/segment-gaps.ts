import { decodeSegmentGaps, encodeSegmentGaps, type SegmentGap } from '../../protocol/checkpoint/segment-gaps.ts'
import { DecodeError } from '../../protocol/errors.ts'
import type { Disk } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import { replaceFileAsync } from '../base/replace-file.ts'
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
  #holes: readonly SegmentGap[] = []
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

  /**
   * Reads `segment-gap-checkpoint`, which lists the harmless offset gaps left by compaction. The file must exist. If it
   * is damaged, it is ignored. At worst, a follower then mistakes the gaps for lost records and fetches that part of
   * the log again.
   */
  load(): void {
    this.#hasFile = true
    try {
      this.#legal = decodeSegmentGaps(this.#disk.readFile(this.#path).toString())
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
    }
  }

  /** The offset ranges in which this log has lost records, in ascending order. They are detected at startup. */
  get holes(): readonly SegmentGap[] {
    return this.#holes
  }

  /** Offset at which the first range of lost records begins; undefined if no records are lost. */
  get holeOffset(): number | undefined {
    return this.#holes[0]?.from
  }

  /** Records an offset gap between two segments that was found while the log was being loaded. */
  found(gap: SegmentGap): void {
    if (!this.#legal.some((legal) => covers(legal, gap))) this.#holes = [...this.#holes, gap]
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
   * Accepts that the missing records are lost. From now on, their offset ranges are treated like gaps left by
   * compaction.
   */
  acceptHoles(): void {
    for (const hole of this.#holes) this.allow(hole)
    this.#holes = []
  }

  /**
   * Called when the log start offset advances. Stops tracking the ranges of lost records that now lie before the start
   * of the log.
   */
  truncateStart(startOffset: number): void {
    this.#holes = this.#holes.filter(({ to }) => to > startOffset)
  }

  /**
   * After a truncation, forgets the offset gaps above the new log end. Gaps caused by compaction are also listed in the
   * file `segment-gap-checkpoint`, which is rewritten at once. New records will reuse the truncated offsets. If those
   * records were later lost, a stale entry in the file would make the loss look like compaction.
   */
  truncateEnd(endOffset: number): void {
    const isKept = ({ to }: SegmentGap) => to <= endOffset
    this.#holes = this.#holes.filter(isKept)
    if (this.#legal.every(isKept)) return
    this.#legal = this.#legal.filter(isKept)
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
   * segments are left out. Does nothing if the list has not changed.
   * @returns true if the file was replaced, in which case the caller must sync the directory
   */
  async save(segments: Segments): Promise<boolean> {
    if (!this.#isUnsaved) return false
    this.#isUnsaved = false
    this.#hasFile = true
    this.#legal = this.#legal.filter(({ from, to }) => (segments.holding(to)?.baseOffset ?? -1) > from)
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
