import { mkdtempSync, readdirSync, realpathSync, rmdirSync, rmSync, unlinkSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, sep } from 'node:path'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { markerOf, removeAbandoned, TEMPORARY_PREFIX } from './abandoned-directories.ts'
import { type Lock, takeLock } from './lock.ts'

/**
 * How long to wait before removing the temporary directories that killed processes have left behind. The delay keeps
 * this cleanup from slowing down startup.
 */
const REMOVAL_DELAY_MS = 1000
/**
 * The options for removing a temporary directory. The directory is unlocked first, so another process may try to lock
 * it, and thereby create a new lock file in the middle of the removal. The removal must then be retried.
 */
const REMOVAL = { recursive: true, force: true, maxRetries: 5 }

const locks = new Map<string, Lock>()
let isFirst = true

class TemporaryDirectoryError extends ExpectedError {}

/**
 * Creates a temporary directory that is removed when this process exits. If this process is killed, a later process
 * removes the directory.
 */
export function makeTemporaryDirectory(): string {
  if (isFirst) {
    process.on('exit', removeAll)
    setTimeout(() => void removeAbandoned(tmpdir()), REMOVAL_DELAY_MS).unref()
  }
  isFirst = false
  try {
    const dir = mkdtempSync(join(realpathSync(tmpdir()), TEMPORARY_PREFIX))
    locks.set(dir, takeLock(markerOf(dir)))
    return dir
  } catch (cause) {
    throw new TemporaryDirectoryError(
      `A temporary directory cannot be created: ${(cause as Error).message}. Name a directory for the data with ` +
        'log.dirs or --data-dir, and with --client-dir for the files of --tls and --sasl.',
      { cause },
    )
  }
}

/**
 * Returns whether a path is in a temporary directory of this process. Files in such a directory need not survive a
 * crash, because they are never read after one.
 */
export const isTemporary = (path: string): boolean => temporaryDirectoryOf(path) !== undefined

export function temporaryDirectoryOf(path: string): string | undefined {
  for (const dir of locks.keys()) if (path === dir || path.startsWith(dir + sep)) return dir
  return undefined
}

export async function removeTemporaryDirectory(dir: string): Promise<void> {
  const lock = locks.get(dir)
  locks.delete(dir)
  try {
    // Once unlocked, the directory looks abandoned. Another process may then lock it, which blocks its removal on Windows.
    removeContent(dir, markerOf(dir))
    lock?.release()
    removeAtOnce(dir)
  } catch {
    lock?.release()
    await rm(dir, REMOVAL)
  }
}

/**
 * Removes a directory synchronously. This is several times as fast as Node's asynchronous `rm`, which looks up the type
 * of each file and waits for the thread pool in each operation.
 */
function removeAtOnce(dir: string): void {
  removeContent(dir)
  rmdirSync(dir)
}

function removeContent(dir: string, except?: string): void {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = dir + sep + entry.name
    if (entry.isDirectory()) removeAtOnce(path)
    else if (path !== except) unlinkSync(path)
  }
}

function removeAll(): void {
  for (const [dir, lock] of locks) {
    try {
      lock.release()
      rmSync(dir, REMOVAL)
    } catch (error) {
      process.stderr.write(`odradek: ${dir} could not be removed: ${(error as Error).message}\n`)
    }
  }
}
