import fs from 'node:fs'
import path from 'node:path'
import { type DirEntry, type Disk, DiskError, type DiskFile, type FileStat, type Lock } from '../disk.ts'
import { keepDirectory } from './abandoned-directories.ts'
import { CachedPages, evictPages } from './cached-pages.ts'
import { hasFreedDescriptor, keepSpareDescriptors, maxSegmentFiles } from './descriptors.ts'
import { deviceTraffic } from './device-traffic.ts'
import { takeLock } from './lock.ts'
import { freeingLater, removeDirectory, removeFile } from './removal.ts'
import { retryWhileShared } from './sharing.ts'
import { needsSpareThread, onPool, onSpareThread } from './spare-thread.ts'
import { isTemporary } from './temporary-directory.ts'
import { loopTurn } from './time.ts'
import { canWriteRanges, writeRange } from './write-range.ts'

const ENTRIES_PER_READ = 512

/**
 * Returns a `Disk` for the file systems of this machine. The `Disk` skips fsync inside the directories that this
 * process has created with `makeTemporaryDirectory`, because temporary data need not survive a crash.
 */
export function createSystemDisk(): Disk {
  keepSpareDescriptors()
  return new SystemDisk()
}

class SystemDisk implements Disk {
  readonly maxOpenFiles = maxSegmentFiles()

  open(file: string, options: { create?: boolean; readOnly?: boolean } = {}): DiskFile {
    const { O_RDONLY, O_RDWR, O_CREAT } = fs.constants
    const flags = (options.readOnly ? O_RDONLY : O_RDWR) | (options.create ? O_CREAT : 0)
    return attempt('open', file, () => new SystemFile(file, fs.openSync(file, flags)))
  }

  exists(file: string): boolean {
    return fs.existsSync(file)
  }

  stat(file: string): FileStat | undefined {
    return attempt('stat', file, () => {
      const stat = fs.statSync(file, { throwIfNoEntry: false })
      return stat && { size: stat.size, modifiedMs: Math.floor(stat.mtimeMs), isDirectory: stat.isDirectory() }
    })
  }

  space(file: string): { totalBytes: number; usableBytes: number } {
    return attempt('statfs', file, () => {
      const stats: fs.StatsFs & { frsize?: number } = fs.statfsSync(file)
      // Blocks are counted in `frsize`, which older versions of Node omit. On a bind mount of Docker Desktop, `bsize` is
      // 256 times as large.
      const blockBytes = stats.frsize || stats.bsize
      return { totalBytes: blockBytes * stats.blocks, usableBytes: blockBytes * stats.bavail }
    })
  }

  trafficOf(dir: string): (() => number) | undefined {
    return deviceTraffic(dir)
  }

  makeDir(dir: string): void {
    attempt('create directory', dir, () => makeDirs(dir))
  }

  list(dir: string): DirEntry[] {
    return attempt('list', dir, () => fs.readdirSync(dir, { withFileTypes: true }).map((entry) => entryOf(dir, entry)))
  }

  async listAsync(dir: string): Promise<DirEntry[]> {
    const opened = attempt('list', dir, () => fs.opendirSync(dir, { bufferSize: ENTRIES_PER_READ }))
    const entries: DirEntry[] = []
    try {
      for await (const entry of opened) entries.push(entryOf(dir, entry))
    } catch (error) {
      throw diskError('list', dir, error)
    }
    return entries
  }

  rename(from: string, to: string): void {
    // On Windows, renaming a file fails while the file is in use, so retry. Do not retry for a directory: this process
    // may itself be reading files in it, and those reads cannot finish while the retries block the event loop.
    attempt('rename', from, () =>
      retryWhileShared(
        () => freeingLater(to, () => fs.renameSync(from, to)),
        () => !isDirectory(from),
      ),
    )
  }

  setModified(file: string, modifiedMs: number): void {
    attempt('utimes', file, () => fs.utimesSync(file, modifiedMs / 1000, modifiedMs / 1000))
  }

  remove(file: string): void {
    attempt('remove', file, () => unlessMissing(() => removeFile(file)))
  }

  removeTree(dir: string, maxFiles?: number): boolean {
    return attempt('remove', dir, () => removeDirectory(dir, maxFiles))
  }

  readFile(file: string): Buffer {
    return attempt('read', file, () => fs.readFileSync(file))
  }

  replaceFile(file: string, data: Buffer | string, options?: { sync?: boolean }): void {
    const temporary = `${file}.tmp`
    attempt('write', temporary, () => {
      const fd = fs.openSync(temporary, 'w')
      try {
        fs.writeFileSync(fd, data)
        if (options?.sync && !isTemporary(file)) fs.fsyncSync(fd)
      } finally {
        fs.closeSync(fd)
      }
    })
    this.rename(temporary, file)
    if (options?.sync) this.syncDir(path.dirname(file))
  }

  syncDir(dir: string): void {
    // Windows cannot open a directory for fsync. The sync is not needed on Windows anyway, because NTFS journals
    // changes to directory entries.
    if (process.platform === 'win32' || isTemporary(dir)) return
    attempt('sync directory', dir, () => {
      const fd = fs.openSync(dir, 'r')
      try {
        fs.fsyncSync(fd)
      } finally {
        fs.closeSync(fd)
      }
    })
  }

  async syncDirAsync(dir: string): Promise<void> {
    if (process.platform === 'win32' || isTemporary(dir)) return
    const fd = attempt('sync directory', dir, () => fs.openSync(dir, 'r'))
    try {
      await onPool(dir, () => syncOnThread('fsync', fd, dir))
    } finally {
      fs.closeSync(fd)
    }
  }

  lock(file: string): Lock {
    const { isLost, release } = attempt('lock', file, () => {
      if (!isTemporary(file)) keepDirectory(path.dirname(file))
      return takeLock(file)
    })
    return { isLost: () => attempt('stat', file, isLost), release: () => attempt('unlock', file, release) }
  }
}

/**
 * Creates a directory and its missing parents. Node's recursive mkdir is not used, because it hangs on paths under
 * /proc, where nothing can be created.
 */
function makeDirs(dir: string): void {
  try {
    fs.mkdirSync(dir)
  } catch (error) {
    if (isDirectory(dir)) return
    const parent = path.dirname(dir)
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || fs.existsSync(parent)) throw error
    makeDirs(parent)
    fs.mkdirSync(dir)
  }
}

const entryOf = (dir: string, entry: fs.Dirent): DirEntry => ({
  name: entry.name,
  isDirectory: entry.isSymbolicLink() ? isDirectory(path.join(dir, entry.name)) : entry.isDirectory(),
})

function isDirectory(file: string): boolean {
  return fs.statSync(file, { throwIfNoEntry: false })?.isDirectory() ?? false
}

/** An open file of the operating system. */
export class SystemFile implements DiskFile {
  readonly path: string
  readonly underlying: DiskFile = this
  readonly #fd: number
  #closed = false
  /**
   * The number of thread pool operations that are using the file descriptor. `close` is deferred until all have
   * finished.
   */
  #running = 0
  readonly #cachedPages: CachedPages
  #writesRanges: boolean | undefined

  constructor(file: string, fd: number) {
    this.path = file
    this.#fd = fd
    this.#cachedPages = new CachedPages(fd)
  }

  size(): number {
    return attempt('stat', this.path, () => fs.fstatSync(this.#fd).size)
  }

  write(position: number, buffers: readonly Uint8Array[]): void {
    attempt('write', this.path, () => {
      if (buffers.length === 1) return this.#writeOne(position, buffers[0]!)
      let total = 0
      for (const buffer of buffers) total += buffer.length
      const written = fs.writevSync(this.#fd, buffers, position)
      // A signal or a nearly full disk can cause a partial write. The remaining buffers are then written one by one,
      // until all are written or a write fails.
      if (written < total) this.#writeRest(position, buffers, written)
    })
  }

  #writeRest(position: number, buffers: readonly Uint8Array[], written: number): void {
    let start = 0
    for (const buffer of buffers) {
      const done = Math.min(Math.max(written - start, 0), buffer.length)
      if (done < buffer.length) this.#writeOne(position + start + done, buffer.subarray(done))
      start += buffer.length
    }
  }

  #writeOne(position: number, buffer: Uint8Array): void {
    for (let done = 0; done < buffer.length;) {
      done += fs.writeSync(this.#fd, buffer, done, buffer.length - done, position + done)
    }
  }

  read(position: number, into: Uint8Array): number {
    return attempt('read', this.path, () => {
      let done = 0
      while (done < into.length) {
        const read = fs.readSync(this.#fd, into, done, into.length - done, position + done)
        if (read === 0) break
        done += read
      }
      return done
    })
  }

  isCached(position: number, length: number): boolean {
    return !this.#closed && this.#cachedPages.has(position, length)
  }

  /** Unlike `isCached`, this also holds for bytes that have only just come from the disk. */
  isQuick(position: number, length: number): boolean {
    return !this.#closed && (this.#cachedPages.wereJustRead(position, length) || this.isCached(position, length))
  }

  isReplacedAt(file: string): boolean {
    const options = { bigint: true } as const
    return attempt('stat', file, () => fs.statSync(file, options).ino !== fs.fstatSync(this.#fd, options).ino)
  }

  hasLostName(file: string): boolean {
    const options = { bigint: true, throwIfNoEntry: false } as const
    try {
      const [named, own] = [fs.statSync(file, options), fs.fstatSync(this.#fd, options)]
      if (named === undefined) return true
      if (named.ino === own.ino) return false
      // Some shared folders and network file systems change the inode numbers of a file, and cache its writes.
      if (own.nlink < named.nlink) return true
      if (named.size === own.size) return false
      this.sync()
      return fs.statSync(file).size !== this.size()
    } catch {
      // A virus scanner may deny access for a moment, and a failing disk shows itself to the next write.
      return false
    }
  }

  writeBack(position: number, length: number): Promise<void> | undefined {
    this.#writesRanges ??= canWriteRanges(this.path)
    if (!this.#writesRanges) return undefined
    return this.whileOpen(async (fd) => {
      try {
        this.#writesRanges = await writeRange(fd, position, length)
      } catch (error) {
        throw diskError('sync', this.path, error)
      }
    })
  }

  evict(length: number): Promise<void> {
    return this.whileOpen((fd) => evictPages(fd, length))
  }

  /**
   * Runs an operation on the thread pool. The file descriptor stays open until the operation ends, even if `close` is
   * called earlier.
   */
  async whileOpen<T>(operation: (fd: number) => Promise<T>): Promise<T> {
    if (this.#closed) throw new DiskError('EBADF', `${this.path} is closed: EBADF`)
    this.#running++
    try {
      return await onPool(this.path, () => operation(this.#fd))
    } finally {
      if (--this.#running === 0 && this.#closed) this.#closeDescriptor()
    }
  }

  readAsync(position: number, into: Uint8Array): Promise<number> {
    return this.whileOpen(async () => {
      const read = await (needsSpareThread(this.path)
        ? this.#fillOnSpareThread(position, into)
        : this.#fill(position, into))
      this.#cachedPages.noteRead(position, read)
      return read
    })
  }

  async #fillOnSpareThread(position: number, into: Uint8Array): Promise<number> {
    const result = await onSpareThread({ kind: 'read', fd: this.#fd, position, length: into.length })
    if (result === undefined) return this.#fill(position, into)
    if (result.bytes === undefined) throw diskError('read', this.path, result)
    into.set(result.bytes)
    return result.bytes.length
  }

  #fill(position: number, into: Uint8Array): Promise<number> {
    return new Promise((resolve, reject) => {
      const readFrom = (done: number): void =>
        fs.read(this.#fd, into, done, into.length - done, position + done, (error, read) => {
          if (error) reject(diskError('read', this.path, error))
          else if (read === 0 || done + read === into.length) resolve(done + read)
          else readFrom(done + read)
        })
      readFrom(0)
    })
  }

  truncate(size: number): void {
    attempt('truncate', this.path, () => fs.ftruncateSync(this.#fd, size))
  }

  sync(): void {
    if (!isTemporary(this.path)) attempt('sync', this.path, () => fs.fdatasyncSync(this.#fd))
  }

  syncAsync(): Promise<void> {
    if (isTemporary(this.path)) return loopTurn()
    return this.whileOpen((fd) => syncOnThread('fdatasync', fd, this.path))
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    if (this.#running === 0) this.#closeDescriptor()
  }

  #closeDescriptor(): void {
    attempt('close', this.path, () => fs.closeSync(this.#fd))
  }
}

async function syncOnThread(kind: 'fsync' | 'fdatasync', fd: number, file: string): Promise<void> {
  const spare = needsSpareThread(file) ? await onSpareThread({ kind, fd }) : undefined
  const error = spare === undefined ? await new Promise((resolve) => fs[kind](fd, resolve)) : spare.code && spare
  if (error) throw diskError(kind === 'fsync' ? 'sync directory' : 'sync', file, error)
}

function attempt<T>(what: string, file: string, action: () => T): T {
  try {
    return action()
  } catch (error) {
    if (hasFreedDescriptor(error)) return attempt(what, file, action)
    throw diskError(what, file, error)
  }
}

function diskError(what: string, file: string, cause: unknown): DiskError {
  if (cause instanceof DiskError) return cause
  const code = (cause as NodeJS.ErrnoException).code ?? 'EIO'
  const message = `cannot ${what} ${file}: ${code}`
  const [uid, gid] = code === 'EACCES' ? [process.getuid?.(), process.getgid?.()] : []
  if (uid === undefined || gid === undefined) return new DiskError(code, message, cause)
  return Object.assign(new DiskError(code, `${message} for uid ${uid}`, cause), { user: { uid, gid } })
}

function unlessMissing(action: () => void): void {
  try {
    action()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}
