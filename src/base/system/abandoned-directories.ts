// This file removes the temporary directories that killed processes have left behind. All users of a machine may write
// to the parent folder of these directories, so nothing in that folder is trusted.
import fs from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type Lock, takeLock } from './lock.ts'

export const TEMPORARY_PREFIX = 'odradek-'
const WRITABLE_BY_OTHERS = 0o022
const LOCKED_WITHIN_MS = 60_000

/**
 * Returns the path of the marker file that flags `dir` as temporary. The file is locked while the directory is in use.
 * The marker's name includes the directory's name, so that a user's renamed copy of the directory is not treated as
 * temporary and deleted.
 */
export const markerOf = (dir: string): string => join(dir, `.${basename(dir)}-temporary`)

/**
 * Removes the temporary directories in `folder` whose process is no longer running. This function never fails: it skips
 * anything that it cannot list or remove.
 */
export async function removeAbandoned(folder: string): Promise<void> {
  const names = await fs.promises.readdir(folder).catch(() => [])
  for (const name of names.filter((name) => name.startsWith(TEMPORARY_PREFIX))) {
    await removeIfAbandoned(join(folder, name)).catch(() => {})
  }
}

async function removeIfAbandoned(dir: string): Promise<void> {
  const marker = markerOf(dir)
  const lock = isPrivate(dir) && !isAboutToBeLocked(marker) ? lockIfAbandoned(marker) : undefined
  if (lock === undefined) return
  // The marker file is how abandoned directories are recognized, so remove it last. If this cleanup is interrupted,
  // another process can still find the directory and finish the job.
  try {
    const paths = fs.readdirSync(dir).map((name) => join(dir, name))
    for (const path of paths) if (path !== marker) await fs.promises.rm(path, { recursive: true, force: true })
  } finally {
    lock.release()
  }
  fs.unlinkSync(marker)
  fs.rmdirSync(dir)
}

/**
 * Makes sure that the user's data directory is never cleaned up automatically. The user may have chosen a temporary
 * directory that a killed process left behind, or a path inside one. In that case, this function deletes the file that
 * marks the directory as temporary.
 */
export function keepDirectory(dataDir: string): void {
  for (let dir = fs.realpathSync(dataDir); dir !== dirname(dir); dir = dirname(dir)) {
    if (!basename(dir).startsWith(TEMPORARY_PREFIX)) continue
    const marker = markerOf(dir)
    const lock = lockIfAbandoned(marker)
    if (lock === undefined) continue
    lock.release()
    fs.rmSync(marker, { force: true })
  }
}

/**
 * Returns whether a path is a directory that only this user may change. On Windows the owner and permissions are not
 * checked, because each user has a separate temporary folder there.
 */
function isPrivate(dir: string): boolean {
  const stats = fs.lstatSync(dir)
  const uid = process.getuid?.()
  return stats.isDirectory() && (uid === undefined || (stats.uid === uid && (stats.mode & WRITABLE_BY_OTHERS) === 0))
}

/** A process creates its marker before it can lock it, and writes into it only then. */
function isAboutToBeLocked(marker: string): boolean {
  const { size, mtimeMs } = fs.lstatSync(marker)
  return size === 0 && Date.now() - mtimeMs < LOCKED_WITHIN_MS
}

/** Locks the marker file of a temporary directory. Returns undefined if a running process holds the lock. */
function lockIfAbandoned(marker: string): Lock | undefined {
  try {
    const stats = fs.lstatSync(marker)
    // Skip symbolic and hard links. Taking the lock writes this process's pid into the file, which would overwrite the
    // link's target.
    return stats.isFile() && stats.nlink === 1 ? takeLock(marker) : undefined
  } catch {
    return undefined
  }
}
