import path from 'node:path'
import type { Offsets } from '../../../protocol/offsets.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { DiskError, isBusy } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { NAME_PROBLEMS, partitionDirName } from '../file-names.ts'
import { Log, type LogOptions } from '../log.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import type { Checkpoints } from './checkpoints.ts'
import type { Stray } from './stray-logs.ts'

/** The parts of the log manager that `takeBack` needs. */
export interface StrayHost {
  readonly environment: LogEnvironment
  readonly checkpoints: Checkpoints
  readonly logs: Map<string, Log>
  readonly formerOffsets: ReadonlyMap<string, Offsets>
  hasSecondLog(name: string): boolean
  ensureNameFree(dir: string): void
  retire(log: Log): void
  optionsOf(dir: string): Omit<LogOptions, 'topic' | 'partition' | 'topicId'>
}

/**
 * Makes a `-stray` directory the log of its partition again, and returns whether it could. A kill between the two
 * renames leaves the partition without a log, and the next start goes on from there.
 */
export function takeBack(host: StrayHost, { dir: from, topic, partition, topicId }: Stray): boolean {
  const { disk, logger, ownSegments } = host.environment
  const name = partitionDirName({ topic, partition })
  const dir = fileIn(path.dirname(from), name)
  if (!makeWayFor(host, name, topicId)) return false
  try {
    host.ensureNameFree(dir)
    host.checkpoints.ensureNotListed({ topic, partition, dir })
    disk.rename(from, dir)
  } catch (error) {
    if (isBusy(error) || (error instanceof DiskError && NAME_PROBLEMS.has(error.code))) return false
    throw error
  }
  disk.syncDir(path.dirname(dir))
  const log = Log.open({ ...host.optionsOf(dir), topic, partition, topicId, clean: false })
  host.logs.set(name, log)
  ownSegments.addLog(log)
  const former = host.formerOffsets.get(`${name} ${topicId}`)
  if (former !== undefined && former.end > log.logEndOffset) log.damage.losses.expect(former)
  logger.warn('took back a log that had been renamed to -stray', { dir, from })
  return true
}

/** Retires a partition's log if it is empty, or belongs to another topic. Returns whether no log has the name now. */
function makeWayFor(host: StrayHost, name: string, topicId: string): boolean {
  if (host.hasSecondLog(name)) return false
  const log = host.logs.get(name)
  if (log === undefined) return true
  if (log.logEndOffset > 0 && (log.topicId === topicId || log.topicId === ZERO_UUID)) return false
  host.logs.delete(name)
  host.retire(log)
  return path.basename(log.dir) !== name
}
