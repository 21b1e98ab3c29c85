import { existsSync, mkdtempSync, readdirSync, realpathSync, rmdirSync, rmSync, unlinkSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, sep } from 'node:path'
import { takeLock } from './lock.ts'

const PREFIX = 'odradek-'
/** File that marks a temporary directory. The process that uses the directory holds a lock on it. */
const MARKER = '.odradek-temporary'
/** Delay of the removal of abandoned directories, so that it does not slow down the start. */
const REMOVAL_DELAY_MS = 1000
/** Once the lock is released, another process may create the marker again while it checks the directory. */
const REMOVAL = { recursive: true, force: true, maxRetries: 5 }

const locks = new Map<string, { release(): void }>()
let isFirst = true

/** Creates a temporary directory that is removed when the process ends, or by a later process if this one is killed. */
export function makeTemporaryDirectory(): string {
  if (isFirst) {
    process.on('exit', removeAll)
    setTimeout(() => void removeAbandoned(), REMOVAL_DELAY_MS).unref()
  }
  isFirst = false
  const dir = mkdtempSync(join(realpathSync(tmpdir()), PREFIX))
  locks.set(dir, takeLock(join(dir, MARKER)))
  return dir
}

/** Returns whether a path is in a temporary directory of this process, whose content nothing reads after a crash. */
export function isTemporary(path: string): boolean {
  for (const dir of locks.keys()) if (path === dir || path.startsWith(dir + sep)) return true
  return false
}

export async function removeTemporaryDirectory(dir: string): Promise<void> {
  locks.get(dir)?.release()
  locks.delete(dir)
  try {
    removeAtOnce(dir)
  } catch {
    await rm(dir, REMOVAL)
  }
}

/** Several times as fast as `rm`, which asks for the type of each file, and waits for a thread in each step. */
function removeAtOnce(dir: string): void {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = dir + sep + entry.name
    if (entry.isDirectory()) removeAtOnce(path)
    else unlinkSync(path)
  }
  rmdirSync(dir)
}

function removeAll(): void {
  for (const [dir, lock] of locks) {
    lock.release()
    try {
      rmSync(dir, REMOVAL)
    } catch (error) {
      process.stderr.write(`odradek: ${dir} could not be removed: ${(error as Error).message}\n`)
    }
  }
}

/** Removes the temporary directories of killed processes. */
export async function removeAbandoned(folder = realpathSync(tmpdir())): Promise<void> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const dir = join(folder, entry.name)
    if (!entry.isDirectory() || !entry.name.startsWith(PREFIX) || !isAbandoned(dir)) continue
    // Fails for directories of other users, and for one that another process removes at the same time.
    await rm(dir, { recursive: true, force: true }).catch(() => {})
  }
}

function isAbandoned(dir: string): boolean {
  const marker = join(dir, MARKER)
  if (!existsSync(marker)) return false
  try {
    takeLock(marker).release()
    return true
  } catch {
    return false
  }
}
