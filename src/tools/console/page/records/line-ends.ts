const LINE_END = /\r\n?|\n/g

/**
 * Gives an edited text the line ends of its original, which a text area has turned into `\n`. The lines before and after
 * the change keep their own, and new lines get the most common one.
 */
export function withLineEndsOf(original: string, edited: string): string {
  const ends: readonly string[] = original.match(LINE_END) ?? []
  if (!original.includes('\r')) return edited
  const [before, lines] = [original.split(LINE_END), edited.split(LINE_END)]
  const countOf = (end: string) => ends.filter((one) => one === end).length
  const [usual] = ['\r\n', '\n', '\r'].sort((one, other) => countOf(other) - countOf(one))
  const added = lines.length - before.length
  const first = added === 0 ? lines.length : lines.findIndex((line, at) => line !== before[at])
  const endOf = (at: number) =>
    (first < 0 || at < first ? ends[at] : at < first + added ? usual : ends[at - added]) ?? usual
  return lines.map((line, at) => (at === lines.length - 1 ? line : line + endOf(at))).join('')
}
