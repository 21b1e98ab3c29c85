import { MAX_CHECKPOINT_LINES } from '../../../protocol/checkpoint/checkpoint-lines.ts'
import { decodeOffsetCheckpoint, hasChecksum } from '../../../protocol/checkpoint/offset-checkpoint.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import { type Disk, isUnreadable, unless } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { Logger } from '../../base/logger.ts'
import { partitionDirName } from '../file-names.ts'
import { isUndecodable, readOrDamage } from '../files/bad-blocks.ts'

/** Offset checkpoint files of a log directory. */
export const CHECKPOINTS = {
  recoveryPoint: 'recovery-point-offset-checkpoint',
  logStart: 'log-start-offset-checkpoint',
  highWatermark: 'replication-offset-checkpoint',
  compaction: 'cleaner-offset-checkpoint',
  /** A second copy of each partition.metadata. Apache Kafka does not have this file. */
  topicId: 'topic-id-checkpoint',
} as const
export type Checkpoint = keyof typeof CHECKPOINTS

/** Enough for 100,000 partitions with the longest names, and two entries for each. */
export const MAX_CHECKPOINT_BYTES = 64 * 1024 ** 2

const isLost = (error: unknown): boolean => isUndecodable(error) || isUnreadable(error)

/** Reads the checkpoint files of a log directory. It takes no lock, and changes nothing. */
export class StoredDir {
  readonly path: string
  /** Maps each checkpoint file to the offsets in it. The inner map is keyed by `topic-partition`. */
  protected readonly stored = new Map<Checkpoint, ReadonlyMap<string, number>>()
  protected readonly disk: Disk
  protected readonly logger: Logger
  readonly #intact = new Set<Checkpoint>()
  readonly #fromOthers = new Set<Checkpoint>()

  constructor(disk: Disk, dir: string, logger: Logger) {
    this.path = dir
    this.disk = disk
    this.logger = logger
  }

  /**
   * Reads a checkpoint file and returns its offsets, keyed by `topic-partition`. A file that is missing or malformed is
   * treated as empty. If the recovery point checkpoint is treated as empty, recovery reads every log in this directory
   * from the beginning.
   */
  readCheckpoint(checkpoint: Checkpoint): Map<string, number> {
    const file = fileIn(this.path, CHECKPOINTS[checkpoint])
    const offsets = new Map<string, number>()
    this.stored.set(checkpoint, offsets)
    if (!this.disk.exists(file)) return offsets
    try {
      const text = readOrDamage(this.disk, file, MAX_CHECKPOINT_BYTES).toString()
      for (const entry of decodeOffsetCheckpoint(text)) offsets.set(partitionDirName(entry), entry.offset)
      if (text !== '') this.#intact.add(checkpoint)
      if (offsets.size > 0 && !hasChecksum(text)) this.#fromOthers.add(checkpoint)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.logger.warn('cannot read a checkpoint file; treating it as empty', { file, reason: error.message })
    }
    return offsets
  }

  /** Returns the lines of a checkpoint file, whatever its checksum says. */
  linesOf(checkpoint: Checkpoint): string[] {
    return unless(isLost, [], () => {
      const file = fileIn(this.path, CHECKPOINTS[checkpoint])
      return readOrDamage(this.disk, file, MAX_CHECKPOINT_BYTES).toString().split('\n', MAX_CHECKPOINT_LINES)
    })
  }

  /** Returns whether `readCheckpoint` found the file present and undamaged. */
  wasIntact(checkpoint: Checkpoint): boolean {
    return this.#intact.has(checkpoint)
  }

  /** Returns whether `readCheckpoint` found the file as Apache Kafka or an earlier release writes it. */
  wasFromOthers(checkpoint: Checkpoint): boolean {
    return this.#fromOthers.has(checkpoint)
  }
}
