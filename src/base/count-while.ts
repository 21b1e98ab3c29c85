/** Counts the leading entries that satisfy `before`, by binary search. All entries that satisfy it must come first. */
export function countWhile(count: number, before: (entry: number) => boolean): number {
  let [low, high] = [0, count]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (before(middle)) low = middle + 1
    else high = middle
  }
  return low
}
