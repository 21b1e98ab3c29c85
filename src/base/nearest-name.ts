/**
 * Returns the entry of `known` with the smallest edit distance from `name`. Returns undefined if every entry needs more
 * than `mostEdits` edits. By default, `mostEdits` is a third of the length of `name`.
 */
export function nearestName(
  known: Iterable<string>,
  name: string,
  mostEdits: number = Math.floor(name.length / 3),
): string | undefined {
  let best: string | undefined
  let bestEdits = mostEdits + 1
  for (const candidate of known) {
    if (Math.abs(candidate.length - name.length) >= bestEdits) continue
    const edits = editDistance(name.toLowerCase(), candidate, bestEdits)
    if (edits < bestEdits) {
      best = candidate
      bestEdits = edits
    }
  }
  return best
}

/** Returns the one of `names`, in any case, that looks like a misspelling of `name`. */
export function lookAlike(names: readonly string[], name: string): string | undefined {
  const others = names.filter((other) => other !== name)
  const lowered = others.map((other) => other.toLowerCase())
  return others[lowered.indexOf(nearestName(lowered, name)!)]
}

/**
 * Returns the edit distance between `a` and `b`, capped at `limit`. Inserting, deleting or replacing a character counts
 * as one edit, and so does swapping two adjacent characters.
 */
function editDistance(a: string, b: string, limit: number): number {
  let beforePrevious: number[] = []
  let previous = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    for (let j = 1; j <= b.length; j++) {
      const replaced = previous[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)
      const swapped = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? beforePrevious[j - 2]! + 1 : limit
      row.push(Math.min(replaced, swapped, previous[j]! + 1, row[j - 1]! + 1))
    }
    // Stop early if the edit distance can no longer be below `limit`. Check the last two rows of the matrix, because
    // the cost of swapping two characters is computed from two rows back.
    if (Math.min(...row, ...previous) >= limit) return limit
    beforePrevious = previous
    previous = row
  }
  return previous[b.length]!
}
