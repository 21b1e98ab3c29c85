import { asDiskError } from '../../base/disk.ts'
import type { DiskWork } from '../files/disk-work.ts'
import type { Log } from '../log.ts'
import type { Segment } from '../segment/segment.ts'
import { sizeOf } from '../segment/segments.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import { writerOf } from '../shared/space/volume.ts'
import { isCompacted, isDeleted } from '../topic-config.ts'

const KEY = 'odradek.log.dir.retention.bytes'
/** Segments roll at this share of the limit. Otherwise one removal could take all records of the directory. */
const MAX_SEGMENT_SHARE = 0.1

interface Candidate {
  readonly log: Log
  readonly segment: Segment
  readonly newestMs: number
}

/** A truncation may free all bytes of its log, so other logs must not lose records for them. */
const counts = ({ isClosed, isTruncating }: Log): boolean => !isClosed && !isTruncating

const mayShrink = ({ isClosed, hasTopicConfig, isFuture, config, topic }: Log): boolean =>
  !isClosed &&
  hasTopicConfig &&
  !isFuture &&
  isDeleted(config) &&
  !isCompacted(config) &&
  writerOf(topic) !== 'internal'

/** Keeps the segments of each log directory within a limit, by removing the oldest ones of any topic that allows it. */
export class DirLimit {
  removedBytes = 0
  readonly #environment: LogEnvironment
  /** The directories that stay above the limit, and have been warned of. */
  readonly #exceeded = new Set<string>()

  constructor(environment: LogEnvironment) {
    this.#environment = environment
  }

  async apply(logs: Iterable<Log>, limitBytes: number): Promise<void> {
    const open = [...logs].filter(({ isClosed }) => !isClosed)
    // While topics are still being opened, the oldest segments may not be among the candidates.
    if (open.some(({ hasTopicConfig, isFuture }) => !hasTopicConfig && !isFuture)) return
    for (const [dir, inDir] of Map.groupBy(open, (log) => log.parentDir)) {
      try {
        await this.#environment.worker.run(this.#applyTo(dir, inDir, limitBytes))
      } catch (error) {
        this.#environment.logger.warn(`cannot apply ${KEY}`, { dir, reason: asDiskError(error).message })
      }
    }
  }

  *#applyTo(dir: string, logs: readonly Log[], limitBytes: number): DiskWork {
    const { logger, removals } = this.#environment
    const shrinkable = logs.filter(counts).filter(mayShrink)
    for (const log of shrinkable) if (log.segments.at(-1)!.sizeBytes > MAX_SEGMENT_SHARE * limitBytes) log.roll()
    let excessBytes = sizeOf(logs.filter(counts)) - limitBytes
    // If the other logs alone exceed the limit, every new record would go at once, and in vain.
    const canBeMet = sizeOf(logs.filter((log) => !mayShrink(log))) < limitBytes
    const candidates = canBeMet ? yield* firstSegments(shrinkable, excessBytes) : []
    // Retention or the deletion of a topic may have made room meanwhile.
    excessBytes = Math.min(excessBytes, sizeOf(logs.filter(counts)) - limitBytes)
    for (const { log, segment } of candidates.sort((one, other) => one.newestMs - other.newestMs)) {
      if (excessBytes <= 0) break
      yield
      if (log.isTiered) {
        segment.isSurplus = true
        excessBytes -= segment.sizeBytes
        continue
      }
      // The log has changed during a pause, so the excess is outdated too.
      if (!mayShrink(log) || log.segments[0] !== segment || endOf(log, 0) > log.highWatermark) return
      // Going on with other logs would remove newer records in place of these.
      if (log.isTruncating) return
      excessBytes -= this.#removeFirst(log)
      removals.runNow()
    }
    if (excessBytes <= 0) this.#exceeded.delete(dir)
    else if (!this.#exceeded.has(dir)) {
      this.#exceeded.add(dir)
      logger.warn(
        `a log directory exceeds ${KEY}: too much of it is compacted, internal, not committed or not uploaded`,
        {
          dir,
          excessBytes,
        },
      )
    }
  }

  #removeFirst(log: Log): number {
    const { topic, partition, logStartOffset: start } = log
    if (log.segments.length === 1) log.roll()
    const bytes = log.removeOldest(1)
    this.removedBytes += bytes
    const fields = { topic, partition, start, end: log.logStartOffset, bytes }
    this.#environment.logger.info(`removed the oldest segment to stay within ${KEY}`, fields)
    return bytes
  }
}

const endOf = ({ segments, logEndOffset }: Log, index: number): number =>
  segments[index + 1]?.baseOffset ?? logEndOffset

const removableEnd = (log: Log): number => (log.isTiered ? log.tiering.uploadedEnd() : log.highWatermark)

/**
 * Returns the first committed segments of each log, until they have `wantedBytes`. Their age is that of the last write,
 * since producers choose the timestamps. A segment counts as no older than those before it.
 */
function* firstSegments(logs: readonly Log[], wantedBytes: number): DiskWork<Candidate[]> {
  const found: Candidate[] = []
  for (const log of logs) {
    if (log.isClosed) continue
    const end = removableEnd(log)
    let [newestMs, bytes] = [Number.NEGATIVE_INFINITY, 0]
    for (const [index, segment] of log.segments.entries()) {
      if (log.isClosed || bytes >= wantedBytes || endOf(log, index) > end || segment.baseOffset === log.logEndOffset)
        break
      newestMs = Math.max(newestMs, segment.modifiedMs)
      bytes += segment.sizeBytes
      found.push({ log, segment, newestMs })
      yield
    }
  }
  return found
}
