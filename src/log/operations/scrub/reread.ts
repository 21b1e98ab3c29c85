import { type Disk, isUnreadable } from '../../../base/disk.ts'

const READ_BYTES = 256 * 1024

/**
 * Reads a small file from the disk into the page cache. A synchronous check of the file then sees what the disk has, and
 * does not wait for it. That check is also the one to report a file that is missing or unreadable.
 */
export async function reread(disk: Disk, path: string): Promise<void> {
  try {
    const size = disk.stat(path)?.size ?? 0
    if (size === 0) return
    const file = disk.open(path, { readOnly: true })
    try {
      await file.underlying.evict?.(size)
      const into = Buffer.allocUnsafe(Math.min(size, READ_BYTES))
      for (let at = 0; at < size; at += into.length) await file.readAsync(at, into)
    } finally {
      file.close()
    }
  } catch (error) {
    if (!isUnreadable(error)) throw error
  }
}
