import { createIfRoom } from '../../../base/disk.ts'
import { fileIn } from '../../../base/file-in.ts'
import type { LogHome } from '../../files/side-file.ts'
import type { Segment } from '../../segment/segment.ts'

const NAME = /^unsynced-segment-(0|[1-9]\d{0,15})$/

export const isUnsyncedMark = (name: string): boolean => NAME.test(name)

/**
 * Names each closed segment in an empty file until the segment is synced. A power failure can take the end of such a
 * segment and keep the next one. Only the mark tells that from damage, since the stored recovery point lags by a minute.
 * A name needs no sync, since a journal keeps it in order with the name of the next segment.
 */
export class UnsyncedMarks {
  readonly #home: LogHome
  #baseOffsets: readonly number[]

  /** `names` are the files of the log. */
  constructor(home: LogHome, names: Iterable<string>) {
    this.#home = home
    this.#baseOffsets = [...names].filter(isUnsyncedMark).map((name) => Number(NAME.exec(name)![1]))
  }

  has({ baseOffset }: Segment): boolean {
    return this.#baseOffsets.includes(baseOffset)
  }

  /** Call it before the next segment is created. */
  add(segment: Segment): void {
    if (segment.isSynced || this.has(segment)) return
    if (!createIfRoom(this.#home.disk, this.#pathOf(segment.baseOffset))) return
    this.#baseOffsets = [...this.#baseOffsets, segment.baseOffset]
  }

  /** Removes the marks of all segments but the closed, unsynced ones among `segments`. Returns whether it removed any. */
  update(segments: readonly Segment[]): boolean {
    if (this.#baseOffsets.length === 0) return false
    const unsynced = new Set(segments.slice(0, -1).flatMap(({ isSynced, baseOffset }) => (isSynced ? [] : baseOffset)))
    const outdated = this.#baseOffsets.filter((offset) => !unsynced.has(offset))
    for (const offset of outdated) this.#home.disk.remove(this.#pathOf(offset))
    this.#baseOffsets = this.#baseOffsets.filter((offset) => unsynced.has(offset))
    return outdated.length > 0
  }

  #pathOf(baseOffset: number): string {
    return fileIn(this.#home.dir, `unsynced-segment-${baseOffset}`)
  }
}
