import { sideBySide } from '../schemas/side-by-side.ts'

/** A header that cannot be shown as a `name=value` line. */
export interface Kept<Header> {
  readonly header: Header
  /** The number of lines that came before it in the original record. */
  readonly after: number
}

/**
 * Puts the headers that are not lines back among the edited lines, each behind the line that it followed. The order
 * matters, since most clients take the last header of a name.
 */
export function inOriginalOrder<Header>(
  before: readonly string[],
  edited: readonly string[],
  kept: readonly Kept<Header>[],
): (string | Header)[] {
  const keptAfter = (lines: number) => kept.flatMap(({ header, after }) => (after === lines ? [header] : []))
  const all: (string | Header)[] = keptAfter(0)
  let passed = 0
  for (const { left, right } of sideBySide(before, edited)) {
    if (right !== undefined) all.push(right)
    if (left !== undefined) all.push(...keptAfter(++passed))
  }
  return all
}
