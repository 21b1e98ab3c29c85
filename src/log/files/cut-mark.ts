// A kill between a cut and its sync leaves a cut that a later power failure can undo, beside newer checkpoints. So an empty
// file stands for the cut until it is synced. The file needs no sync, and every program removes it at its start.
import { createIfRoom, type Disk, syncFileNow } from '../../base/disk.ts'
import { DELETED_SUFFIX, LOG_SUFFIX, segmentFile } from '../file-names.ts'

export const CUT_MARK_SUFFIX: string = `.unsynced-cut${DELETED_SUFFIX}`

/** A full disk gets no mark, since the cut may be what makes room. */
export function markCut(disk: Disk, dir: string): void {
  createIfRoom(disk, segmentFile(dir, 0, CUT_MARK_SUFFIX))
}

export const unmarkCut = (disk: Disk, dir: string): void => disk.remove(segmentFile(dir, 0, CUT_MARK_SUFFIX))

/** Syncs the directories that a cut has moved segments into, then the log's own, and then its last segment. */
export function syncMarkedCut(disk: Disk, dir: string, asideDirs: readonly string[], lastBase?: number): void {
  for (const one of [...asideDirs, dir]) disk.syncDir(one)
  if (lastBase !== undefined) syncFileNow(disk, segmentFile(dir, lastBase, LOG_SUFFIX))
}
