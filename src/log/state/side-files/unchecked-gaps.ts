import type { GapList, SegmentGap } from '../../../../protocol/checkpoint/segment-gaps.ts'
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
  #gaps: readonly SegmentGap[] = []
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
  after(offset: number): SegmentGap[] {
    if (this.#gaps.length > 0 && this.#file.exists && !this.#home.disk.exists(this.path)) this.#set([])
    return this.#gaps.filter(({ to }) => to > offset)
  }

  /** Call it before the gaps are saved as legal, so that no crash ends the doubt. Beyond the limit, the last ones merge. */
  add(gaps: readonly SegmentGap[]): void {
    if (gaps.length === 0) return
    const merged: { from: number; to: number }[] = []
    for (const { from, to } of [...this.after(0), ...gaps].sort((one, other) => one.from - other.from)) {
      const last = merged.at(-1)
      if (last && (from <= last.to || merged.length === MAX_GAPS)) last.to = Math.max(last.to, to)
      else merged.push({ from, to })
    }
    this.#set(merged)
  }

  /** Repeats a write for which the disk had no room. Returns whether the file has all gaps. */
  save(): boolean {
    if (!this.#isSaved) this.#set(this.after(0))
    return this.#isSaved
  }

  #set(gaps: readonly SegmentGap[]): void {
    this.#gaps = gaps
    const list = gaps.length > 0 ? { gaps, isVerified: true } : undefined
    this.#file.saveNow(list)
    this.#isSaved = this.#file.has(list)
  }
}
