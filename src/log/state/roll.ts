import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { murmur2 } from '../../../protocol/records/partitioner.ts'
import { assert } from '../../base/assert.ts'
import { asDiskError } from '../../base/disk.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { Segment } from '../segment/segment.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import { preallocatedBytes } from '../shared/space/volumes.ts'
import { isCompacted, segmentBytes, type TopicConfig } from '../topic-config.ts'
import { type Flusher, ignoreFailedFlush } from './flusher.ts'
import type { LogState } from './log-state.ts'

/**
 * Rolling a segment writes a snapshot of the producer state. With this many producers, writing the snapshot blocks the
 * event loop for about 10 ms. With more producers, the snapshot is written in several steps.
 */
const MAX_PRODUCERS_AT_ONCE = 5000

/**
 * Checks that the batches together fit into one segment. Throws a ProtocolError with RECORD_LIST_TOO_LARGE if they do
 * not.
 */
export function ensureFitsSegment(batches: readonly BatchView[], config: TopicConfig): void {
  let bytes = 0
  for (const batch of batches) bytes += batch.sizeInBytes
  const limit = segmentBytes(config)
  if (bytes <= limit) return
  throw new ProtocolError(
    ErrorCode.RECORD_LIST_TOO_LARGE,
    `${bytes} bytes of batches exceed the segment size of ${limit} bytes`,
  )
}

/** Returns whether a new segment must begin before these batches are appended. */
export function mustRoll(active: Segment, batches: readonly BatchView[], config: TopicConfig, nowMs: number): boolean {
  let bytes = 0
  let maxTimestamp = -1
  for (const batch of batches) {
    bytes += batch.sizeInBytes
    maxTimestamp = Math.max(maxTimestamp, batch.maxTimestamp)
  }
  return (
    (active.sizeBytes > 0 &&
      (active.sizeBytes > segmentBytes(config) - bytes || isOld(active, maxTimestamp, config, nowMs))) ||
    active.endsInSentRange ||
    active.offsetIndex.isFull(config['segment.index.bytes']) ||
    active.timeIndex.isFull(config['segment.index.bytes']) ||
    !active.holdsOffset(batches.at(-1)!.lastOffset)
  )
}

/**
 * Returns whether the active segment is old enough to be rolled. The age is the difference between the timestamp of the
 * segment's first batch and that of the batch being appended (`maxTimestamp`). The clock is used only if the first
 * batch has no timestamp.
 */
function isOld(active: Segment, maxTimestamp: number, config: TopicConfig, nowMs: number): boolean {
  const compaction = isCompacted(config) ? config['max.compaction.lag.ms'] : Number.POSITIVE_INFINITY
  const limit = Math.min(config['segment.ms'], compaction)
  const first = active.firstTimestamp()
  const waited = first >= 0 ? maxTimestamp - first : nowMs - active.createdMs
  const maxJitterMs = Math.min(config['segment.jitter.ms'], config['segment.ms'], 2 ** 31 - 1)
  return waited > limit - maxJitterMs && waited > limit - rollJitterMs(active, maxJitterMs)
}

/**
 * Keeps segments that were created at the same time from all rolling at the same time. It follows from the segment's
 * path, so a restart does not change it.
 */
export function rollJitterMs({ path }: Segment, maxJitterMs: number): number {
  return Math.floor(((murmur2(Buffer.from(path)) >>> 0) / 2 ** 32) * maxJitterMs)
}

/**
 * Returns a Segment object. It keeps no topic config, since a log is loaded before its topic's config is known. If
 * `fresh` is true, the segment ignores the content of any existing files.
 */
export function segmentOf(
  { disk, files, clock }: LogEnvironment,
  dir: string,
  baseOffset: number,
  fresh: boolean,
  suffix = '',
): Segment {
  return new Segment({ disk, files, dir, baseOffset, createdMs: clock.wallMs(), fresh, suffix })
}

/** Rolls a log: closes its active segment and begins a new one. */
export class Roller {
  readonly #log: LogState
  readonly #flusher: Flusher
  readonly #beforeRoll: () => void

  constructor(log: LogState, flusher: Flusher, beforeRoll: () => void) {
    this.#beforeRoll = beforeRoll
    this.#log = log
    this.#flusher = flusher
  }

  /** Closes the active segment, starts a new segment at `baseOffset`, and flushes the old segment in the background. */
  roll(baseOffset: number): void {
    const { segments, producers, gaps, logEndOffset } = this.#log
    const { active } = segments
    if (active.baseOffset === baseOffset) {
      assert(active.sizeBytes === 0, 'cannot roll: the active segment has the same base offset and is not empty')
      this.#recreate(active)
      return
    }
    this.#log.assertOrder(this.#flusher.recoveryPoint)
    this.#beforeRoll()
    this.#log.writeQueued()
    active.close()
    this.#flusher.ended(active)
    producers.advanceTo(baseOffset)
    this.takeSnapshot()
    // If the new segment starts past the log end, mark the skipped offsets as a legal gap. The records at those offsets
    // were not lost: compaction on the leader has removed them.
    if (baseOffset > logEndOffset) {
      gaps.allow({ start: logEndOffset, end: baseOffset })
      gaps.saveNow()
    }
    gaps.segmentsChanged(isCompacted(this.#log.config))
    this.#log.unsyncedMarks?.add(active)
    this.addSegment(baseOffset)
    this.#flusher.flush(baseOffset).catch(ignoreFailedFlush)
  }

  /** Lets the log end at `end`, and counts the offsets up to there as damaged. */
  rollPastHole(end: number): void {
    const log = this.#log
    const { active } = log.segments
    const start = log.logEndOffset
    // The missing records may have ended transactions.
    log.producers.isPartial = true
    log.damage.prove({ start, end })
    // Without the list, a start would take the new segment for a roll that a power failure has torn.
    active.damage.set([...active.damage.stretches, { from: active.sizeBytes, to: active.sizeBytes, start, end }])
    log.damageChanged()
    // The flush of the roll saves only the leader epochs below this end.
    log.logEndOffset = end
    log.writtenEndOffset = end
    this.roll(end)
  }

  takeSnapshot(): void {
    const { producers } = this.#log
    if (producers.producers.size <= MAX_PRODUCERS_AT_ONCE) producers.takeSnapshot()
    else void this.#snapshotInSlices()
  }

  async #snapshotInSlices(): Promise<void> {
    const log = this.#log
    const slices = new Slices(log.environment)
    try {
      for (const _ of log.producers.takeSnapshotInSteps()) {
        if (slices.isOver) await slices.pause(0)
        if (log.isClosed) return
      }
      this.#flusher.namesChanged()
      await this.#flusher.flushNames()
    } catch (error) {
      log.fail(asDiskError(error))
    }
  }

  /**
   * Replaces the empty active segment with a new one at the same base offset. This is needed if the empty segment
   * cannot accept a batch, for example because its index file has no room.
   */
  #recreate(active: Segment): void {
    this.#log.segments.remove([active])
    active.release()
    this.addSegment(active.baseOffset)
  }

  addSegment(baseOffset: number): void {
    const { environment, dir, config, segments } = this.#log
    const segment = segmentOf(environment, dir, baseOffset, true)
    segment.removeLeftovers()
    segment.create(preallocatedBytes(environment, dir, config))
    segments.add(segment)
    this.#flusher.namesChanged()
  }
}
