import path from 'node:path'
import { type Disk, DiskError, isDiskFull, unlessFailed } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { LOG_SUFFIX, segmentFile } from '../file-names.ts'
import { type ByteRange, copyRange } from '../files/copy-range.ts'
import { type DiskWork, syncDir } from '../files/disk-work.ts'

/** A segment file, or a part of one. */
export interface CutFile {
  readonly file: string
  /** Names the file that is set aside. It must not exceed the offset of the first batch. */
  readonly baseOffset: number
  /** The name for a file that is not a segment. */
  readonly name?: string
  /** The byte range to copy. Without it, the whole file is moved out of the log, and must be closed. */
  readonly copy?: ByteRange
}

export interface Written {
  readonly dir: string
  /** False if not even the directory was made. */
  exists: boolean
  bytes: number
  wasFull: boolean
}

interface WriterOptions {
  readonly disk: Disk
  readonly sync: boolean
  freeName(): string
  hasRoom(bytes: number): boolean
  onReport(written: Written): void
  /** Gets undefined if nothing was to be kept. */
  onClose(written: Written | undefined): void
}

/** Fills the directory of one entry of `SetAside`. The first `add` creates it. */
export class SetAsideWriter {
  readonly #options: WriterOptions
  #written: Written | undefined
  #reported: 'kept' | 'full' | undefined

  constructor(options: WriterOptions) {
    this.#options = options
  }

  /** The directory that holds the files, or undefined if the disk was full. */
  get dir(): string | undefined {
    return this.#written?.wasFull ? undefined : this.#written?.dir
  }

  /**
   * Saves the files in the given order. On a full disk, they may be neither moved nor copied.
   * @param syncsNames false if the caller syncs `dir`
   */
  *add(files: readonly CutFile[], syncsNames = true): DiskWork {
    const { disk, sync, freeName } = this.#options
    this.#written ??= { dir: freeName(), exists: false, bytes: 0, wasFull: false }
    const written = this.#written
    try {
      if (!written.exists) {
        const root = path.dirname(written.dir)
        disk.makeDir(written.dir)
        written.exists = true
        if (sync) for (const parent of [path.dirname(root), root]) yield* syncDir(disk, parent)
      }
      for (const file of files) yield* this.#store(file, written)
      if (sync && syncsNames) yield* syncDir(disk, written.dir)
    } catch (error) {
      if (!isDiskFull(error)) throw error
      written.wasFull = true
    }
  }

  *#store({ file, baseOffset, name, copy }: CutFile, written: Written): DiskWork {
    const { disk, hasRoom } = this.#options
    const target = name ? fileIn(written.dir, name) : segmentFile(written.dir, baseOffset, LOG_SUFFIX)
    if (!copy?.open && !disk.exists(file)) return
    if (copy && !hasRoom(copy.to - copy.from))
      throw new DiskError('ENOSPC', `a copy of ${file} would use up the reserve`)
    try {
      if (copy === undefined) disk.rename(file, target)
      else yield* copyRange(disk, file, target, copy)
    } finally {
      written.bytes += unlessFailed(0, () => disk.stat(target)?.size ?? 0)
    }
    yield
  }

  /** Logs one line, and another if the disk has filled since. Call it in each step that takes records out of the log. */
  report(): void {
    const written = this.#written
    if (written === undefined || !(written.exists || written.wasFull)) return
    const outcome = written.wasFull ? 'full' : 'kept'
    if (outcome !== this.#reported) this.#options.onReport(written)
    this.#reported = outcome
  }

  /** Reports and lists the entry. */
  close(): void {
    this.report()
    this.#options.onClose(this.#written)
  }

  /** Removes the copies again, because their records stay in the log after all. No file may have been moved. */
  discard(): void {
    const { disk, onClose } = this.#options
    const written = this.#written
    if (written?.exists && !unlessFailed(false, () => disk.removeTree(written.dir))) this.close()
    else onClose(undefined)
  }
}
