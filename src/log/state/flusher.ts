import path from 'node:path'
import { DiskError, isMissingFile } from '../../base/disk.ts'
import type { Segment } from '../segment/segment.ts'
import type { LogState } from './log-state.ts'

/** A failed flush has already taken the log offline, and later calls report that. */
export const ignoreFailedFlush = (): void => {}

/**
 * Syncs a log to disk and maintains the log's recovery point. All records below the recovery point survive a power
 * failure, so recovery can skip the segments that end below that point. Only one flush runs at a time. All flushes that
 * are requested in the meantime are combined into the next one.
 */
export class Flusher {
  readonly #log: LogState
  #recoveryPoint: number
  /** Closed segments whose indexes are not yet flushed. */
  readonly #ended = new Set<Segment>()
  /** The closed segments that the running flush is syncing. */
  #flushing: readonly Segment[] = []
  #running: Promise<void> | undefined
  #next: { promise: Promise<void>; upTo: number } | undefined
  /**
   * The lowest offset to which the log has been truncated during the current flush. The flush may miss records that
   * were appended after the truncation, so the recovery point must not move past this offset.
   */
  #truncatedTo = Number.POSITIVE_INFINITY
  /** True if a file was created, renamed or removed in the log's directory since the directory was last synced. */
  #dirUnsynced: boolean
  /** When the log's directory got its name, as a mark of `DirSyncs`. Undefined once the parent is synced. */
  #namedAt: number | undefined
  /** True if the next flush must sync the directories even if there are no records to flush. */
  #namesWanted = false
  #lastFlushMs: number

  constructor(log: LogState, recoveryPoint: number, isNew: boolean) {
    this.#log = log
    this.#recoveryPoint = recoveryPoint
    this.#dirUnsynced = isNew
    this.#namedAt = isNew ? log.environment.dirSyncs.mark : undefined
    this.#lastFlushMs = log.environment.clock.wallMs()
    if (log.truncated)
      log.truncated.onUnsynced = () =>
        log.environment.timers.soon(() => void this.flushNames().catch(ignoreFailedFlush))
  }

  /** Returns whether there are unflushed records and flush.ms has passed since the last flush. */
  isDue(nowMs: number): boolean {
    const { writtenEndOffset, config } = this.#log
    return this.#recoveryPoint < writtenEndOffset && nowMs - this.#lastFlushMs >= config['flush.ms']
  }

  get recoveryPoint(): number {
    return this.#recoveryPoint
  }

  /**
   * The recovery point to write to the checkpoint file. It can be lower than the one in memory: crash recovery must
   * start early enough to rebuild any indexes that have not been flushed yet.
   */
  get checkpointOffset(): number {
    const { segments, logEndOffset } = this.#log
    const { active } = segments
    const unflushed = [...this.#flushing, ...this.#ended].filter(({ isRemoved }) => !isRemoved)
    if (active.hasOpenIndexes) unflushed.push(active)
    const ends = unflushed.map((segment) => segments.next(segment)?.baseOffset ?? logEndOffset)
    return Math.min(this.#recoveryPoint, ...ends.map((end) => end - 1))
  }

  /** Notes that a segment was closed, so that the next flush also syncs the segment's indexes. */
  ended(segment: Segment): void {
    this.#ended.add(segment)
  }

  /**
   * Called after recovery has rebuilt the indexes of these segments. Makes the next flush sync the new index files,
   * because the next startup may use them without checking.
   */
  recovered(segments: readonly Segment[]): void {
    if (segments.length === 0) return
    for (const segment of segments) this.#ended.add(segment)
    this.#dirUnsynced = true
    // If a segment older than the active one was recovered, start a flush now. Compaction cannot process that segment
    // until it is flushed.
    const firstUntrusted = this.#log.segments.holding(this.#recoveryPoint)?.baseOffset ?? 0
    const closedEnd = this.#log.segments.active.baseOffset
    if (segments[0]!.baseOffset >= firstUntrusted && this.#recoveryPoint >= closedEnd) return
    this.flush(closedEnd).catch(ignoreFailedFlush)
  }

  /** Notes that a file in the log's directory was created, renamed or removed. */
  namesChanged(): void {
    this.#dirUnsynced = true
  }

  /** Notes that the log's directory was renamed, so that the next flush syncs the parent directory. */
  renamed(): void {
    this.#namedAt = this.#log.environment.dirSyncs.mark
    this.#namesWanted = true
  }

  /**
   * Syncs the log's directory entries and the file that stores the log's topic id, so that a new log still exists after
   * a power failure.
   */
  flushNames(): Promise<void> {
    if (this.#log.isClosed) return Promise.resolve()
    this.#namesWanted = true
    return this.flush(0)
  }

  /** Lowers the recovery point to the new log end. */
  truncated(offset: number): void {
    this.#recoveryPoint = Math.min(this.#recoveryPoint, offset)
    this.#truncatedTo = Math.min(this.#truncatedTo, offset)
  }

  flush(upTo: number): Promise<void> {
    if (this.#log.failure !== undefined) return Promise.reject(this.#log.failure)
    if (this.#next !== undefined) {
      this.#next.upTo = Math.max(this.#next.upTo, upTo)
      return this.#next.promise
    }
    if (this.#running === undefined) return this.#start(upTo)
    const next = { upTo, promise: Promise.resolve() }
    next.promise = this.#running.then(() => {
      this.#next = undefined
      return this.#start(next.upTo)
    })
    this.#next = next
    return next.promise
  }

  #start(upTo: number): Promise<void> {
    const running = this.#flush(upTo)
      .catch((error: unknown) => {
        // Whatever the cause, the files may be unsynced, and a flush in the background has no caller to report it.
        const failure =
          error instanceof DiskError ? error : new DiskError('EIO', `cannot flush ${this.#log.dir}: ${error}`, error)
        this.#log.fail(failure)
        throw error
      })
      .finally(() => {
        if (this.#running === running) this.#running = undefined
      })
    this.#running = running
    return running
  }

  async #flush(limit: number): Promise<void> {
    const { segments, environment } = this.#log
    const { clock, flushes } = environment
    this.#lastFlushMs = clock.wallMs()
    this.#log.writeQueued()
    const upTo = Math.min(limit, this.#log.writtenEndOffset)
    // Recovery cannot find the leader epochs of records that only tiered storage has.
    const trusted = Math.max(upTo, this.#recoveryPoint, this.#log.remoteRange ? this.#log.localLogStartOffset : 0)
    const hasRecords = upTo > this.#recoveryPoint || this.#ended.size > 0
    const hasSmallFiles = this.#log.epochs.isUnsaved(trusted) || this.#log.gaps.isUnsaved
    if (!hasRecords && !this.#namesWanted && !hasSmallFiles) return
    this.#namesWanted = false
    this.#truncatedTo = Number.POSITIVE_INFINITY
    const startMs = clock.monotonicMs()
    const written = segments.from(this.#recoveryPoint).filter((segment) => segment.baseOffset < upTo)
    this.#flushing = [...this.#ended]
    this.#ended.clear()
    try {
      await Promise.all([this.#flushSegments(new Set([...this.#flushing, ...written])), this.#flushSmallFiles(trusted)])
      if (!this.#log.isClosed && this.#log.unsyncedMarks?.update(segments.all)) this.#dirUnsynced = true
      await this.#flushDirs()
    } catch (error) {
      // Ignore the error if it arose only because the log was closed while this flush was running.
      if (this.#log.isClosed && this.#log.failure === undefined) return
      throw error
    }
    this.#flushing = []
    const nowMs = clock.monotonicMs()
    flushes.record(nowMs - startMs, nowMs)
    this.#recoveryPoint = Math.max(this.#recoveryPoint, Math.min(upTo, this.#truncatedTo))
  }

  async #flushSegments(segments: ReadonlySet<Segment>): Promise<void> {
    for (const segment of segments) await this.#flushSegment(segment)
  }

  /** Syncs a segment's files, and ignores files that were deleted or moved meanwhile. */
  async #flushSegment(segment: Segment): Promise<void> {
    const hasEnded = this.#flushing.includes(segment) || segment !== this.#log.segments.active
    if (segment.isRemoved) return
    try {
      await segment.flush(hasEnded)
    } catch (error) {
      if (!segment.isRemoved || !isMissingFile(error)) throw error
    }
  }

  async #flushSmallFiles(trusted: number): Promise<void> {
    const { epochs, gaps, topicIdFile, producers, segments, truncated, logEndOffset } = this.#log
    const files = [epochs.save(trusted), gaps.save(logEndOffset), topicIdFile.sync()]
    // Recovery loads a producer snapshot and replays the log from there. Replaying the active segment is acceptable, so
    // sync only the newest snapshot up to that segment's base offset.
    const snapshot = producers.snapshots.latest(segments.active.baseOffset)
    if (this.#dirUnsynced && snapshot !== undefined) files.push(producers.snapshots.sync(snapshot))
    if (this.#dirUnsynced || this.#flushing.length > 0) files.push(this.#log.txnChecksums.save(segments.all))
    if (truncated?.hasFile) files.push(truncated.save(this.#log))
    const changed = await Promise.all(files)
    if (changed.includes(true)) this.#dirUnsynced = true
  }

  async #flushDirs(): Promise<void> {
    const { dir, environment } = this.#log
    const { disk, dirSyncs } = environment
    if (this.#dirUnsynced) {
      this.#dirUnsynced = false
      try {
        await disk.syncDirAsync(dir)
      } catch (error) {
        // A move to another log directory may rename the directory before the sync has opened it.
        if (this.#log.dir === dir || !isMissingFile(error)) throw error
        this.#dirUnsynced = true
        return this.#flushDirs()
      }
    }
    const namedAt = this.#namedAt
    this.#namedAt = undefined
    if (namedAt !== undefined) await dirSyncs.sync(path.dirname(dir), namedAt)
  }
}
