import type { Disk } from './disk.ts'

/**
 * The suffix of the temporary file. The synchronous `Disk.replaceFile` must use a different suffix, because it may be
 * replacing the same file at the same time. With a shared suffix, that method could rename the temporary file into
 * place while `replaceFileAsync` still has the file open. On Windows, that open file could then not be replaced.
 */
const TEMPORARY_SUFFIX = '.next.tmp'

/**
 * Replaces a file atomically: writes a temporary file, syncs it asynchronously, and renames it. The caller must sync
 * the directory.
 *
 * @param file is a function that returns the current path of the file to replace. The path can change, because the
 * directory may be renamed while the sync is in progress.
 * @param isWanted is called before the rename. If it returns false, the old file is kept.
 */
export async function replaceFileAsync(
  disk: Disk,
  file: () => string,
  data: string,
  isWanted: () => boolean = () => true,
): Promise<void> {
  const temporary = disk.open(file() + TEMPORARY_SUFFIX, { create: true })
  try {
    const bytes = Buffer.from(data)
    temporary.truncate(bytes.length)
    temporary.write(0, [bytes])
    await temporary.syncAsync()
  } finally {
    temporary.close()
  }
  if (isWanted()) disk.rename(file() + TEMPORARY_SUFFIX, file())
}

/**
 * Writes a file directly, without a temporary file. Use it only if there is no older content that a crash could
 * destroy. The caller must sync the file.
 */
export function writeInPlace(disk: Disk, file: string, data: Uint8Array): void {
  const opened = disk.open(file, { create: true })
  try {
    opened.write(0, [data])
    opened.truncate(data.length)
  } finally {
    opened.close()
  }
}
