import type { GapList } from '../../../../protocol/checkpoint/segment-gaps.ts'
import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import type { Comparison, RepairedRange } from '../../../../protocol/observations.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import type { Logger } from '../../../base/logger.ts'
import { type Mark, markChange } from '../../changes.ts'
import { SIDE_FILES } from '../../file-names.ts'
import { type LogHome, SideFile } from '../../files/side-file.ts'
import type { Segment } from '../../segment/segment.ts'
import type { Segments } from '../../segment/segments.ts'
import type { TruncatedBatches } from '../../segment/truncated-batches.ts'
import type { LeaderEpochs } from '../side-files/leader-epochs.ts'
import type { SegmentGaps } from '../side-files/segment-gaps.ts'
import type { UncheckedGaps } from '../side-files/unchecked-gaps.ts'
import { LostEnds } from './lost-ends.ts'

/** The offsets [start, end), which this replica cannot read. */
export interface DamagedRange extends Offsets {
  readonly file: string
  readonly reason: string
  /** True if compaction may have removed these offsets, because the list of its gaps is missing or outdated. */
  readonly mayBeCompacted: boolean
  /** True if the retention of another program may have removed these offsets from the start of the log. */
  readonly mayBeExpired: boolean
}

/** Such a range counts as damage only if another replica has records there. */
export const isDoubtful = (range: DamagedRange): boolean => range.mayBeCompacted || range.mayBeExpired

export const isAmong = ({ start, end }: Offsets, ranges: readonly Offsets[]): boolean =>
  ranges.some((other) => other.start <= start && end <= other.end)

interface Parts {
  readonly segments: Segments
  readonly gaps: SegmentGaps
  readonly epochs: LeaderEpochs
  readonly truncated?: TruncatedBatches | undefined
}

const MAX_LAST_REPAIRS = 100
/** This entry of `damage-checkpoint` has no offsets, so earlier releases ignore it. */
const HALF_COPIED_ENTRY: Offsets = { start: 0, end: 0 }

/**
 * The known damage of a log (ADR 23). Damage stays in its segment until a repair replaces the file. A start reads no
 * old segments, so `damage-checkpoint` tells it which ones to scan again.
 */
export class LogDamage {
  /** The number of ranges that were found since the log was opened, without the doubtful ones. */
  found = 0
  repaired = 0
  /** What the last comparison with the other replicas has left open. */
  comparison: Comparison | undefined
  lastRepairs: readonly RepairedRange[] = []
  /** Why the last attempt at a repair has failed. It is undefined until the present damage has had an attempt. */
  obstacle: string | undefined
  /** True while the broker keeps trying to repair the log. */
  hasRepairJob = false
  /** True while the log may have segments of two replicas. No gap counts as compaction then (ADR 45). */
  isHalfCopied = false
  onFound: (() => void) | undefined
  /** Set if reads wait for the broker's repair. Resolves when it has tried once more. */
  settle: (() => Promise<void>) | undefined
  /** The replicas that had not said whether they have the damaged records, by the file. Undefined if none was asked. */
  storedUnanswered: readonly number[] | undefined
  readonly losses: LostEnds
  readonly unchecked: UncheckedGaps
  readonly #logger: Logger
  readonly #parts: Parts
  readonly #file: SideFile<GapList>
  readonly #unansweredFile: SideFile<readonly number[]>
  readonly #proven: Offsets[] = []
  #lastGivenUp: readonly (Offsets & { readonly at: Mark })[] | undefined
  #ranges: readonly DamagedRange[] = []

  constructor(logger: Logger, home: LogHome, parts: Parts) {
    this.#logger = logger
    this.#parts = parts
    this.#file = new SideFile(home, SIDE_FILES.damage)
    this.#unansweredFile = new SideFile(home, SIDE_FILES.unanswered)
    this.losses = new LostEnds(home, logger)
    this.unchecked = parts.gaps.unchecked
  }

  /** Returns the ranges that the checkpoint file lists. If the file is damaged too, any offset may be. */
  load(names: ReadonlySet<string>): readonly Offsets[] {
    this.losses.load(names)
    this.unchecked.load(names)
    this.storedUnanswered = this.#unansweredFile.read(names)
    const list = this.#file.read(names)
    if (list?.isVerified) this.#proven.push(...list.gaps)
    this.isHalfCopied = list?.gaps.at(-1)?.end === HALF_COPIED_ENTRY.end
    return (
      list?.gaps.filter(({ end }) => end > 0) ??
      (this.#file.exists ? [{ start: 0, end: Number.POSITIVE_INFINITY }] : [])
    )
  }

  /** Notes that the log has had records at these offsets, so that a gap there is beyond doubt. */
  prove(offsets: Offsets): void {
    this.#proven.push(offsets)
  }

  /** The damaged ranges in ascending order. */
  get ranges(): readonly DamagedRange[] {
    return this.#ranges
  }

  /** The ranges that an operator should know of. A gap of compaction is one of them only if it cannot be settled. */
  get reported(): readonly DamagedRange[] {
    return this.#ranges.filter((range) => !isDoubtful(range) || this.obstacle !== undefined)
  }

  at(offset: number): DamagedRange | undefined {
    return this.#ranges.find(({ start, end }) => start <= offset && offset < end)
  }

  /** Returns whether a range may have a gap before a leader epoch. A copy lists a gap of its last segment that has any. */
  mayHideEpochGap({ start, end, mayBeCompacted }: DamagedRange): boolean {
    const { epochs, gaps, segments } = this.#parts
    const mayHaveGap = mayBeCompacted || gaps.hasFrom(segments.holding(start)?.baseOffset ?? 0)
    return mayHaveGap && epochs.epochAt(start) !== epochs.epochAt(end)
  }

  noteRepair(range: RepairedRange): void {
    this.repaired++
    this.lastRepairs = [...this.lastRepairs, range].slice(-MAX_LAST_REPAIRS)
  }

  noteGivenUp({ start, end }: Offsets): void {
    this.#lastGivenUp = [...(this.#lastGivenUp ?? []), { start, end, at: markChange() }].slice(-MAX_LAST_REPAIRS)
  }

  /** Returns whether a filler has taken the place of any of these offsets since `mark`. */
  wasGivenUpSince(mark: Mark, first: number, last: number): boolean {
    return this.#lastGivenUp?.some(({ start, end, at }) => at > mark && start <= last && first < end) ?? false
  }

  /** Returns the ranges that the segments have now. */
  find(logStartOffset: number): DamagedRange[] {
    return this.#parts.segments.all.flatMap((segment) => this.#rangesOf(segment, logStartOffset))
  }

  /** Collects the ranges from the segments, and reports the new ones. Returns whether there are new ones. */
  update(logStartOffset: number): boolean {
    const known = this.#ranges
    this.#ranges = this.find(logStartOffset)
    if (!this.#ranges.some(({ mayBeCompacted }) => mayBeCompacted)) this.#parts.gaps.endDoubt()
    const added = this.#ranges.filter((range) => !isAmong(range, known))
    if (added.length === 0) return false
    for (const range of added) this.#report(range)
    this.#unansweredFile.saveNow(undefined)
    this.save()
    this.onFound?.()
    return true
  }

  #rangesOf(segment: Segment, logStartOffset: number): DamagedRange[] {
    return segment.damage.stretches
      .map(({ from, to, start, end, disowned }) => {
        const isUnproven = from === to && !this.#proven.some((proof) => proof.start < end && start < proof.end)
        return {
          start: Math.max(start, logStartOffset),
          end,
          file: segment.path,
          reason: disowned
            ? 'the other replicas have other records there'
            : from < to
              ? `no valid batch in the bytes ${from} to ${to - 1}`
              : 'a segment is missing or cut short',
          mayBeCompacted: isUnproven && end > this.#parts.gaps.doubtedFrom && end <= this.#parts.gaps.doubtedTo,
          mayBeExpired: isUnproven && segment.sizeBytes === 0 && segment === this.#parts.segments.first,
        }
      })
      .filter(({ start, end }) => start < end)
  }

  #report(range: DamagedRange): void {
    const { start, end, file, reason } = range
    const fields = { file, firstOffset: start, lastOffset: end - 1 }
    if (isDoubtful(range)) {
      this.#logger.info(
        'a log has a gap that compaction or retention may have left; asking the other replicas',
        fields,
        'doubtful-gap',
      )
      return
    }
    this.found++
    const message = 'records are damaged; readers get CORRUPT_MESSAGE until they are repaired'
    this.#logger.error(message, { ...fields, reason }, 'damage')
  }

  noteHalfCopied(): void {
    this.isHalfCopied = true
    this.save()
  }

  /** Writes the checkpoint file, or removes it if no damage is left. With a doubtful range it proves nothing. */
  save(): void {
    this.isHalfCopied &&= this.#ranges.length > 0
    const gaps = this.isHalfCopied ? [...this.#ranges, HALF_COPIED_ENTRY] : this.#ranges
    // A start scans the listed ranges again. Without that file, it would take truncated batches there for intact.
    if (gaps.length > 0) this.#parts.truncated?.syncNow()
    this.#file.saveNow(gaps.length === 0 ? undefined : { gaps, isVerified: !this.#ranges.some(isDoubtful) })
    if (gaps.length === 0) this.#unansweredFile.saveNow(undefined)
  }

  /**
   * Tells `odradek storage accept-loss`, which reads only files, who may still have the damaged records. If the own id
   * follows others, those have the records, but in a log that does not qualify for a repair (ADR 45).
   */
  noteUnanswered(brokerIds: readonly number[]): void {
    this.#unansweredFile.saveNow(brokerIds)
  }
}

export const unreadable = ({ file, start, end }: DamagedRange): ProtocolError =>
  new ProtocolError(ErrorCode.CORRUPT_MESSAGE, `the offsets ${start} to ${end - 1} in ${file} are damaged`)
