import { ExpectedError } from '../../protocol/expected-error.ts'

/**
 * File system access. Paths are absolute, in the platform's notation. Every failure is a `DiskError`, and the caller
 * decides on the consequences. For example, a partition log takes its log directory offline (KIP-112).
 *
 * Writes are synchronous, because they only reach the page cache. One synchronous writev call per iteration of the
 * event loop costs less than an asynchronous write through Node's thread pool. Operations that can block for long
 * (fsync, uncached reads) have an async form.
 */
export interface Disk {
  /** Number of segment files that may stay open; undefined if there is no known limit. */
  readonly maxOpenFiles?: number | undefined
  /**
   * Opens a file for reading and writing. With `readOnly` it is opened only for reading, which needs fewer permissions.
   * Without `create`, a missing file is a DiskError ENOENT.
   */
  open(path: string, options?: { create?: boolean; readOnly?: boolean }): DiskFile
  exists(path: string): boolean
  stat(path: string): FileStat | undefined
  /** Returns the size and available space of the volume that holds `path`. */
  space(path: string): { totalBytes: number; usableBytes: number }
  /**
   * Returns a counter of the bytes that the device under `path` has read and written, for all programs. Returns
   * undefined if the operating system does not tell.
   */
  trafficOf(path: string): (() => number) | undefined
  /** Creates a directory and its missing parents. */
  makeDir(path: string): void
  list(path: string): DirEntry[]
  listAsync(path: string): Promise<DirEntry[]>
  /** Renames atomically. An existing file at `to` is replaced. If a directory is renamed, `to` must not exist. */
  rename(from: string, to: string): void
  /** Sets the modification time of a file. */
  setModified(path: string, modifiedMs: number): void
  /** Removes a file, if it exists. */
  remove(path: string): void
  /**
   * Removes a directory and its content, if it exists. Returns false if the directory itself has more than `maxFiles`
   * files, of which that many are then gone.
   */
  removeTree(path: string, maxFiles?: number): boolean
  readFile(path: string): Buffer
  /** Writes `<path>.tmp` and renames it to `path`. If `sync` is true, the file and its directory are also synced. */
  replaceFile(path: string, data: Buffer | string, options?: { sync?: boolean }): void
  syncDir(path: string): void
  syncDirAsync(path: string): Promise<void>
  /**
   * Locks `path` exclusively for this process.
   *
   * @throws DiskError ELOCKED if the path is already locked. The message names the process that holds the lock.
   */
  lock(path: string): Lock
}

export interface Lock {
  /** Returns whether the lock's file has been removed or replaced, so that it no longer keeps others out. */
  isLost?(): boolean
  release(): void
}

export interface DiskFile {
  readonly path: string
  /**
   * A DiskFile may wrap another DiskFile. This is the innermost one, which a socket needs in order to send bytes
   * straight from the file.
   */
  readonly underlying: DiskFile
  size(): number
  /** Writes the buffers one after the other, starting at `position`. It either writes all bytes or throws. */
  write(position: number, buffers: readonly Uint8Array[]): void
  /**
   * Fills the buffer `into` from the file, stopping early only at the end of the file. Returns the number of bytes
   * read.
   */
  read(position: number, into: Uint8Array): number
  readAsync(position: number, into: Uint8Array): Promise<number>
  /** Returns whether these bytes are known to be in the page cache, so that `read` does not wait for the disk. */
  isCached?(position: number, length: number): boolean
  /** Drops the first `length` bytes from the page cache if possible, so that their next read comes from the disk. */
  evict?(length: number): Promise<void>
  /**
   * Writes these bytes from the page cache to the disk, which does not make them durable yet. Returns undefined if only
   * a sync of the whole file can do that. A later sync does not report an error of this call again.
   */
  writeBack?(position: number, length: number): Promise<void> | undefined
  /** Returns whether `path` leads to another file than this one. */
  isReplacedAt?(path: string): boolean
  /** Returns true only if it is certain that writes to this file no longer reach the file at `path`. */
  hasLostName?(path: string): boolean
  /** Truncates the file, or extends it with zeros. The added range is sparse if the file system supports that. */
  truncate(size: number): void
  /** Flushes the content and the size of the file to the disk (fdatasync). */
  sync(): void
  syncAsync(): Promise<void>
  close(): void
}

export interface FileStat {
  size: number
  modifiedMs: number
  isDirectory: boolean
}

export interface DirEntry {
  name: string
  isDirectory: boolean
}

/**
 * The error of a failed disk operation. `code` is an error code of the operating system (ENOSPC, EIO, ENOENT, ...),
 * ELOCKED if a lock is already held, or EDAMAGED if a file's content is invalid.
 */
export class DiskError extends ExpectedError {
  readonly code: string
  /** The user that this process runs as. It is set only for EACCES on Unix. */
  user?: { readonly uid: number; readonly gid: number }
  constructor(code: string, message: string, cause?: unknown) {
    super(message, { cause })
    this.name = 'DiskError'
    this.code = code
  }
}

/** The code of the error for a file in use that another program has replaced or removed. */
export const REPLACED = 'EREPLACED'

/**
 * Returns whether an error means that a rename or removal failed because a file is open. Such an operation may succeed
 * later. These errors occur on Windows, which refuses to replace an open file or to rename a directory that contains an
 * open file.
 */
export function isBusy(error: unknown): error is DiskError {
  return error instanceof DiskError && (error.code === 'EPERM' || error.code === 'EBUSY')
}

export const isMissingFile = (error: unknown): boolean => error instanceof DiskError && error.code === 'ENOENT'

/** Returns whether a read failed because the file is damaged or gone. */
export const isUnreadable = (error: unknown): error is DiskError =>
  error instanceof DiskError && (error.code === 'EIO' || error.code === 'ENOENT')

/** Returns whether an error means that the disk is full or that a disk quota is used up. */
export function isDiskFull(error: unknown): boolean {
  return error instanceof DiskError && (error.code === 'ENOSPC' || error.code === 'EDQUOT')
}

/** Returns the space of the volume that holds `path`. Some network file systems report no size, or an endless one. */
export function knownSpace(disk: Disk, path: string): ReturnType<Disk['space']> | undefined {
  const space = disk.space(path)
  return space.totalBytes > 0 && space.totalBytes < Number.MAX_SAFE_INTEGER ? space : undefined
}

/** Ignores a disk error, for a file that does not decide whether its directory has failed. */
export function unlessFailed<T>(otherwise: T, call: () => T): T {
  return unless((error) => error instanceof DiskError, otherwise, call)
}

/** Like `unlessFailed`, for the errors that `isExpected` accepts. */
export function unless<T>(isExpected: (error: unknown) => boolean, otherwise: T, call: () => T): T {
  try {
    return call()
  } catch (error) {
    if (!isExpected(error)) throw error
    return otherwise
  }
}

/** Returns a caught error if it is a DiskError, and throws any other. */
export function asDiskError(error: unknown): DiskError {
  if (error instanceof DiskError) return error
  throw error
}

/** Passes a disk error of `call` to `handle`, and throws any other. */
export function onDiskError(call: () => void, handle: (error: DiskError) => void): void {
  try {
    call()
  } catch (error) {
    handle(asDiskError(error))
  }
}

/** Closes the file after the synchronous `use`. With `using`, two failures would make an error that is no DiskError. */
export function withFile<T>(file: DiskFile, use: (file: DiskFile) => T): T {
  try {
    return use(file)
  } finally {
    file.close()
  }
}

export async function syncFile(disk: Disk, path: string): Promise<void> {
  const file = disk.open(path)
  try {
    await file.syncAsync()
  } finally {
    file.close()
  }
}

export const syncFileNow = (disk: Disk, path: string): void => withFile(disk.open(path), (file) => file.sync())

/** Creates an empty file, unless it exists. Returns false if the disk is full. */
export const createIfRoom = (disk: Disk, path: string): boolean =>
  unless(isDiskFull, false, () => withFile(disk.open(path, { create: true }), () => true))
