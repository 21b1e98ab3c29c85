import { decodeSegmentGaps, encodeSegmentGaps, type SegmentGap } from '../../protocol/checkpoint/segment-gaps.ts'
import { DecodeError } from '../../protocol/errors.ts'
import type { Disk } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import { replaceFileAsync } from '../base/replace-file.ts'
import { SEGMENT_GAP_FILE } from './file-names.ts'
import type { Segments } from './segments.ts'

/**
 * Tracks the offset gaps between the segments of a log. A gap caused by compaction, on this broker or on the leader, is
 * legal and is listed in the file `segment-gap-checkpoint`. Any unlisted gap is called a hole, and is taken to mean
 * that a segment file was removed or cut short (ADR 14).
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
   * Reads the offset gaps left by compaction from the file `segment-gap-checkpoint`. The caller must first check that
   * the file exists. A damaged file counts as an empty list, which may make a follower fetch records again but loses no
   * data.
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
   * Notes an offset gap that compaction has left between two segments. The next call to `save` writes it to
   * `segment-gap-checkpoint`.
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

  /** Forgets the ranges of lost records below the new start offset of the log. */
  truncateStart(startOffset: number): void {
    this.#holes = this.#holes.filter(({ to }) => to > startOffset)
  }

  /**
   * After a truncation, forgets the offset gaps above the new log end offset, and synchronously removes them from
   * `segment-gap-checkpoint`. An outdated entry in that file could make a later loss of records look like compaction.
   */
  truncateEnd(endOffset: number): void {
    const isKept = ({ to }: SegmentGap) => to <= endOffset
    this.#holes = this.#holes.filter(isKept)
    if (this.#legal.every(isKept)) return
    this.#legal = this.#legal.filter(isKept)
    this.#writes++
    this.#disk.replaceFile(this.#path, encodeSegmentGaps(this.#legal), { sync: true })
  }

  /**
   * Makes the next call to `save` create `segment-gap-checkpoint` if that file does not exist, even if there are no
   * gaps to list.
   */
  ensureFile(): void {
    if (!this.#hasFile) this.#isUnsaved = true
  }

  get isUnsaved(): boolean {
    return this.#isUnsaved
  }

  /**
   * Saves the list of offset gaps caused by compaction, if the list has unsaved changes. A gap is dropped from the list
   * if it no longer lies between two segments.
   *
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
