import { ageMs } from '../../../base/time.ts'
import { isFutureDir } from '../../file-names.ts'
import type { Segment } from '../../segment/segment.ts'
import { hasDoubtfulAge, newestTimestampMs } from '../../segment/segment-age.ts'
import type { LogState } from '../../state/log-state.ts'
import type { Roller } from '../../state/roll.ts'
import { isDeleted, localRetention } from '../../topic-config.ts'
import type { LogTruncator } from './log-truncator.ts'

/**
 * Retention logs a warning if the largest timestamp in a log's oldest segment is more than this many milliseconds in
 * the future.
 */
const CLOCK_SKEW_MS = 60_000

/**
 * Returns whether `segment`, the log's oldest segment, should be removed. `next` is the segment after it, or undefined
 * if `segment` is the active segment.
 */
type IsOld = (segment: Segment, next: Segment | undefined) => boolean

/**
 * Removes the oldest segments of a log:
 * - segments below the log start offset, under any cleanup policy
 * - segments beyond retention.bytes or retention.ms, with cleanup.policy=delete
 * Records at or above the high watermark are never removed. A future log (a copy being made in another log directory,
 * KIP-113) ignores the retention settings and just follows the original's log start offset.
 */
export class Retention {
  readonly #log: LogState
  readonly #roller: Roller
  readonly #truncator: LogTruncator
  #warnedOf: Segment | undefined

  constructor(log: LogState, roller: Roller, truncator: LogTruncator) {
    this.#log = log
    this.#roller = roller
    this.#truncator = truncator
  }

  /**
   * Deletes old segments and returns the number of bytes freed. There is a pass for the log start offset, and one for
   * each limit. Each pass deletes at most `maxSegments`.
   */
  apply(maxSegments: number): number {
    const log = this.#log
    const { logStartOffset, logEndOffset, config, dir, environment } = log
    // Apache Kafka keeps an active segment whose records are all deleted. On a full disk no write would ever roll it.
    const activeEnd = environment.volumes.of(dir)?.isFull ? logEndOffset : Number.POSITIVE_INFINITY
    let bytes = this.#remove(maxSegments, (_, next) => (next?.baseOffset ?? activeEnd) <= logStartOffset)
    if (isFutureDir(dir)) return bytes
    if (isDeleted(config)) {
      bytes += this.#remove(maxSegments, this.#beyondSize(config['retention.bytes']))
      // Records in tiered storage must expire first, which their leader decides.
      if (log.logStartOffset === log.localLogStartOffset)
        bytes += this.#remove(maxSegments, (segment) => this.#isBeyondAge(segment))
      if (config['retention.ms'] >= 0) this.#warnOfFutureTimestamp()
    }
    return bytes
  }

  /**
   * Returns the offset below which local retention keeps no segments. A last segment beyond it is rolled, so that an
   * idle partition is uploaded whole.
   */
  localStart(maxSegments: number): number {
    const { config, segments, environment } = this.#log
    const limitMs = localRetention(config, 'ms')
    const isExcess = this.#beyondSize(localRetention(config, 'bytes'))
    // A timestamp in the future must not fill the disk.
    const isExpired = ({ largestTimestampMs, modifiedMs }: Segment) =>
      limitMs >= 0 && ageMs(environment.clock, Math.min(largestTimestampMs, modifiedMs)) > limitMs
    const count = this.#countOld(
      maxSegments,
      (segment, next) => segment.sizeBytes === 0 || segment.isSurplus || isExcess(segment, next) || isExpired(segment),
    )
    if (count === 1 && segments.count === 1) this.#roller.roll(this.#log.logEndOffset)
    return (segments.all[count] ?? segments.active).baseOffset
  }

  /** Returns whether the limits keep no segment below `offset`. */
  keepsNothingBelow(offset: number): boolean {
    const { config, segments } = this.#log
    const isExcess = this.#beyondSize(config['retention.bytes'])
    const isOld = (segment: Segment) => isExcess(segment, undefined) || this.#isExpired(segment.largestTimestampMs)
    return isDeleted(config) && segments.all.every((segment) => segment.baseOffset >= offset || isOld(segment))
  }

  /** Selects the oldest segments, but stops before the size of the log would fall below the limit. */
  #beyondSize(limit: number): IsOld {
    if (limit < 0) return () => false
    const { all } = this.#log.segments
    let firstKept = all.length
    for (let kept = 0; kept < limit && firstKept > 0;) kept += all[--firstKept]!.sizeBytes
    const keptFrom = all[firstKept]?.baseOffset ?? Number.POSITIVE_INFINITY
    return (segment) => segment.baseOffset < keptFrom
  }

  #isBeyondAge(segment: Segment): boolean {
    if (segment.needsTimestampScan) return false
    if (!segment.damage.hasOffsets && !this.#isExpired(segment.largestTimestampMs)) return false
    const newestMs = this.#newestMs(segment)
    return newestMs !== undefined && this.#isExpired(newestMs)
  }

  /** True if the oldest segment stays only because its batch headers have not been read yet. */
  get awaitsAge(): boolean {
    const { config, segments, dir, logStartOffset, localLogStartOffset } = this.#log
    if (!isDeleted(config) || isFutureDir(dir) || logStartOffset < localLogStartOffset) return false
    if (segments.first.needsTimestampScan) return true
    return this.#isExpired(segments.first.largestTimestampMs) && this.#newestMs(segments.first) === undefined
  }

  /** Returns undefined until the segment's batch headers have been read. */
  #newestMs(segment: Segment): number | undefined {
    const { environment, dir, segments } = this.#log
    // A full disk cannot wait for that read.
    const mayWait = !environment.volumes.of(dir)?.isFull && !segment.damage.hasOffsets
    if (mayWait && hasDoubtfulAge(segment) && !this.#isExpired(segment.modifiedMs)) return undefined
    return newestTimestampMs(segments, segment)
  }

  #isExpired(timestampMs: number): boolean {
    const limit = this.#log.config['retention.ms']
    return limit >= 0 && ageMs(this.#log.environment.clock, timestampMs) > limit
  }

  #warnOfFutureTimestamp(): void {
    const { segments, environment, dir } = this.#log
    const { first } = segments
    if (first.needsTimestampScan) return
    const { timestamp } = first.maxTimestamp
    if (first === this.#warnedOf || timestamp <= environment.clock.wallMs() + CLOCK_SKEW_MS) return
    this.#warnedOf = first
    environment.logger.warn(
      'a segment contains future timestamps; retention.ms removes nothing until they have passed',
      {
        dir,
        baseOffset: first.baseOffset,
        timestamp,
      },
    )
  }

  #remove(maxSegments: number, isOld: IsOld): number {
    const count = this.#countOld(maxSegments, isOld)
    if (count === this.#log.segments.count) this.#roller.roll(this.#log.logEndOffset)
    return this.#truncator.removeOldest(count)
  }

  #countOld(maxSegments: number, isOld: IsOld): number {
    const { segments, highWatermark: limit, logEndOffset, slot } = this.#log
    if (slot.isTruncating) return 0
    const { all } = segments
    let count = 0
    for (const [index, segment] of all.entries()) {
      const next = all[index + 1]
      const isEmpty = next === undefined && segment.sizeBytes === 0
      if (count === maxSegments || isEmpty || (next?.baseOffset ?? logEndOffset) > limit || !isOld(segment, next)) break
      count++
    }
    return count
  }
}
