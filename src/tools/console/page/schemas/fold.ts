/** The number of unchanged lines that stay visible before and after a change. */
const CONTEXT_LINES = 3
/**
 * The minimum number of consecutive unchanged lines that a diff collapses. Collapsing fewer lines would save no room,
 * because a button takes their place.
 */
const MIN_FOLDED = 3

/** A range of consecutive lines of a diff, given by their indexes. */
export interface Run {
  readonly start: number
  readonly end: number
  readonly isFolded: boolean
}

/** Splits a diff into ranges of consecutive lines. Ranges that are far from any change are marked as collapsed. */
export function runsOf(lines: readonly { readonly isChanged: boolean }[]): Run[] {
  const changes = lines.flatMap(({ isChanged }, index) => (isChanged ? index : []))
  const runs: Run[] = []
  let shownFrom = 0
  let foldFrom = 0
  for (const change of changes.length > 0 ? [...changes, lines.length + CONTEXT_LINES] : []) {
    const foldTo = change - CONTEXT_LINES
    if (foldTo - foldFrom >= MIN_FOLDED) {
      runs.push({ start: shownFrom, end: foldFrom, isFolded: false }, { start: foldFrom, end: foldTo, isFolded: true })
      shownFrom = foldTo
    }
    foldFrom = change + 1 + CONTEXT_LINES
  }
  runs.push({ start: shownFrom, end: lines.length, isFolded: false })
  return runs.filter(({ start, end }) => start < end)
}
