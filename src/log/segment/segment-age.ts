import { briefly, inFile, type Reading } from '../files/disk-reader.ts'
import { type DiskWork, reads } from '../files/disk-work.ts'
import type { OpenFiles } from '../files/open-files.ts'
import { walk } from './locate.ts'
import { isValidAt } from './scan-segment.ts'
import type { Segment } from './segment.ts'
import type { Segments } from './segments.ts'
import { SuspectedDamage } from './suspected-damage.ts'

/** How far the batches behind the last entry of a time index are searched for a later time. */
const SEARCHED_BYTES = 1024 * 1024
/** Enough for that search. More are needed only if the time index is wrong. */
const SEARCH_READS = 100
/** Records are usually written within this time of their timestamps. */
const WRITE_DELAY_MS = 60_000

/** What is known of a segment's largest timestamp besides its time index, which has no checksum. */
export class SegmentAge {
  /** False while the segment's `maxTimestamp` rests on the index file alone. */
  isMaxConfirmed = true
  /** The largest timestamp in the batches that the start has not read. Undefined until retention reads them. */
  inheritedMaxMs: number | undefined = -1

  /** Notes that the segment has batches from before the start. */
  inherit(): void {
    this.isMaxConfirmed = false
    this.inheritedMaxMs = undefined
  }

  truncated(): void {
    if (this.inheritedMaxMs !== -1) this.inheritedMaxMs = undefined
  }
}

/**
 * Returns the time of a segment's newest record without trusting its time index. Retention asks before it removes the
 * segment, because all followers then remove their copies too. Returns undefined if `readInheritedMax` must run first.
 */
export function newestTimestampMs(segments: Segments, segment: Segment): number | undefined {
  if (!segment.damage.hasOffsets) {
    const { inheritedMaxMs } = segment.age
    if (inheritedMaxMs === undefined) return segment.readSync(briefly(readNewestTimestampMs(segment), SEARCH_READS))
    return Math.max(inheritedMaxMs, segment.largestTimestampMs)
  }
  // The damaged records were written before the next segment's last write, whose own timestamps could be of any age.
  const later = segments.from(segment.baseOffset).find((one) => one !== segment && one.sizeBytes > 0) ?? segments.active
  return Math.max(segment.maxTimestamp.timestamp, later.modifiedMs, later.firstTimestamp())
}

/** The time index is believed if it agrees with the batch that it names, with those behind it and with the last ones. */
export function* readNewestTimestampMs(segment: Segment): Reading<number> {
  if (segment.age.isMaxConfirmed) return segment.largestTimestampMs
  const { timestamp, offset } = segment.maxTimestamp
  let newest = -1
  const readFrom = (from: number, bytes = Number.POSITIVE_INFINITY) =>
    segment.find(Math.max(0, from), (batch, position) => {
      newest = Math.max(newest, batch.maxTimestamp)
      return position - from >= bytes && batch.lastOffset >= offset
    })
  yield* readFrom(segment.offsetIndex.lookup(offset).position, SEARCHED_BYTES)
  yield* readFrom(segment.offsetIndex.last().position)
  if (newest === timestamp) segment.age.isMaxConfirmed = true
  if (segment.age.isMaxConfirmed) return segment.largestTimestampMs
  yield* readFrom(0)
  return newest >= 0 ? newest : segment.modifiedMs
}

/** Returns whether the last write is so much later than the time index says that this may have lost its end. */
export const hasDoubtfulAge = (segment: Segment): boolean =>
  segment.age.inheritedMaxMs === undefined && segment.modifiedMs > segment.largestTimestampMs + WRITE_DELAY_MS

/** Reads all batch headers, and sets `inheritedMaxMs`. @throws SuspectedDamage */
export function* readInheritedMax(segment: Segment): Reading<void> {
  let newest = { timestamp: -1, position: 0 }
  yield* walk(segment, 0, ({ maxTimestamp: timestamp }, position) => {
    if (timestamp > newest.timestamp) newest = { timestamp, position }
    return false
  })
  if (newest.timestamp > segment.largestTimestampMs && !(yield* isValidAt(newest.position, segment.writtenBytes)))
    throw new SuspectedDamage(segment.path, newest.position)
  // Records without timestamps are as old as the last write, whatever the time index says.
  const isIndexWrong = newest.timestamp < 0 && segment.maxTimestamp.timestamp >= 0
  segment.age.inheritedMaxMs = isIndexWrong ? segment.modifiedMs : newest.timestamp
}

/** Reads the time indexes that no one has needed since the start, up to the first segment that reaches `untilMs`. */
export function* loadMaxTimestamps(
  files: OpenFiles,
  segments: readonly Segment[],
  untilMs = Number.POSITIVE_INFINITY,
): DiskWork<true> {
  for (const segment of segments) {
    if (!segment.knowsMaxTimestamp) yield
    if (segment.needsTimestampScan) yield* reads(files, inFile(segment.path, segment.scanMaxTimestamp()))
    if (segment.maxTimestamp.timestamp >= untilMs) break
  }
  return true
}
