import { DecodeError } from '../../../protocol/errors.ts'
import type { ScrubRound } from '../../../protocol/observations.ts'
import { type Disk, DiskError } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { Logger } from '../../base/logger.ts'
import { readLimited } from '../../base/read-limited.ts'

/** Lies in the metadata directory. Apache Kafka ignores it. */
const SCRUB_FILE = 'scrub-checkpoint'

/** How far a round has come. It takes the metadata log first, as '', and then the partitions by name. */
export interface Cursor {
  readonly startedMs: number
  readonly bytes: number
  readonly log: string
  readonly offset: number
}

export interface ScrubCheckpoint {
  last?: ScrubRound | undefined
  cursor?: Cursor | undefined
}

/** Ignores whatever is damaged or lies in the future, which only makes the next round begin sooner. */
export function readScrubCheckpoint(disk: Disk, dir: string, nowMs: number): ScrubCheckpoint {
  try {
    const { last, cursor }: ScrubCheckpoint = JSON.parse(readLimited(disk, fileIn(dir, SCRUB_FILE)).toString()) ?? {}
    const isSound = ({ startedMs, bytes }: Cursor | ScrubRound, other: number) =>
      [startedMs, bytes, other].every(Number.isFinite) && startedMs <= nowMs
    return {
      last: last && isSound(last, last.endedMs) ? last : undefined,
      cursor: typeof cursor?.log === 'string' && isSound(cursor, cursor.offset) ? cursor : undefined,
    }
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof DecodeError || error instanceof SyntaxError)) throw error
    return {}
  }
}

export function writeScrubCheckpoint(disk: Disk, dir: string, checkpoint: ScrubCheckpoint, logger: Logger): void {
  try {
    disk.replaceFile(fileIn(dir, SCRUB_FILE), `${JSON.stringify(checkpoint)}\n`)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    logger.debug('cannot save the progress of the scrubber', { reason: error.message })
  }
}
