import path from 'node:path'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { asDiskError, type DiskError, isDiskFull } from '../../base/disk.ts'
import type { TopicPartition } from '../file-names.ts'
import type { Log } from '../log.ts'
import type { HostCore } from './host.ts'
import type { CheckpointEntry, LogDir } from './log-dir.ts'
import type { Checkpoint } from './stored-dir.ts'
import { syncedEpochEntry } from './synced-epochs.ts'
import { topicIdEntry } from './topic-ids.ts'

/**
 * For each kind of checkpoint file, a function that returns the offset to store for a log, or undefined if there is
 * none to store.
 */
const OFFSETS: Record<Exclude<Checkpoint, 'topicId'>, (log: Log) => number | undefined> = {
  recoveryPoint: (log) => log.checkpointOffset,
  highWatermark: (log) => log.highWatermark,
  compaction: (log) => log.compactionCheckpoint,
  logStart: ({ logStartOffset, logEndOffset, segments, isTiered }) => {
    // The files that tell where an emptied log goes on are empty, and some tools do not copy such files.
    const isEmptied = logStartOffset > 0 && logStartOffset === logEndOffset
    return isTiered || isEmptied || logStartOffset !== segments[0]!.baseOffset ? logStartOffset : undefined
  },
}

/**
 * For each kind of checkpoint file, the highest offset that is safe to have on disk for a log. The high watermark has
 * no such limit: a follower takes a lower one from a new leader, and its records stay committed.
 */
const LIMITS: readonly (readonly [Checkpoint, (log: Log) => number])[] = [
  ['recoveryPoint', (log) => log.recoveryPoint],
  ['compaction', (log) => log.compactedTo ?? 0],
  ['logStart', (log) => log.logStartOffset],
]

/** The files that list an offset by the name of a log, which a later log may have too. */
export const OFFSET_CHECKPOINTS = Object.keys(OFFSETS) as readonly Checkpoint[]

/** A partition and the directory of its log. */
type LogPlace = TopicPartition & { readonly dir: string }

/**
 * Writes the checkpoint files of the log directories. Each file holds one offset per log, such as the log's recovery
 * point.
 */
export class Checkpoints {
  /** True while the files are all that shows a lost log, so that only a new log may lower them. */
  areHeld = false
  readonly #host: HostCore

  constructor(host: HostCore) {
    this.#host = host
  }

  /**
   * Writes one kind of checkpoint file in each log directory, skipping directories in which the offsets for that file
   * have not changed. The promise never rejects. If a write fails, the affected directory goes offline.
   */
  write(checkpoint: Checkpoint): Promise<void> {
    return this.#write(checkpoint, (dir, error) => this.#host.failDir(dir.path, error))
  }

  /**
   * Writes a checkpoint file. If the disk is full, this method logs a warning instead of reporting a disk failure. Use
   * it only where a stale checkpoint does no harm.
   */
  writeIfRoom(checkpoint: Checkpoint): Promise<void> {
    const { logger, failDir } = this.#host
    return this.#write(checkpoint, (dir, error) => {
      if (isDiskFull(error)) logger.warn('cannot write a checkpoint: the disk is full', { dir: dir.path, checkpoint })
      else failDir(dir.path, error)
    })
  }

  /** Writes the recovery points, and returns whether that of `log` is then no higher on disk than in memory. */
  async lowerRecoveryPoint(log: Log): Promise<boolean> {
    await this.writeIfRoom('recoveryPoint')
    const dir = this.#dirOf(log)
    return dir !== undefined && dir.highestStored('recoveryPoint', log) <= log.recoveryPoint
  }

  /** Writes the offsets that a truncation has lowered, in the background. */
  afterTruncation(log: Log): void {
    for (const [checkpoint] of LIMITS) void this.write(checkpoint)
    // After a crash, the former high watermark would make the next records count as committed.
    const stored = this.#dirOf(log)?.highestStored('highWatermark', log) ?? 0
    if (stored > log.logEndOffset) void this.writeIfRoom('highWatermark')
  }

  /**
   * After a log is truncated, the checkpoint files may still hold the log's old, higher offsets. This method lowers
   * those offsets synchronously, and must be called before the log rolls a new segment. Otherwise, after a crash, a
   * stale recovery point could make unflushed records look flushed.
   * @throws DiskError if a write fails
   */
  ensureNotAbove(log: Log): void {
    // After a truncation, a checkpoint such as the recovery point can lie past the end of the log. Lower any such
    // checkpoint. Otherwise crash recovery would assume that newly appended records had already been flushed.
    for (const [checkpoint, limitOf] of LIMITS) this.#lower(checkpoint, log, limitOf(log))
  }

  /**
   * Call this before creating a log. The checkpoint files may still hold offsets of a deleted log with the same topic
   * name and partition number. This method rewrites such files synchronously, so that the old offsets are not applied
   * to the new log.
   *
   * @throws DiskError if a write fails
   */
  ensureNotListed(log: LogPlace): void {
    // Even the offset 0 says that a log was compacted.
    for (const checkpoint of OFFSET_CHECKPOINTS) this.#lower(checkpoint, log, checkpoint === 'compaction' ? -1 : 0)
  }

  #dirOf(log: LogPlace): LogDir | undefined {
    const parent = path.dirname(log.dir)
    return this.#host.dirs.online.find((one) => one.path === parent)
  }

  #lower(checkpoint: Checkpoint, log: LogPlace, limit: number): void {
    const dir = this.#dirOf(log)
    if (dir === undefined || dir.highestStored(checkpoint, log) <= limit) return
    dir.writeCheckpointNow(checkpoint, this.#entries(dir, checkpoint))
  }

  async #write(checkpoint: Checkpoint, onFailure: (dir: LogDir, error: DiskError) => void): Promise<void> {
    if (this.areHeld && (checkpoint === 'recoveryPoint' || checkpoint === 'highWatermark')) return
    const writeIn = async (dir: LogDir) => {
      try {
        await dir.writeCheckpoint(checkpoint, () => this.#entries(dir, checkpoint))
      } catch (error) {
        onFailure(dir, asDiskError(error))
      }
    }
    await Promise.all(this.#host.dirs.online.map(writeIn))
  }

  #entries(dir: LogDir, checkpoint: Checkpoint): CheckpointEntry[] {
    const entries: CheckpointEntry[] = []
    for (const log of this.#host.table.every()) {
      if (log.failure !== undefined || log.parentDir !== dir.path) continue
      const offset = checkpoint === 'topicId' ? undefined : OFFSETS[checkpoint](log)
      if (offset !== undefined) entries.push({ topic: log.topic, partition: log.partition, offset })
      const epoch = checkpoint === 'recoveryPoint' ? (log.epochs.epochAt(offset! - 1) ?? 0) : 0
      if (epoch > 0) entries.push(syncedEpochEntry(log.topic, log.partition, epoch))
      const needsId = checkpoint === 'topicId' || (checkpoint === 'logStart' && (offset ?? 0) > 0)
      if (needsId && log.topicId !== ZERO_UUID) entries.push(topicIdEntry(log))
    }
    return entries
  }
}
