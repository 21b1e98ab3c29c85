import { dirname } from 'node:path'
import { type Disk, type DiskFile, unlessFailed } from '../../base/disk.ts'
import { SalvagingFile } from './bad-blocks.ts'

/**
 * The maximum number of segment files that all logs together keep open. At the limit, the least recently used file is
 * closed.
 */
const MAX_OPEN_FILES = 10_000

interface OpenFile {
  file: SalvagingFile
  users: number
  /**
   * True once the file has been taken out of the cache, for example to be renamed or deleted. A dropped file is closed
   * as soon as it is no longer in use.
   */
  dropped: boolean
  /** The number of unreleased leases on this file. Each lease keeps the file open. */
  leases: number
  /** The value of `#moves` when the file was last put at the end of the order. */
  movedAt: number
}

/**
 * A cache of open segment files, keyed by path. A file is never closed while in use. Otherwise the operating system
 * could reuse the file descriptor, and a pending operation would hit the wrong file.
 */
export class OpenFiles {
  readonly #disk: Pick<Disk, 'open'>
  readonly #limit: number
  /** The open files by path, roughly the least recently used first. */
  readonly #files = new Map<string, OpenFile>()
  #moves = 0
  /** The number of files that `lease` is holding open, including files that have since been renamed or removed. */
  #leasedFiles = 0
  readonly #badBlocksByLogDir = new Map<string, Set<string>>()

  constructor(
    disk: Pick<Disk, 'open' | 'maxOpenFiles'>,
    limit = Math.min(MAX_OPEN_FILES, disk.maxOpenFiles ?? MAX_OPEN_FILES),
  ) {
    this.#disk = disk
    this.#limit = limit
  }

  get size(): number {
    return this.#files.size
  }

  /** The number of segment files that are held open because Fetch responses are being sent from them. */
  get leasedFiles(): number {
    return this.#leasedFiles
  }

  /** Runs `action` with the open file at `path`. The action must not keep a reference to the file after it returns. */
  use<T>(path: string, action: (file: SalvagingFile) => T, create = false): T {
    const open = this.#take(path, create)
    try {
      return action(open.file)
    } finally {
      this.#leave(open)
    }
  }

  async useAsync<T>(path: string, action: (file: DiskFile) => Promise<T>): Promise<T> {
    const open = this.#take(path, false)
    try {
      return await action(open.file)
    } finally {
      this.#leave(open)
    }
  }

  /**
   * Leases a file, which keeps the file open until `release` is called, even after a rename or removal. Returns
   * undefined if leased files already take up half of the open-file limit. This cap is needed because a slow client can
   * hold a lease for a long time.
   */
  lease(path: string): { file: DiskFile; release(): void } | undefined {
    if (!this.#files.get(path)?.leases && this.#leasedFiles >= this.#limit / 2) return undefined
    const open = this.#take(path, false)
    if (open.leases++ === 0) this.#leasedFiles++
    let isReleased = false
    const release = () => {
      if (isReleased) return
      isReleased = true
      if (--open.leases === 0) this.#leasedFiles--
      // If this causes the file to be closed, any error from closing is ignored: the descriptor is freed anyway, and
      // there is no caller to report the error to.
      unlessFailed(undefined, () => this.#leave(open))
    }
    return { file: open.file, release }
  }

  /**
   * Closes the file at `path` as soon as it is no longer in use. Call this method before renaming or removing the file.
   */
  drop(path: string): void {
    const open = this.#files.get(path)
    if (open === undefined) return
    this.#files.delete(path)
    open.dropped = true
    if (open.users === 0) open.file.close()
  }

  /** Returns true if the file that is open for `path` is no longer there. It opens nothing. */
  hasLostName(path: string): boolean {
    return this.#files.get(path)?.file.underlying.hasLostName?.(path) ?? false
  }

  dropAll(): void {
    for (const path of [...this.#files.keys()]) this.drop(path)
  }

  #take(path: string, create: boolean): OpenFile {
    let open = this.#files.get(path)
    if (open === undefined) {
      this.#makeRoom()
      open = { file: this.#open(path, create), users: 0, dropped: false, leases: 0, movedAt: Number.NEGATIVE_INFINITY }
    }
    // A file in the newer half stays in place. Deleting and setting one key again and again takes V8 time in
    // proportion to the size of the map.
    if (this.#moves - open.movedAt >= this.#files.size / 2) {
      open.movedAt = ++this.#moves
      this.#files.delete(path)
      this.#files.set(path, open)
    }
    open.users++
    return open
  }

  #open(path: string, create: boolean): SalvagingFile {
    const badBlocks = this.#badBlocksByLogDir.getOrInsertComputed(dirname(dirname(path)), () => new Set())
    return new SalvagingFile(this.#disk.open(path, { create }), badBlocks)
  }

  #leave(open: OpenFile): void {
    open.users--
    if (open.dropped && open.users === 0) open.file.close()
  }

  #makeRoom(): void {
    if (this.#files.size < this.#limit) return
    const [unused] = this.#files.entries().find(([, { users }]) => users === 0) ?? []
    if (unused !== undefined) this.drop(unused)
  }
}
