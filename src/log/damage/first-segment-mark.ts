import { type Disk, isDiskFull } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'

const NAME = /^first-segment-(\d{1,16})(-tiered)?$/

export const isFirstSegmentMark = (name: string): boolean => NAME.test(name)

/**
 * Notes the base offset of a log's first segment in the name of an empty file, unless it is 0. That tells lost oldest
 * segments from retention. A name needs no sync, since a journal keeps it in order with the removal of the segments.
 */
export class FirstSegmentMark {
  readonly #disk: Disk
  #names: readonly string[]

  /** `names` are the files of the log. A kill may have left two marks. */
  constructor(disk: Disk, names: Iterable<string>) {
    this.#disk = disk
    this.#names = [...names].filter(isFirstSegmentMark)
  }

  get offset(): number {
    return Math.max(0, ...this.#names.map((name) => Number(NAME.exec(name)![1])))
  }

  /** True if earlier records may be in tiered storage. A log that forgot that would have them deleted. */
  get isTiered(): boolean {
    return this.#names.some((name) => name.endsWith('-tiered'))
  }

  /** Call it before the segment at `offset` becomes the first one. On a full disk, call it again when there is room. */
  set(dir: string, offset: number, isTiered: boolean): void {
    const name = offset > 0 ? `first-segment-${offset}${isTiered ? '-tiered' : ''}` : undefined
    try {
      if (name !== undefined && !this.#names.includes(name))
        this.#disk.open(fileIn(dir, name), { create: true }).close()
    } catch (error) {
      if (isDiskFull(error)) return
      throw error
    }
    for (const old of this.#names) if (old !== name) this.#disk.remove(fileIn(dir, old))
    this.#names = name === undefined ? [] : [name]
  }
}
