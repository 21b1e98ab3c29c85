/**
 * The maximum number of line pairs that the diff compares. If two texts need more comparisons than this, all lines
 * after their common beginning are shown as changed.
 */
const MAX_PAIRS = 4_000_000

export interface LinePair {
  readonly left: string | undefined
  readonly right: string | undefined
  readonly isChanged: boolean
}

/**
 * Aligns the lines of two texts by their longest common subsequence. Lines that differ only in a trailing comma count
 * as equal.
 */
export function sideBySide(left: readonly string[], right: readonly string[]): LinePair[] {
  const [one, other] = [left, right].map((lines) => lines.map((line) => line.replace(/,$/, ''))) as [string[], string[]]
  const pairs: LinePair[] = []
  let [leftAt, rightAt] = [0, 0]
  for (const [leftEnd, rightEnd] of [...commonLines(one, other), [left.length, right.length] as const]) {
    while (leftAt < leftEnd || rightAt < rightEnd)
      pairs.push({
        left: leftAt < leftEnd ? left[leftAt++] : undefined,
        right: rightAt < rightEnd ? right[rightAt++] : undefined,
        isChanged: true,
      })
    if (leftAt < left.length) pairs.push({ left: left[leftAt++], right: right[rightAt++], isChanged: false })
  }
  return pairs
}

/**
 * Finds the lines that both texts have in common. For each such line, returns its index in the first text and its index
 * in the second.
 */
function commonLines(one: readonly string[], other: readonly string[]): (readonly [number, number])[] {
  const common: (readonly [number, number])[] = []
  let start = 0
  for (; start < one.length && one[start] === other[start]; start++) common.push([start, start])
  const width = other.length - start + 1
  if ((one.length - start) * width > MAX_PAIRS) return common
  const lengths = new Uint16Array((one.length - start + 1) * width)
  const at = (i: number, j: number) => (i - start) * width + j - start
  const after = (i: number, j: number) => lengths[at(i, j)]!
  for (let i = one.length - 1; i >= start; i--)
    for (let j = other.length - 1; j >= start; j--)
      lengths[at(i, j)] = one[i] === other[j] ? after(i + 1, j + 1) + 1 : Math.max(after(i + 1, j), after(i, j + 1))
  for (let [i, j] = [start, start]; i < one.length && j < other.length;) {
    if (one[i] === other[j]) common.push([i++, j++])
    else if (after(i + 1, j) >= after(i, j + 1)) i++
    else j++
  }
  return common
}
