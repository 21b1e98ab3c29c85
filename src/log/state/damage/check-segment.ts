import { BatchField, type BatchView, NO_LEADER_EPOCH } from '../../../../protocol/records/batch.ts'
import { isUnreadable, unless } from '../../../base/disk.ts'
import { takeMark } from '../../changes.ts'
import type { Reading } from '../../files/disk-reader.ts'
import { flippedBits } from '../../segment/flipped-bits.ts'
import { type Scan, type ScanBounds, type Stretch, scanSegment } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import { addDisowned } from '../../segment/segment-damage.ts'
import type { LogState } from '../log-state.ts'

/** The parts of a log that exist both while it is loaded and while it is open. */
export type LogParts = Pick<LogState, 'environment' | 'segments' | 'gaps' | 'epochs' | 'truncated'>

export interface CheckOptions extends Pick<ScanBounds, 'endOffset' | 'acceptsLastGap'> {
  /** Returns the leader epoch that `leader-epoch-checkpoint` gives an offset. By default the log's cache is asked. */
  readonly epochAt?: (offset: number) => number | undefined
  readonly visit?: (batch: BatchView, position: number) => void
  /** Leaves wrong leader epochs in the file. */
  readonly isReadOnly?: boolean
}

/**
 * Scans a segment, sets its `damage`, and corrects leader epochs that are out of order. Bytes after the last valid
 * batch count as damage only if the end offset is known: from the next segment, or from `options`.
 */
export function* checkSegment(log: LogParts, segment: Segment, options: CheckOptions = {}): Reading<Scan> {
  const { baseOffset, writtenBytes: sizeBytes } = segment
  const mark = takeMark()
  const { visit, acceptsLastGap, epochAt = (offset: number) => log.epochs.epochAt(offset) } = options
  const next = log.segments.next(segment)
  const endOffset = next?.baseOffset ?? options.endOffset
  const afterSegment = unless(isUnreadable, undefined, () => next?.firstBatch())
  const epochs = new EpochOrder(epochBefore(log, segment), afterSegment, epochAt)
  // Disowned batches are valid. If the scan cleared them, a repair would copy them into the new file.
  const wereDisowned = segment.damage.disowned
  const stillDisowned: Stretch[] = []
  const scan = yield* scanSegment(
    {
      sizeBytes,
      baseOffset,
      endOffset,
      acceptsLastGap,
      isDense: log.gaps.areUnknown,
      truncated: log.truncated,
      slabs: log.environment.slabs,
    },
    (batch, position, following) => {
      // Another epoch would make a truncated batch pass for the one that is to replace it.
      if (!log.truncated?.has(batch)) epochs.check(batch, position, following)
      const { baseOffset: start, nextOffset: end } = batch
      const disowned = wereDisowned.find((one) => one.start < end && start < one.end)?.disowned
      if (disowned)
        addDisowned(stillDisowned, { from: position, to: position + batch.sizeInBytes, start, end, disowned })
      visit?.(batch, position)
    },
  )
  if (segment.hasChangedSince(mark)) return scan
  if (!options.isReadOnly) epochs.writeCorrections(log, segment)
  const last = { from: scan.endPosition, to: sizeBytes, start: scan.endOffset, end: endOffset ?? scan.endOffset }
  if (last.start < last.end && log.gaps.explains({ start: last.start, end: last.end }, last.from < last.to))
    last.start = last.end
  const isWhole = endOffset === undefined || (last.from === last.to && last.start === last.end)
  const stretches = [...scan.stretches, ...stillDisowned].sort((one, other) => one.from - other.from)
  const isDisownedMeanwhile = wereDisowned.length === 0 && segment.damage.disowned.length > 0
  if (!isDisownedMeanwhile) segment.damage.set(isWhole ? stretches : [...stretches, last])
  return scan
}

/** Two batches that agree across the start of a segment count more than the list, which has no checksum either. */
function epochBefore({ segments, epochs }: LogParts, segment: Segment): number | undefined {
  const listed = epochs.epochAt(segment.baseOffset - 1)
  if (listed === undefined) return undefined
  return unless(isUnreadable, listed, () => {
    const first = segment.firstBatch()?.partitionLeaderEpoch ?? NO_LEADER_EPOCH
    if (first === listed || first === NO_LEADER_EPOCH) return listed
    const last = segments.holding(segment.baseOffset - 1)?.readLast((batch) => batch.partitionLeaderEpoch)
    return last === first ? first : listed
  })
}

/**
 * Checks leader epochs, which the checksum omits. The records of a batch with a wrong epoch are intact, and its
 * neighbours bound the right value, so no other replica is needed.
 */
class EpochOrder {
  readonly #corrections: { position: number; offset: number; epoch: number }[] = []
  readonly #afterSegment: BatchView | undefined
  readonly #epochAt: (offset: number) => number | undefined
  #previous: number | undefined

  constructor(
    previous: number | undefined,
    afterSegment: BatchView | undefined,
    epochAt: (offset: number) => number | undefined,
  ) {
    this.#previous = previous
    this.#afterSegment = afterSegment
    this.#epochAt = epochAt
  }

  check(batch: BatchView, position: number, following = this.#afterSegment): void {
    const { partitionLeaderEpoch: stored, baseOffset: offset } = batch
    if (stored === NO_LEADER_EPOCH || stored === this.#previous) return
    const listed = this.#epochAt(offset)
    const epoch =
      listed !== undefined && this.#beginsTooEarly(batch, listed, following)
        ? listed
        : this.#rightEpoch(stored, listed, following)
    this.#previous = epoch
    if (epoch === stored) return
    batch.setPartitionLeaderEpoch(epoch)
    this.#corrections.push({ position, offset, epoch })
  }

  /**
   * Returns whether one flipped bit has given a batch the epoch that begins with the next batch. It counts only if no
   * flipped bit in the text of the list could have moved that beginning instead.
   */
  #beginsTooEarly({ partitionLeaderEpoch: stored, baseOffset }: BatchView, listed: number, next?: BatchView): boolean {
    if (next?.partitionLeaderEpoch !== stored || listed !== this.#previous || flippedBits(stored, listed) !== 1)
      return false
    if (this.#epochAt(next.baseOffset) !== stored || this.#epochAt(next.baseOffset - 1) !== listed) return false
    const [own, noted] = [Buffer.from(String(baseOffset)), Buffer.from(String(next.baseOffset))]
    return own.length !== noted.length || own.reduce((bits, digit, at) => bits + flippedBits(digit, noted[at]!), 0) > 1
  }

  #rightEpoch(stored: number, listed: number | undefined, next: BatchView | undefined): number {
    const following = next?.partitionLeaderEpoch
    if (stored === listed || stored === following) return stored
    const [low, high] = [this.#previous ?? 0, following ?? Number.POSITIVE_INFINITY]
    if (low > high) return stored
    // A new epoch that fits between two batches counts more than a list that lacks it, unless the list is up to date.
    if (listed === low && stored > low && next !== undefined && stored < high)
      return flippedBits(stored, low) === 1 && this.#epochAt(next.baseOffset) === high ? low : stored
    if (listed !== undefined && low <= listed && listed <= high) return listed
    if (low <= stored && stored <= high) return stored
    return following !== undefined &&
      (this.#previous === undefined || flippedBits(stored, high) < flippedBits(stored, low))
      ? high
      : low
  }

  writeCorrections({ environment }: LogParts, { path }: Segment): void {
    for (const { position, offset, epoch } of this.#corrections) {
      const field = Buffer.alloc(4)
      field.writeInt32BE(epoch)
      environment.files.use(path, (file) => file.write(position + BatchField.PARTITION_LEADER_EPOCH, [field]))
      environment.logger.warn('corrected the damaged leader epoch of a batch', { file: path, offset, epoch }, 'damage')
    }
  }
}
