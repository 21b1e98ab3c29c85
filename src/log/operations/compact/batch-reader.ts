import type { BatchView } from '../../../../protocol/records/batch.ts'
import type { Steps } from '../../../../protocol/steps.ts'
import { ByteRate } from '../../../base/scheduling/byte-rate.ts'
import type { Slices } from '../../../base/scheduling/slices.ts'
import { hold, release } from '../../../base/slabs.ts'
import { headerAt, type Reading } from '../../files/disk-reader.ts'
import type { Segment } from '../../segment/segment.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import type { Job } from '../../state/job-slot.ts'
import type { LogState } from '../../state/log-state.ts'
import { ReadChecks } from '../read/read-checks.ts'
import type { Examiner } from '../repair/examiner.ts'

/** Thrown to end a compaction if the log was truncated, moved or closed while it was being compacted. */
export class CompactionCancelled extends Error {
  override name = 'CompactionCancelled'
}

export interface CompactionPace {
  readonly slices: Slices
  readonly maxBytesPerSecond: number
  /**
   * Returns the cleaner's backlog: the number of bytes that still need to be compacted. If this optional method is
   * omitted, the backlog is taken to be 0.
   */
  backlogBytes?(): number
}

/**
 * The size of one read from a segment during compaction. When compaction falls behind the producers, it reads a
 * multiple of this size to catch up. Fewer, larger reads are faster, because each read waits for the event loop.
 */
const READ_BYTES = 128 * 1024
/**
 * Each 1 MiB of compaction backlog makes the cleaner work longer between pauses: twice as long at 1 MiB, three times as
 * long at 2 MiB, and so on.
 */
const BACKLOG_STEP_BYTES = 1024 * 1024
const MAX_URGENCY = 64

/**
 * Reads a log's batches for compaction. The reader pauses regularly to let the broker serve clients, but less often
 * when compaction is falling behind. If the log is truncated, moved or closed, the reader cancels the compaction.
 */
export class BatchReader {
  readonly job: Job
  readonly #log: LogState
  readonly #pace: CompactionPace
  /** Keeps the cleaner below `log.cleaner.io.max.bytes.per.second`. */
  readonly #rate: ByteRate
  readonly #examiner: Examiner

  constructor(log: LogState, job: Job, pace: CompactionPace, examiner: Examiner) {
    this.#examiner = examiner
    this.#log = log
    this.#pace = pace
    this.#rate = new ByteRate(log.environment.clock, () => pace.maxBytesPerSecond)
    this.job = job
    this.#adjustUrgency()
  }

  /** Throws CompactionCancelled if the log was truncated, moved or closed since the compaction began. */
  ensureUnchanged(): void {
    if (!this.job.hasSlot()) throw new CompactionCancelled()
  }

  /**
   * Reads a segment in chunks, starting at the offset `from`, and passes each batch to `visit`.
   * @param visit a generator that processes one batch. The generator yields to allow a pause, and returns false to stop
   *   reading.
   * @param write saves the batches that survive compaction, and returns the number of bytes written. Called at the end
   *   of each chunk, before the chunk's buffer is reused.
   * @returns whether the segment was read to its end
   */
  async read(
    segment: Segment,
    from: number,
    visit: (batch: BatchView) => Steps<boolean>,
    write: () => number = () => 0,
  ): Promise<boolean> {
    try {
      const { baseOffset, writtenBytes } = segment
      let at = from <= baseOffset ? 0 : ((await segment.readAsync(segment.locate(from)))?.position ?? writtenBytes)
      this.ensureUnchanged()
      // Damage that is known here holds no offsets of the log, like the zeros at the end of a preallocated file.
      for (at = segment.damage.intactFrom(at); at < writtenBytes;) {
        const checks = ReadChecks.of(this.#log, segment, at, baseOffset)
        if (!(await this.#readIntact(segment, at, checks, visit, write))) return false
        at = segment.damage.intactFrom(checks.end)
      }
      return true
    } catch (error) {
      if (!(error instanceof SuspectedDamage)) throw error
      this.ensureUnchanged()
      await this.#examiner.examine(segment)
      throw error
    }
  }

  async #readIntact(
    segment: Segment,
    position: number,
    checks: ReadChecks,
    visit: (batch: BatchView) => Steps<boolean>,
    write: () => number,
  ): Promise<boolean> {
    const { end } = checks
    for (let at = position; at < end;) {
      // The pool must be able to keep the buffer for the next read.
      const length =
        Math.min(READ_BYTES * this.#adjustUrgency(), this.#log.environment.memory.limitOf('freeBuffers') / 2) >>> 0
      const window = await segment.readLending(readWindow(at, end, length), this.#log.environment.slabs)
      let writtenBytes = 0
      try {
        this.ensureUnchanged()
        const bytes = await this.#visitAll(visitBatches(window, at, checks, visit))
        if (bytes === undefined) return false
        at += bytes
        writtenBytes = write()
        this.#rate.charge(bytes + writtenBytes)
      } finally {
        release(window)
      }
      await this.#log.pace(this.job, 'compaction', writtenBytes)
      this.ensureUnchanged()
      // Normally (urgency 1), pause here to leave time for client requests. When compaction has fallen behind, pause
      // only to stay within the I/O rate limit.
      if (this.#pace.slices.urgency === 1 || this.#rate.owedMs() > 0) await this.#rest()
    }
    return true
  }

  async #visitAll(steps: Steps<number | undefined>): Promise<number | undefined> {
    const { slices } = this.#pace
    // The event loop was free while the file was being read, so the cleaner gets a fresh time slice before it must
    // yield again.
    slices.begin()
    try {
      for (let step = steps.next(); ; step = steps.next()) {
        if (step.done) return step.value
        if (slices.isOver) await this.#rest()
      }
    } finally {
      steps.return(undefined)
    }
  }

  #adjustUrgency(): number {
    const backlogBytes = this.#pace.backlogBytes?.() ?? 0
    this.#pace.slices.urgency = Math.min(1 + Math.floor(backlogBytes / BACKLOG_STEP_BYTES), MAX_URGENCY)
    return this.#pace.slices.urgency
  }

  async #rest(): Promise<void> {
    const { slices } = this.#pace
    let delayMs = this.#rate.delayMs()
    do {
      await (delayMs > 0 ? slices.pause(delayMs) : slices.rest())
      this.ensureUnchanged()
      delayMs = this.#rate.delayMs()
    } while (delayMs > 0)
  }
}

/**
 * Reads `length` bytes from `position`, or more if that is needed to hold the whole first batch. The caller must
 * release the returned buffer to its pool.
 */
function* readWindow(position: number, end: number, length: number): Reading<Buffer> {
  let window = yield { position, length: Math.min(length, end - position) }
  const size = headerAt(window, 0)?.sizeInBytes ?? 0
  if (size > window.length && size <= end - position) window = yield { position, length: size }
  hold(window)
  return window
}

/** Returns the total size of the complete batches in `window`, or undefined if `visit` asked to stop. */
function* visitBatches(
  window: Buffer,
  position: number,
  checks: ReadChecks,
  visit: (batch: BatchView) => Steps<boolean>,
): Steps<number | undefined> {
  let at = 0
  for (let batch = headerAt(window, 0); batch !== undefined && batch.end <= window.length;) {
    checks.header(batch, position + at)
    checks.content(batch, position + at)
    if (!(yield* visit(batch))) return undefined
    yield batch.sizeInBytes
    at = batch.end
    batch = headerAt(window, at)
  }
  if (at === 0) throw checks.suspect(position)
  return at
}
