import path from 'node:path'
import { DiskError } from '../../base/disk.ts'
import { NAME_PROBLEMS } from '../file-names.ts'
import { Log, type LogOptions } from '../log.ts'
import { writerOf } from '../shared/space/volume.ts'
import type { Host } from './host.ts'

/** The blocks that the directory and the first files of a log take. */
const NEW_LOG_BYTES = 12 * 1024

/**
 * Creates a partition's log. A disk error normally takes the whole log directory offline. But if the partition's
 * folder name is merely taken or invalid, only this partition fails.
 */
export function createLog(
  host: Host,
  dir: string,
  what: Pick<LogOptions, 'topic' | 'partition' | 'topicId' | 'config'>,
): Log {
  const isNew = !host.environment.disk.exists(dir)
  if (!isNew) ensureNameFree(host, dir)
  if (host.environment.volumes.of(dir)?.admits(writerOf(what.topic), NEW_LOG_BYTES) === false)
    throw new DiskError('ENOSPC', `cannot create a log in ${path.dirname(dir)}: the disk is full`)
  try {
    host.checkpoints.ensureNotListed({ dir, ...what })
    return Log.open({ isNew, ...host.logOptions(dir), ...what })
  } catch (error) {
    if (error instanceof DiskError && !NAME_PROBLEMS.has(error.code)) host.failDir(dir, error)
    throw error
  }
}

/** Throws a DiskError with the code EEXIST if the name of the new log's directory is already taken. */
export function ensureNameFree(host: Host, dir: string, { isRenamed } = { isRenamed: false }): void {
  const { disk } = host.environment
  if (!disk.exists(dir)) return
  // A kill leaves an empty directory, and git or a file manager one with only hidden files.
  const entries = disk.stat(dir)?.isDirectory ? disk.list(dir) : undefined
  if (isRenamed && entries?.length === 0) disk.removeTree(dir)
  if (isRenamed ? entries?.length === 0 : entries?.every(({ name }) => name.startsWith('.'))) return
  const reason = host.dirs.online.some((one) => one.ignoresCase)
    ? 'the disk ignores case, and has a directory of that name; delete one of two topics whose names differ only in case'
    : 'a file or directory of that name is in the way'
  throw new DiskError('EEXIST', `cannot create a log in ${path.dirname(dir)}: ${reason}`)
}
