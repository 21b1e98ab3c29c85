// Code that waits takes a mark first. Afterwards it asks what it relies on, a segment or a log, whether that has changed
// since the mark.

/** A moment in the order of all changes. All logs share that order, so a mark outlasts the move of a replica. */
export type Mark = number & { readonly isMark: true }

export const BEFORE_ALL_CHANGES = 0 as Mark

let latest = 0

export const takeMark = (): Mark => latest as Mark

/** Returns the moment of a change that is being made. It is later than every mark so far. */
export const markChange = (): Mark => ++latest as Mark

/**
 * - `growth`: records were appended, or a segment has begun.
 * - `cut`: a truncation has removed records, whose offsets may hold other records now.
 * - `removal`: segments have left the log, or were replaced.
 * - `damage`: the list of damaged offsets has changed.
 * - `rename`: the directory has another name.
 */
export type Change = 'growth' | 'cut' | 'removal' | 'damage' | 'rename'

/** The changes after which a file may be gone, or have other bytes. */
export const FILE_CHANGES: readonly Change[] = ['cut', 'removal', 'rename']
export const ALL_CHANGES: readonly Change[] = [...FILE_CHANGES, 'growth', 'damage']

/** Knows when each kind of change last happened to a log. */
export class LogChanges {
  readonly #last: Record<Change, number> = { growth: 0, cut: 0, removal: 0, damage: 0, rename: 0 }

  note(change: Change): void {
    this.#last[change] = markChange()
  }

  since(mark: Mark, changes: readonly Change[]): boolean {
    return changes.some((change) => this.#last[change] > mark)
  }

  wasCutSince(mark: Mark): boolean {
    return this.#last.cut > mark
  }

  /** For a copy that takes the place of `original`. The partition's readers never saw the copy's own cuts. */
  inheritCuts(original: LogChanges): void {
    this.#last.cut = original.#last.cut
  }
}
