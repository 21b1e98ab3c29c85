import path from 'node:path'
import { type Disk, isMissingFile } from '../../../base/disk.ts'
import { fileIn } from '../../../base/file-in.ts'
import { offsetOfFile, offsetsOfFiles, segmentFile } from '../../file-names.ts'

export const nameOf = (baseOffset: number, suffix: string): string => path.basename(segmentFile('', baseOffset, suffix))

interface LogFilesOptions {
  readonly isDryRun?: boolean
  readonly isNew?: boolean | undefined
}

/** The files in the directory of a log that is not open. In a dry run, removals and renames change only this list. */
export class LogFiles {
  readonly disk: Disk
  readonly dir: string
  /** True if the directory does not exist. */
  readonly isNew: boolean
  /** The names before any change. */
  readonly found: ReadonlySet<string> = new Set()
  readonly #names: Set<string>
  readonly #isDryRun: boolean
  /** The names on the disk of the files that a dry run has renamed. */
  readonly #origins = new Map<string, string>()

  constructor(disk: Disk, dir: string, { isDryRun = false, isNew = false }: LogFilesOptions = {}) {
    this.disk = disk
    this.dir = dir
    this.#isDryRun = isDryRun
    this.isNew = isNew
    try {
      if (!isNew) this.found = new Set(disk.list(dir).flatMap(({ name, isDirectory }) => (isDirectory ? [] : name)))
    } catch (error) {
      if (!isMissingFile(error)) throw error
      this.isNew = true
    }
    this.#names = new Set(this.found)
  }

  get names(): ReadonlySet<string> {
    return this.#names
  }

  has(baseOffset: number, suffix: string): boolean {
    return this.#names.has(nameOf(baseOffset, suffix))
  }

  /** Returns only names that begin with an offset. Other files are not ours to rename or remove. */
  endingIn(suffix: string): string[] {
    return [...this.#names].filter((name) => name.endsWith(suffix) && offsetOfFile(name) !== undefined)
  }

  /** Returns the offsets in the names that end in `suffix`, in ascending order. */
  offsets(suffix: string): number[] {
    return offsetsOfFiles(this.#names, suffix)
  }

  pathOf(name: string): string {
    return fileIn(this.dir, this.#origins.get(name) ?? name)
  }

  remove(name: string): void {
    if (!this.#isDryRun) this.disk.remove(this.pathOf(name))
    this.#names.delete(name)
  }

  changeSuffix(name: string, suffix: string, newSuffix = ''): void {
    const target = name.slice(0, -suffix.length) + newSuffix
    if (this.#isDryRun) this.#origins.set(target, this.#origins.get(name) ?? name)
    else this.disk.rename(this.pathOf(name), this.pathOf(target))
    this.#names.delete(name)
    this.#names.add(target)
  }
}
