// Most lists on the path of a write have one or two items. V8's own ways to build and sort them allocate many times that.

const SHORT_LENGTH = 8

/** Adds an item, and returns the list to use from now on. A first `push` would allocate room for 17 items. */
export function pushed<T>(list: T[], item: T): T[] {
  if (list.length === 0) return [item]
  list.push(item)
  return list
}

/** Sorts in place, like `sort`, which allocates a work area of about a kilobyte. */
export function sortList<T>(list: T[], compare: (one: T, other: T) => number): T[] {
  if (list.length > SHORT_LENGTH) return list.sort(compare)
  for (let next = 1; next < list.length; next++) {
    const item = list[next]!
    let at = next
    for (; at > 0 && compare(list[at - 1]!, item) > 0; at--) list[at] = list[at - 1]!
    list[at] = item
  }
  return list
}
