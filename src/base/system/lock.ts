import fs from 'node:fs'
import path from 'node:path'
import { DiskError, type Lock as DiskLock } from '../disk.ts'
import { type KernelLockResult, tryKernelLock } from './kernel-lock.ts'
import { describeHolder, fcntlHolder, parseHolder, stateOf, thisProcess } from './lock-holder.ts'

/**
 * An exclusive lock on a data directory. The lock file is the same as Apache Kafka's, and is used in two ways:
 * - A kernel lock keeps out other processes and containers, including Apache Kafka. Other machines are kept out too, if
 *   the file system shares locks between machines.
 * - As a fallback where kernel locks are unavailable, the owner writes its identity into the file and keeps refreshing
 *   the modification time.
 * On release, the file is emptied rather than deleted. Deleting it would allow two owners: one that still has the old
 * file open, and one that creates a new file.
 */
export type Lock = Required<DiskLock>

const REFRESH_MS = 2000

/**
 * The holder of a lock touches the lock file regularly. After this long without a touch, a holder on another machine is
 * presumed dead.
 */
export const HOLDER_GONE_AFTER_MS = 10_000

/**
 * A lock file from another machine is taken over without waiting if it was last modified more than this long ago. The
 * limit is generous, because the two machines' clocks may differ.
 */
const MAX_CLOCK_DIFFERENCE_MS = 5 * 60_000

/** The maximum number of attempts to take the lock while other processes are racing to take or clear it. */
const MAX_ATTEMPTS = 8

/**
 * The flags for opening a lock file. O_NOFOLLOW refuses a symbolic link, whose target would otherwise be overwritten.
 * Windows does not have that flag.
 */
const OPEN_FLAGS = fs.constants.O_RDWR | fs.constants.O_CREAT | (fs.constants.O_NOFOLLOW ?? 0)

/**
 * Takes an exclusive lock on a file. If another process holds the lock, throws a DiskError with the code ELOCKED, whose
 * message names that process.
 */
export function takeLock(file: string, kernelLock = tryKernelLock): Lock {
  const result = tryLock(file, kernelLock)
  if ('release' in result) return result
  throw lockedBy(file, result.holder)
}

/**
 * Waits until it is known whether the process that holds the lock is alive. Checking the holder's pid usually gives the
 * answer at once. If the pid cannot be checked (on another machine, say), this function waits up to
 * HOLDER_GONE_AFTER_MS for the holder to touch the lock file.
 * @param onWait called once, when the waiting begins
 */
export async function awaitLockState(
  file: string,
  onWait: (holder: string) => void,
  kernelLock = tryKernelLock,
): Promise<void> {
  if (!fs.existsSync(file)) return
  for (let isFirst = true; ; isFirst = false) {
    let result: Lock | Refusal
    try {
      result = tryLock(file, kernelLock)
    } catch {
      // Safe to ignore: the same error will recur, and be reported, when the lock is actually taken.
      return
    }
    if ('release' in result) return result.release()
    if (!result.isUnsure) return
    if (isFirst) onWait(result.holder)
    await new Promise((resolve) => setTimeout(resolve, REFRESH_MS / 4))
  }
}

/** Reason why a lock was not taken. */
interface Refusal {
  holder: string
  /**
   * True if the process that holds the lock may have died. To find out, wait and watch the lock file's modification
   * time, which a live holder updates regularly.
   */
  isUnsure: boolean
}

function tryLock(file: string, kernelLock: typeof tryKernelLock): Lock | Refusal {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const fd = fs.openSync(file, OPEN_FLAGS)
    let keepsOpen = false
    try {
      const kernel = kernelLock(fd)
      const seen = fs.readFileSync(fd, 'utf8')
      const refusal = refusalOf(file, seen, fs.fstatSync(fd).mtimeMs, kernel)
      if (refusal !== undefined) return refusal
      const text = `${JSON.stringify({ ...thisProcess(), kernel: kernel === 'locked' })}\n`
      keepsOpen = kernel === 'locked' && writeInPlace(file, fd, text)
      if (keepsOpen || (kernel !== 'locked' && replace(file, seen, text))) {
        return hold(file, text, keepsOpen ? fd : undefined)
      }
    } finally {
      if (!keepsOpen) fs.closeSync(fd)
    }
  }
  return { holder: 'another process that is starting', isUnsure: false }
}

function refusalOf(file: string, content: string, modifiedMs: number, kernel: KernelLockResult): Refusal | undefined {
  const holder = parseHolder(content)
  if (kernel === 'refused' || holder === undefined) {
    const pid = kernel === 'locked' ? undefined : fcntlHolder(file)
    if (kernel !== 'refused' && pid === undefined) return undefined
    const other = holder === undefined ? 'another process' : describeHolder(holder)
    return { holder: pid === undefined ? other : `process ${pid}`, isUnsure: false }
  }
  const state = stateOf(holder, file, kernel === 'locked')
  if (state === 'gone') return undefined
  if (state === 'running') return { holder: describeHolder(holder), isUnsure: false }
  const watched = watch(file, modifiedMs)
  return watched === 'silent' ? undefined : { holder: describeHolder(holder), isUnsure: watched === 'unsure' }
}

/**
 * Tracks how long each lock file's modification time has stayed the same. A lock's owner keeps touching the file as a
 * sign of life. For an owner on another machine or in another container, this is the only sign of life, because the
 * owner's pid cannot be checked from here.
 */
const watched = new Map<string, { modifiedMs: number; sinceMs: number }>()

function watch(file: string, modifiedMs: number): 'refreshed' | 'silent' | 'unsure' {
  if (Date.now() - modifiedMs > MAX_CLOCK_DIFFERENCE_MS) return 'silent'
  const before = watched.get(file)
  if (before?.modifiedMs !== modifiedMs) {
    watched.set(file, { modifiedMs, sinceMs: performance.now() })
    return before === undefined ? 'unsure' : 'refreshed'
  }
  if (performance.now() - before.sinceMs < HOLDER_GONE_AFTER_MS) return 'unsure'
  watched.delete(file)
  return 'silent'
}

/** Writes the lock file while holding the kernel lock. Returns false if the file was replaced meanwhile. */
function writeInPlace(file: string, fd: number, text: string): boolean {
  try {
    fs.writeSync(fd, text, 0)
    fs.ftruncateSync(fd, Buffer.byteLength(text))
  } catch (error) {
    // On a full disk, the id of this process cannot be written to the lock file. That is harmless, because the kernel's
    // lock on the file keeps other processes out.
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
    fs.ftruncateSync(fd, 0)
  }
  return fs.statSync(file, { throwIfNoEntry: false })?.ino === fs.fstatSync(fd).ino
}

/**
 * Takes the lock on a system without file locks, using a compare-and-swap. If the lock file still contains `seen`, the
 * file is replaced by a new file that contains `text`. Returns false if another process took the lock first.
 */
function replace(file: string, seen: string, text: string): boolean {
  const [mine, aside] = [`${file}.${process.pid}`, `${file}.${process.pid}.stale`]
  fs.writeFileSync(mine, text)
  try {
    unlessMissing(() => fs.renameSync(file, aside))
    // Check that the renamed file is really the stale lock file. Different content means that another process took the
    // lock just before the rename, so put that process's lock file back.
    if (fs.existsSync(aside) && fs.readFileSync(aside, 'utf8') !== seen) {
      link(aside, file)
      return false
    }
    return link(mine, file)
  } finally {
    for (const name of [mine, aside]) unlessMissing(() => fs.unlinkSync(name))
  }
}

/**
 * Hard-links the fully written file `from` to the name `to`. Returns false if `to` already exists, so that only one of
 * several competing processes succeeds.
 */
function link(from: string, to: string): boolean {
  try {
    fs.linkSync(from, to)
    return true
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EEXIST') return false
    if (code !== 'EPERM' && code !== 'ENOTSUP' && code !== 'EOPNOTSUPP' && code !== 'ENOSYS') throw error
  }
  // This file system has no hard links (FAT and some network volumes lack them), so copy the file instead.
  // `fs.copyFile` would call fchown(2), for which a sandbox may kill the process.
  try {
    fs.writeFileSync(to, fs.readFileSync(from), { flag: 'wx' })
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

/**
 * Returns the `Lock` for a lock file that this process has just taken. Until the lock is released, a timer keeps
 * refreshing the file's modification time, which shows other processes that this process is alive.
 *
 * @param fd the descriptor through which this process holds the operating system's lock on the file. Undefined if such
 *   locks are not available.
 */
function hold(file: string, text: string, fd: number | undefined): Lock {
  let isHeld = true
  const timer = setInterval(() => refresh(file, text), REFRESH_MS).unref()
  return {
    isLost() {
      const present = fs.statSync(file, { throwIfNoEntry: false })
      return isHeld && (present === undefined || (fd !== undefined && present.ino !== fs.fstatSync(fd).ino))
    },
    release() {
      if (!isHeld) return
      isHeld = false
      clearInterval(timer)
      try {
        unlessMissing(() => {
          if (fs.readFileSync(file, 'utf8') === text) fs.truncateSync(file)
        })
      } finally {
        if (fd !== undefined) fs.closeSync(fd)
      }
    },
  }
}

function refresh(file: string, text: string): void {
  let content: string
  try {
    // An asynchronous read could keep the file open after the release, and Windows could then not remove its directory.
    content = fs.readFileSync(file, 'utf8')
  } catch {
    return
  }
  const holder = parseHolder(content)
  // If the lock file names another process, that process took the lock while this one was suspended. This process
  // must then stop, because two writers would damage the logs.
  if (holder !== undefined && content !== text) throw lockedBy(file, describeHolder(holder))
  const now = new Date(Date.now())
  fs.utimes(file, now, now, () => {})
}

function lockedBy(file: string, holder: string): DiskError {
  return new DiskError('ELOCKED', `${path.dirname(file)} is in use by ${holder} (it holds ${file})`)
}

function unlessMissing(action: () => void): void {
  try {
    action()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}
