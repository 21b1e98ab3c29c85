import type { GapList } from '../../../../protocol/checkpoint/segment-gaps.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import { SIDE_FILES } from '../../file-names.ts'
import { type LogHome, SideFile } from '../../files/side-file.ts'
import type { Segment } from '../../segment/segment.ts'
import type { Segments } from '../../segment/segments.ts'
import type { LogFacts } from '../load/log-facts.ts'
import { UncheckedGaps } from './unchecked-gaps.ts'

/**
 * Lists the gaps that compaction, on this broker or on the leader, has left between segments (ADR 14). A log with more
 * than one segment has `segment-gap-checkpoint` even without gaps. If that file is verified and up to date, any other
 * gap is a hole: a segment was removed or cut short. Otherwise only the other replicas can tell.
 *
 * Two kinds of entries without offsets expose a copy from another time than the segments. `END END` says where the last
 * compaction has ended. In a compacted log, `BASE+BYTES+1 BASE` names each segment, the active one with 0 bytes.
 */
export class SegmentGaps {
  /** Gaps below this offset are legal although they are not listed. It is set only while the log is loaded. */
  trustedTo = 0
  /** The list may lack legal gaps below this offset. Until `endDoubt`, it is saved without its checksum. */
  doubtedTo = 0
  /** It lacks none that end by this offset. */
  doubtedFrom = 0
  /** True if the log has been compacted here, which may have left gaps inside its segments. */
  wasCompacted = false
  /** False for the metadata log, which has no legal gaps. */
  needsFile = true
  readonly unchecked: UncheckedGaps
  readonly #file: SideFile<GapList>
  readonly #segments: Segments
  /** The sizes of the segments that the file has named at the start, by base offset. */
  #named: ReadonlyMap<number, number> | undefined
  #namesSegments = false
  #legal: readonly Offsets[] = []
  #trusted: Offsets[] | undefined
  #compactedTo = 0
  #namesCompaction = false
  #isUnsaved = false

  constructor(home: LogHome, segments: Segments) {
    this.#segments = segments
    this.#file = new SideFile(home, SIDE_FILES.gaps)
    this.unchecked = new UncheckedGaps(home)
  }

  /** Returns whether the file has the right checksum, or is missing from a log that needs none. */
  load(names: ReadonlySet<string>): boolean {
    const list = this.#file.read(names)
    const entries = list?.gaps ?? []
    this.#legal = entries.filter(({ start, end }) => start < end)
    const compaction = entries.find(({ start, end }) => start === end)
    this.#compactedTo = compaction?.end ?? 0
    this.#namesCompaction = compaction !== undefined
    const named = entries.filter(({ start, end }) => start > end)
    // The topic's settings are not known yet, and a list without names would pass for current at any later time.
    this.#namesSegments = named.length > 0 || (!list?.isVerified && this.#segments.count > 1)
    if (named.length > 0) this.#named = new Map(named.map(({ start, end }) => [end, start - end - 1]))
    return list?.isVerified ?? (this.#segments.count < 2 && !this.#file.exists)
  }

  /** Earlier releases wrote neither `END END` nor `cleaner-offset-checkpoint` before the first compaction. */
  isOfLastCompaction({ compactedTo, hasCompactions }: Pick<LogFacts, 'compactedTo' | 'hasCompactions'>): boolean {
    return this.#compactedTo === compactedTo && (hasCompactions || !this.#namesCompaction)
  }

  /** Returns whether the file is from before the compaction that has ended at `offset`. */
  predates(offset: number): boolean {
    return this.#file.exists && this.#compactedTo < offset
  }

  /** The segments that the file lacks, or has with another size. There are none if it names no segments at all. */
  get unnamedSegments(): Segment[] {
    const named = this.#named
    if (named === undefined) return []
    return this.#segments.all.filter((one) =>
      one === this.#segments.active ? !named.has(one.baseOffset) : named.get(one.baseOffset) !== one.sizeBytes,
    )
  }

  hasShrunk({ baseOffset, sizeBytes }: Segment): boolean {
    return sizeBytes < (this.#named?.get(baseOffset) ?? 0)
  }

  /** Returns whether the file names a segment between these two neighbours. */
  namesBetween(one: Segment, next: Segment): boolean {
    return [...(this.#named?.keys() ?? [])].some((base) => one.baseOffset < base && base < next.baseOffset)
  }

  /** The base offset of the segment that was active when the file was written. Read it only if there are `unnamedSegments`. */
  get lastNamedBase(): number {
    return [...this.#named!.keys()].at(-1)!
  }

  /** Follows the topic's cleanup policy. */
  setCompacted(isCompacted: boolean): void {
    if (isCompacted !== this.#namesSegments && this.#segments.count > 1) this.segmentsChanged(isCompacted)
  }

  /** Call it when a segment begins or is replaced. The file exists after the next `save`, even without gaps. */
  segmentsChanged(isCompacted: boolean): void {
    if (!this.needsFile) return
    this.#isUnsaved ||= isCompacted || this.#namesSegments || !this.#file.exists
    this.#namesSegments = isCompacted
  }

  /** Notes where a compaction has ended. The list must be saved before `cleaner-offset-checkpoint` gets that offset. */
  noteCompaction(offset: number): void {
    this.#isUnsaved ||= offset !== this.#compactedTo
    this.#compactedTo = offset
  }

  /** Returns whether a gap is legal, rather than a hole. A gap behind invalid bytes must be listed. */
  explains(gap: Offsets, hasInvalidBytes: boolean): boolean {
    if (this.has(gap)) return true
    if (hasInvalidBytes || gap.end > this.trustedTo) return false
    this.#trusted ??= []
    this.#trusted.push(gap)
    this.allow(gap)
    return true
  }

  /** Returns the gaps that only `trustedTo` has made legal. */
  endTrust(): readonly Offsets[] {
    const trusted = this.#trusted ?? []
    this.trustedTo = 0
    this.#trusted = undefined
    return trusted
  }

  has(gap: Offsets): boolean {
    return this.#legal.some((legal) => covers(legal, gap))
  }

  /** True if nothing suggests that the log has been compacted. */
  get areUnknown(): boolean {
    return this.#legal.length === 0 && this.doubtedTo === 0 && !this.wasCompacted
  }

  /** Returns whether a listed gap begins at or above `offset`, and ends by `limit`. */
  hasFrom(offset: number, limit = Number.POSITIVE_INFINITY): boolean {
    return this.#legal.some(({ start, end }) => start >= offset && end <= limit)
  }

  overlapping(range: Offsets): Offsets[] {
    return this.#legal.filter(({ start, end }) => start < range.end && range.start < end)
  }

  /** Removes a gap that `overlapping` has returned. */
  forget(gap: Offsets): void {
    this.#legal = this.#legal.filter((legal) => legal !== gap)
    this.#isUnsaved = true
  }

  /** Notes a gap that compaction has left. The next call to `save` writes it to the file. */
  allow(gap: Offsets): void {
    if (this.has(gap)) return
    this.#legal = [...this.#legal.filter((legal) => !covers(gap, legal)), gap].sort((a, b) => a.end - b.end)
    this.#namesSegments = true
    this.#isUnsaved = true
  }

  /** Call it when each gap of the log is either listed or known to be a hole. */
  endDoubt(): void {
    if (this.doubtedTo === 0) return
    this.doubtedTo = 0
    this.#isUnsaved ||= (this.#segments.count > 1 || this.#file.exists) && !this.#file.has(this.#list)
  }

  /**
   * Forgets the gaps above the new end of a truncated log, and saves the list at once. If the records that reuse those
   * offsets were lost later, a stale entry would make the loss look like compaction.
   */
  truncateEnd(endOffset: number): void {
    const isKept = ({ end }: Offsets) => end <= endOffset
    if (this.#legal.every(isKept)) return
    this.#legal = this.#legal.filter(isKept)
    this.saveNow()
  }

  saveNow(): void {
    this.#file.saveNow(this.#listToSave())
  }

  get isUnsaved(): boolean {
    return this.#isUnsaved
  }

  /**
   * Saves the list if it has changed. Gaps that no longer lie between two segments or in the active one are left out,
   * except for the last one below `endOffset`, which shows that the log has gaps at all.
   * @returns true if the file was replaced, in which case the caller must sync the directory
   */
  async save(endOffset: number): Promise<boolean> {
    if (!this.#isUnsaved) return false
    this.#isUnsaved = false
    const segments = this.#segments
    const isNeeded = ({ start, end }: Offsets) =>
      start >= segments.active.baseOffset || (segments.holding(end)?.baseOffset ?? -1) > start
    const last = this.#legal.findLast(({ end }) => end <= endOffset)
    this.#legal = this.#legal.filter((gap) => isNeeded(gap) || gap === last)
    return this.#file.save(this.#listToSave())
  }

  /** A list would end the doubt about gaps that a full disk has kept out of their own file, so it is removed instead. */
  #listToSave(): GapList | undefined {
    return this.unchecked.save() ? this.#list : undefined
  }

  get #list(): GapList {
    const to = this.#compactedTo
    const compacted = to > 0 || this.#namesSegments ? [{ start: to, end: to }] : []
    const named = (this.#namesSegments ? this.#segments.all : []).map((one) => ({
      start: one.baseOffset + (one === this.#segments.active ? 0 : one.sizeBytes) + 1,
      end: one.baseOffset,
    }))
    return { gaps: [...this.#legal, ...compacted, ...named], isVerified: this.doubtedTo === 0 }
  }
}

const covers = (outer: Offsets, inner: Offsets): boolean => outer.start <= inner.start && inner.end <= outer.end
