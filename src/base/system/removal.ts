import fs from 'node:fs'
import path from 'node:path'
import { maxSegmentFiles } from './descriptors.ts'
import { retryWhileShared } from './sharing.ts'
import { onPool } from './spare-thread.ts'

/**
 * Files of at least this size are freed in the background, because freeing their blocks and cached pages is slow: it
 * takes up to 0.5 s for 1 GiB.
 */
const LARGE_BYTES = 16 * 1024 * 1024
/**
 * How many large files may be waiting to be deleted in the background, each holding a file descriptor. Any further file
 * is deleted synchronously.
 */
const maxWaiting = (): number => Math.min(1000, maxSegmentFiles() / 2)

/**
 * The descriptors of files that are deleted but still open. They are closed one at a time, and the first entry is the
 * one being closed now.
 */
const waiting: number[] = []

export function removeFile(file: string): void {
  freeingLater(file, () => retryWhileShared(() => fs.unlinkSync(process.platform === 'win32' ? moveAside(file) : file)))
}

/**
 * Removes or replaces a file without blocking the event loop for long. The slow part is freeing the disk space, which
 * the operating system postpones as long as the file is open. So this function opens a large file before `unlink`, and
 * then has Node's thread pool close the file.
 */
export function freeingLater(file: string, unlink: () => void): void {
  const fd = openIfLarge(file)
  try {
    unlink()
  } finally {
    if (fd !== undefined && waiting.push(fd) === 1) closeNext()
  }
}

/** Implements `Disk.removeTree`. If `dir` is a symbolic link, only the link is removed. */
export function removeDirectory(dir: string, maxFiles = Number.POSITIVE_INFINITY): boolean {
  if (fs.lstatSync(dir, { throwIfNoEntry: false })?.isDirectory()) {
    const names = firstFiles(dir, maxFiles + 1)
    for (const name of names.slice(0, maxFiles)) removeFile(path.join(dir, name))
    if (names.length > maxFiles) return false
  }
  try {
    fs.rmSync(dir, { recursive: true, force: true })
  } catch (error) {
    // On Windows a removed file stays in its directory until it is closed. So ENOTEMPTY means that a file is still in
    // use. Report that error as EBUSY.
    if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error
    throw Object.assign(error as Error, { code: 'EBUSY' })
  }
  return true
}

function firstFiles(dir: string, count: number): string[] {
  const names: string[] = []
  const opened = fs.opendirSync(dir)
  try {
    for (let entry = opened.readSync(); entry !== null && names.length < count; entry = opened.readSync())
      if (entry.isFile()) names.push(entry.name)
  } finally {
    opened.closeSync()
  }
  return names
}

let movedAside = 0

/**
 * Renames a file before its removal, so that the old name can be reused at once. Without the rename, Windows would keep
 * the old name taken until the removed file is closed. Returns the new name.
 */
function moveAside(file: string): string {
  const aside = path.join(path.dirname(file), `${process.pid}-${movedAside++}.deleted`)
  fs.renameSync(file, aside)
  return aside
}

function openIfLarge(file: string): number | undefined {
  // Do not hold the file open on Windows. There, a deleted file can remain in its directory until it is closed.
  if (process.platform === 'win32' || waiting.length >= maxWaiting()) return undefined
  const size = fs.statSync(file, { throwIfNoEntry: false })?.size ?? 0
  if (size < LARGE_BYTES) return undefined
  try {
    return fs.openSync(file, 'r')
  } catch {
    return undefined
  }
}

/**
 * Closes the descriptors of large files that were deleted while still open. Each close is slow, because only then does
 * the file system free the file's space. The closes run one at a time, so that they occupy only one thread of Node's
 * thread pool.
 */
function closeNext(): void {
  const [fd] = waiting
  if (fd === undefined) return
  void onPool('', () => new Promise((resolve) => fs.close(fd, resolve))).then(() => {
    waiting.shift()
    closeNext()
  })
}
