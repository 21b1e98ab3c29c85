import { type Disk, unlessFailed } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { offsetOfFile, PARTITION_METADATA_FILE, parseDirName, SIDE_FILES } from '../file-names.ts'
import { isFirstSegmentMark } from '../state/side-files/first-segment-mark.ts'
import { isLogStartMark } from '../state/side-files/log-start-mark.ts'

/** Returns whether a name is that of a small file which only a log has. */
export const isSideFile = (name: string): boolean =>
  name === PARTITION_METADATA_FILE ||
  isFirstSegmentMark(name) ||
  isLogStartMark(name) ||
  Object.values(SIDE_FILES).some((kind) => kind.name === name)

/** Tells the directory of a log from a folder that only has such a name, as `backup-2025` has. */
export const isLogFolder = (disk: Disk, dir: string): boolean =>
  disk.list(dir).some(({ name }) => offsetOfFile(name) !== undefined || isSideFile(name))

export function removeIfEmpty(disk: Disk, dir: string): void {
  unlessFailed(undefined, () => {
    if (disk.exists(dir) && disk.list(dir).length === 0) disk.removeTree(dir)
  })
}

/** Returns whether a log directory has a log of any kind, or else one that `counts` accepts. */
export function holdsLogs(
  disk: Disk,
  logDir: string,
  counts: (log: NonNullable<ReturnType<typeof parseDirName>>) => boolean = () => true,
): boolean {
  return disk.list(logDir).some(({ name, isDirectory }) => {
    const log = isDirectory ? parseDirName(name) : undefined
    return log !== undefined && counts(log) && isLogFolder(disk, fileIn(logDir, name))
  })
}
