import path from 'node:path'
import { type DirEntry, type Disk, DiskError, type DiskFile, type FileStat, type Lock } from './disk.ts'
import type { Clock, Timers } from './time.ts'

/** Creating a directory on disk is deferred for at most this long. Until then, the directory exists only in memory. */
export const DEFER_MS = 2000
/**
 * A new directory may be kept in memory, instead of being created on disk, only while its files are no larger than
 * this. The limit is just below the size of a batch header (61 bytes), so records always go straight to disk.
 */
const MAX_DEFERRED_BYTES = 60

export interface DeferringOptions {
  readonly clock: Clock
  readonly timers: Timers
  /**
   * Returns whether `dir` may be kept in memory for a while, instead of being created on disk at once. This callback is
   * called again when the delay is over. If the second call returns false, the directory is discarded without being
   * written.
   */
  mayDefer(dir: string): boolean
}

interface DeferredFile {
  /** The first bytes of the file. All further bytes are zeros. */
  readonly head: Buffer
  size: number
  modifiedMs: number
  readonly handles: Set<Handle>
}

/** The files of a directory that is not yet on the disk, by path. */
type DeferredDir = Map<string, DeferredFile>

/**
 * A `Disk` that creates directories lazily (ADR 20). A new directory and its first tiny files are kept in memory for up
 * to two seconds, or until an operation needs the real disk. A crash during that time loses the directory, even if it
 * was synced. Defer only directories for which that is acceptable.
 */
export class DeferringDisk implements Disk {
  readonly #disk: Disk
  readonly #options: DeferringOptions
  readonly #dirs = new Map<string, DeferredDir>()

  constructor(disk: Disk, options: DeferringOptions) {
    this.#disk = disk
    this.#options = options
  }

  get maxOpenFiles(): number | undefined {
    return this.#disk.maxOpenFiles
  }

  makeDir(dir: string): void {
    if (this.#dirs.has(dir)) return
    const { mayDefer, timers } = this.#options
    const isDeferred = mayDefer(dir) && !this.#disk.exists(dir) && this.#disk.exists(path.dirname(dir))
    if (isDeferred) {
      this.#dirs.set(dir, new Map())
      timers.after(DEFER_MS, () => this.#expire(dir))
    } else this.#diskFor(dir).makeDir(dir)
  }

  open(file: string, options?: { create?: boolean; readOnly?: boolean }): DiskFile {
    const { clock } = this.#options
    const files = this.#siblingsOf(file)
    if (files === undefined || !(files.has(file) || options?.create)) return this.#diskFor(file).open(file, options)
    if (!files.has(file))
      files.set(file, {
        head: Buffer.alloc(MAX_DEFERRED_BYTES),
        size: 0,
        modifiedMs: clock.wallMs(),
        handles: new Set(),
      })
    return new Handle(file, files.get(file)!, clock, () => this.#store(path.dirname(file)))
  }

  exists(file: string): boolean {
    return this.#dirs.has(file) || (this.#siblingsOf(file)?.has(file) ?? this.#disk.exists(file))
  }

  stat(file: string): FileStat | undefined {
    const files = this.#siblingsOf(file)
    if (files === undefined) return this.#diskFor(file).stat(file)
    const found = files.get(file)
    return found && { size: found.size, modifiedMs: found.modifiedMs, isDirectory: false }
  }

  syncDir(dir: string): void {
    if (!this.#dirs.has(dir)) this.#disk.syncDir(dir)
  }

  async syncDirAsync(dir: string): Promise<void> {
    if (!this.#dirs.has(dir)) await this.#disk.syncDirAsync(dir)
  }

  space(file: string): { totalBytes: number; usableBytes: number } {
    return this.#diskFor(file).space(file)
  }

  trafficOf(dir: string): (() => number) | undefined {
    return this.#disk.trafficOf(dir)
  }

  list(dir: string): DirEntry[] {
    return this.#diskForTree(dir).list(dir)
  }

  async listAsync(dir: string): Promise<DirEntry[]> {
    return this.#diskForTree(dir).listAsync(dir)
  }

  rename(from: string, to: string): void {
    this.#diskForTree(to)
    this.#diskForTree(from).rename(from, to)
  }

  setModified(file: string, modifiedMs: number): void {
    this.#diskFor(file).setModified(file, modifiedMs)
  }

  remove(file: string): void {
    this.#diskFor(file).remove(file)
  }

  removeTree(dir: string, maxFiles?: number): boolean {
    return this.#diskForTree(dir).removeTree(dir, maxFiles)
  }

  readFile(file: string): Buffer {
    return this.#diskFor(file).readFile(file)
  }

  replaceFile(file: string, data: Buffer | string, options?: { sync?: boolean }): void {
    this.#diskFor(file).replaceFile(file, data, options)
  }

  lock(file: string): Lock {
    return this.#diskFor(file).lock(file)
  }

  /** Returns the files in the directory of `file`, if that directory is deferred. Most of the time none is. */
  #siblingsOf(file: string): DeferredDir | undefined {
    return this.#dirs.size === 0 ? undefined : this.#dirs.get(path.dirname(file))
  }

  /**
   * Returns the real disk for an operation on `file`. First writes that path and its parent directory to the real disk,
   * if they exist only in memory so far.
   */
  #diskFor(file: string): Disk {
    if (this.#dirs.size === 0) return this.#disk
    this.#store(file)
    this.#store(path.dirname(file))
    return this.#disk
  }

  /**
   * Returns the real disk, ready for an operation on the whole tree at `root`. Directories are created lazily, so this
   * method first creates any that are still pending: `root`, its parent and its descendants.
   */
  #diskForTree(root: string): Disk {
    const prefix = root + path.sep
    for (const dir of this.#dirs.keys()) if (dir.startsWith(prefix)) this.#store(dir)
    return this.#diskFor(root)
  }

  #expire(dir: string): void {
    if (!this.#options.mayDefer(dir)) this.#dirs.delete(dir)
    try {
      this.#store(dir)
    } catch (error) {
      // Ignore a failed write, since the directory's files are still in memory. The write is retried the next time the
      // files are needed on disk. If that retry fails too, the error is reported.
      if (!(error instanceof DiskError)) throw error
    }
  }

  /**
   * Writes `dir` and its files to the underlying disk, if `dir` exists only in memory so far. It is safe to call this
   * method again after a failure.
   */
  #store(dir: string): void {
    const files = this.#dirs.get(dir)
    if (files === undefined) return
    this.#disk.makeDir(dir)
    for (const [name, { head, size, handles }] of files) {
      const file = this.#disk.open(name, { create: true })
      try {
        if (head.some(Boolean)) file.write(0, [head.subarray(0, size)])
        file.truncate(size)
      } finally {
        file.close()
      }
      for (const handle of handles) handle.stored ??= this.#disk.open(name)
    }
    this.#dirs.delete(dir)
  }
}

/**
 * A handle to a lazily created file. Small writes are buffered in memory. The file is created on disk at the first read
 * or large write, and later calls go straight to the real file.
 */
class Handle implements DiskFile {
  readonly path: string
  /** The real file on disk, or undefined while the file's creation is still deferred. */
  stored: DiskFile | undefined
  readonly #file: DeferredFile
  readonly #clock: Clock
  readonly #storeDir: () => void

  constructor(name: string, file: DeferredFile, clock: Clock, storeDir: () => void) {
    this.path = name
    this.#file = file
    this.#clock = clock
    this.#storeDir = storeDir
    file.handles.add(this)
  }

  get underlying(): DiskFile {
    return this.stored?.underlying ?? this
  }

  #real(): DiskFile {
    this.#storeDir()
    if (this.stored === undefined) throw new DiskError('ENOENT', `${this.path} was removed or closed`)
    return this.stored
  }

  size(): number {
    return this.stored?.size() ?? this.#file.size
  }

  write(position: number, buffers: readonly Uint8Array[]): void {
    const end = buffers.reduce((sum, { length }) => sum + length, position)
    if (this.stored === undefined && end <= MAX_DEFERRED_BYTES) {
      this.#file.head.set(Buffer.concat(buffers), position)
      this.truncate(Math.max(this.#file.size, end))
    } else this.#real().write(position, buffers)
  }

  truncate(size: number): void {
    if (this.stored === undefined) {
      this.#file.head.subarray(size).fill(0)
      this.#file.size = size
      this.#file.modifiedMs = this.#clock.wallMs()
    } else this.#real().truncate(size)
  }

  read(position: number, into: Uint8Array): number {
    return this.#real().read(position, into)
  }

  async readAsync(position: number, into: Uint8Array): Promise<number> {
    return this.#real().readAsync(position, into)
  }

  sync(): void {
    this.stored?.sync()
  }

  async syncAsync(): Promise<void> {
    await this.stored?.syncAsync()
  }

  close(): void {
    this.#file.handles.delete(this)
    this.stored?.close()
  }
}
