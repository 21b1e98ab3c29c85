import type { GapList } from '../../../../protocol/checkpoint/segment-gaps.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import { SIDE_FILES } from '../../file-names.ts'
import { type LogHome, SideFile } from '../../files/side-file.ts'

const MAX_GAPS = 100

/**
 * Remembers in `unchecked-gap-checkpoint` the gaps that count as compaction, although no file and no other replica has
 * confirmed that. An operator who has seen them removes the file.
 */
export class UncheckedGaps {
  readonly #home: LogHome
  readonly #file: SideFile<GapList>
  #gaps: readonly Offsets[] = []
  #isSaved = true

  constructor(home: LogHome) {
    this.#home = home
    this.#file = new SideFile(home, SIDE_FILES.uncheckedGaps)
  }

  get path(): string {
    return this.#file.path
  }

  load(names: ReadonlySet<string>): void {
    this.#gaps = this.#file.read(names)?.gaps ?? []
  }

  /** Returns the gaps that end after `offset`, in ascending order. */
  after(offset: number): Offsets[] {
    if (this.#gaps.length > 0 && this.#file.exists && !this.#home.disk.exists(this.path)) this.#set([])
    return this.#gaps.filter(({ end }) => end > offset)
  }

  /** Call it before the gaps are saved as legal, so that no crash ends the doubt. Beyond the limit, the last ones merge. */
  add(gaps: readonly Offsets[]): void {
    if (gaps.length === 0) return
    const merged: { start: number; end: number }[] = []
    for (const { start, end } of [...this.after(0), ...gaps].sort((one, other) => one.start - other.start)) {
      const last = merged.at(-1)
      if (last && (start <= last.end || merged.length === MAX_GAPS)) last.end = Math.max(last.end, end)
      else merged.push({ start, end })
    }
    this.#set(merged)
  }

  /** Repeats a write for which the disk had no room. Returns whether the file has all gaps. */
  save(): boolean {
    if (!this.#isSaved) this.#set(this.after(0))
    return this.#isSaved
  }

  #set(gaps: readonly Offsets[]): void {
    this.#gaps = gaps
    const list = gaps.length > 0 ? { gaps, isVerified: true } : undefined
    this.#file.saveNow(list)
    this.#isSaved = this.#file.has(list)
  }
}
