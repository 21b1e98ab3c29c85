import { createRequire } from 'node:module'
import path from 'node:path'
import { usesMusl } from './libc.ts'
import { isNode } from './runtime.ts'

interface Binding {
  /** Locks a range of a file without waiting. Throws an error with the code EAGAIN if another process has the lock. */
  tryLock(fd: number, offset: number, length: number, exclusive: boolean): void
}

/**
 * The result of an attempt to take an operating system lock on a file. `refused` means that the file is already locked.
 * `unavailable` means that the native addon is missing for this platform, or that the file system has no locks.
 */
export type KernelLockResult = 'locked' | 'refused' | 'unavailable'

const REFUSED = ['EAGAIN', 'EACCES', 'EBUSY']

/**
 * The byte range to lock. On Windows, other processes cannot read locked bytes, so lock a single byte far past the end
 * of the file. This still keeps out Apache Kafka, whose lock covers every possible byte position.
 */
const [OFFSET, LENGTH] = process.platform === 'win32' ? [2 ** 30, 1] : [0, 0]

let binding: Binding | undefined | null

/**
 * Locks an open file exclusively, until the file is closed or the process ends. Windows uses LockFileEx, and macOS uses
 * flock. Linux uses an open file description lock, which conflicts with the fcntl locks that Apache Kafka takes.
 */
export function tryKernelLock(fd: number): KernelLockResult {
  binding ??= loadBinding()
  if (binding === null) return 'unavailable'
  try {
    binding.tryLock(fd, OFFSET, LENGTH, true)
    return 'locked'
  } catch (error) {
    return REFUSED.includes((error as NodeJS.ErrnoException).code ?? '') ? 'refused' : 'unavailable'
  }
}

/**
 * Loads the native binary of fs-native-extensions directly, because the package's own loader costs 60 ms and 6 MB at
 * each start. This depends on the package's layout, so package.json pins an exact version. Another reason for the pin
 * is that version 1.6.0 of the package crashes Node 20.
 */
function loadBinding(): Binding | null {
  // Do not load the native addon on Deno, Bun or musl. The addon needs Node's libuv and, on Linux, glibc. Without them,
  // the addon would still load, but the first call to it would crash the process.
  if (!isNode()) return null
  try {
    if (usesMusl()) return null
    const require = createRequire(import.meta.url)
    const root = path.dirname(require.resolve('fs-native-extensions/package'))
    const target = `${process.platform}-${process.arch}`
    return require(path.join(root, 'prebuilds', target, 'fs-native-extensions.node')) as Binding
  } catch {
    return null
  }
}
