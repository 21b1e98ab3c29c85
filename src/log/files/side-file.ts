import { DecodeError } from '../../../protocol/errors.ts'
import { type Disk, isDiskFull, unlessFailed } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { replaceFileAsync, writeInPlace } from '../../base/replace-file.ts'
import type { SideFileKind } from '../file-names.ts'
import { readOrDamage } from './bad-blocks.ts'

/** Where a log keeps its files. All its parts share this object, so that they follow when the directory is renamed. */
export interface LogHome {
  readonly disk: Disk
  dir: string
  /** Once the log is closed, another one may take the name of its directory. */
  isClosed: boolean
}

/** Reads a file that another process writes and removes. Returns undefined if it is missing, damaged or unreadable. */
export function peekSideFile<T>(disk: Disk, dir: string, kind: SideFileKind<T>): T | undefined {
  return unlessFailed(undefined, () => new SideFile({ disk, dir, isClosed: false }, kind).read(new Set([kind.name])))
}

/** Reads and replaces one of the small files beside the segments of a log. To save `undefined` removes the file. */
export class SideFile<T> {
  /** Why `read` has found no value in an existing file. */
  problem: string | undefined
  readonly #home: LogHome
  readonly #kind: SideFileKind<T>
  /** What the file holds, or undefined if there is no file. */
  #text: string | undefined
  #isSynced = true
  /** Counts the writes that have begun, so that a slow one can tell that a later one has overtaken it. */
  #writes = 0

  constructor(home: LogHome, kind: SideFileKind<T>) {
    this.#home = home
    this.#kind = kind
  }

  get path(): string {
    return fileIn(this.#home.dir, this.#kind.name)
  }

  get exists(): boolean {
    return this.#text !== undefined
  }

  /** Returns undefined if the file is damaged, or is not among `names`, which lists the directory. */
  read(names: ReadonlySet<string>): T | undefined {
    if (!names.has(this.#kind.name)) return undefined
    this.#text = '\0'
    this.#isSynced = !this.#kind.mayBeUnsynced
    try {
      this.#text = readOrDamage(this.#home.disk, this.path).toString()
      return this.#kind.decode(this.#text)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.problem = error.message
      return undefined
    }
  }

  /** Returns whether the file durably holds `value`. */
  has(value: T | undefined): boolean {
    return this.#isSynced && this.#encode(value) === this.#text
  }

  /** Returns true if the file has changed, in which case the caller must sync the directory. One call runs at a time. */
  async save(value: T | undefined): Promise<boolean> {
    if (this.has(value)) return false
    const text = this.#encode(value)
    const write = ++this.#writes
    const replaces = (): boolean => {
      if (this.#writes !== write || this.#home.isClosed) return false
      this.#stored(text, true)
      return true
    }
    try {
      if (text === undefined) this.#remove({ sync: false })
      else await replaceFileAsync(this.#home.disk, () => this.path, text, replaces)
    } catch (error) {
      if (this.#writes === write || !isDiskFull(error)) this.#failed(error, text, { sync: false })
    }
    return true
  }

  /** Replaces the file at once, and overtakes a running `save`. */
  saveNow(value: T | undefined, { sync } = { sync: true }): void {
    this.#writes++
    if (this.has(value)) return
    const text = this.#encode(value)
    try {
      if (text === undefined) this.#remove({ sync })
      else this.#home.disk.replaceFile(this.path, text, { sync })
      this.#stored(text, sync)
    } catch (error) {
      this.#failed(error, text, { sync })
    }
  }

  /** Writes a file that has no content yet, for a caller that can do without it after a power failure. */
  saveIfFirst(value: T): void {
    if (this.#text) return
    const text = this.#kind.encode(value)
    this.#writes++
    writeInPlace(this.#home.disk, this.path, Buffer.from(text))
    this.#stored(text, true)
  }

  #encode(value: T | undefined): string | undefined {
    return value === undefined ? undefined : this.#kind.encode(value)
  }

  #stored(text: string | undefined, isSynced: boolean): void {
    this.#text = text
    this.#isSynced = isSynced
  }

  #remove({ sync }: { sync: boolean }): void {
    const { disk, dir } = this.#home
    disk.remove(this.path)
    if (sync) disk.syncDir(dir)
    this.#stored(undefined, true)
  }

  #failed(error: unknown, text: string | undefined, options: { sync: boolean }): void {
    const { onFullDisk } = this.#kind
    if (!isDiskFull(error) || onFullDisk === 'fail') throw error
    if (onFullDisk === 'remove' && text !== this.#text && !this.#home.isClosed) this.#remove(options)
  }
}
