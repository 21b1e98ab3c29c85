import { type Disk, isDiskFull } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'

const PREFIX = 'first-segment-'

export const isFirstSegmentMark = (name: string): boolean => /^first-segment-\d{1,16}$/.test(name)

/**
 * Notes the base offset of a log's first segment in the name of an empty file, unless it is 0. That tells lost oldest
 * segments from retention. A name needs no sync, since a journal keeps it in order with the removal of the segments.
 */
export class FirstSegmentMark {
  readonly #disk: Disk
  #offsets: readonly number[]

  /** `names` are the files of the log. A kill may have left two marks. */
  constructor(disk: Disk, names: Iterable<string>) {
    this.#disk = disk
    this.#offsets = [...names].filter(isFirstSegmentMark).map((name) => Number(name.slice(PREFIX.length)))
  }

  get offset(): number {
    return Math.max(0, ...this.#offsets)
  }

  /** Call it before the segment at `offset` becomes the first one. */
  set(dir: string, offset: number): void {
    try {
      if (offset > 0 && !this.#offsets.includes(offset))
        this.#disk.open(fileIn(dir, PREFIX + offset), { create: true }).close()
    } catch (error) {
      // Only the removal of segments makes room. With the older mark, a start after a crash reports them as a hole.
      if (isDiskFull(error)) return
      throw error
    }
    for (const old of this.#offsets) if (old !== offset) this.#disk.remove(fileIn(dir, PREFIX + old))
    this.#offsets = offset > 0 ? [offset] : []
  }
}
