import { createIfRoom } from '../../../base/disk.ts'
import { fileIn } from '../../../base/file-in.ts'
import type { LogHome } from '../../files/side-file.ts'

/** An offset in the name of an empty file. */
export class OffsetMark {
  protected readonly home: LogHome
  protected names: readonly string[]

  /** A kill may have left two marks. */
  constructor(home: LogHome, marks: readonly string[]) {
    this.home = home
    this.names = marks
  }

  get offset(): number {
    return Math.max(0, ...this.names.map((name) => Number(/\d+/.exec(name)![0])))
  }

  /** Replaces the files by `name`, or by none. On a full disk the old ones stay. */
  protected replace(name: string | undefined): void {
    const { disk, dir } = this.home
    if (name !== undefined && !this.names.includes(name) && !createIfRoom(disk, fileIn(dir, name))) return
    for (const one of this.names) if (one !== name) disk.remove(fileIn(dir, one))
    this.names = name === undefined ? [] : [name]
  }
}
