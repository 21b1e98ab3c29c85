// A value of several lines that lacks its backslashes turns into keys. It may be a private key, so no message names them.

const STRAY = /^line (\d+)$/
/** Base64 has no dot, and the parts of a token are longer. */
const DOTTED_KEY = /^[^.]{1,60}(\.[^.]{0,60})+$/
const PLAIN_KEY = /^\w[\w-]{0,59}$/

/** A line of Base64 has no value but its padding. */
const isSetting = (name: string, value: string): boolean =>
  name === 'listeners' ||
  DOTTED_KEY.test(name) ||
  (PLAIN_KEY.test(name) && (/[^=]/.test(value) || /^KAFKA_/.test(name)))

/** Replaces each name that does not look like a key by the number of its line. */
export function withoutStrayLines(settings: Readonly<Record<string, string>>, text: string): Record<string, string> {
  const lines = text.split(/\r\n?|\n/).map((line) => line.trimStart())
  // Only what precedes an escape is written as it is read.
  const numberOf = (name: string) => lines.findIndex((line) => line.startsWith(/^[\w+/.-]*/.exec(name)![0])) + 1
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) =>
      isSetting(name, value) ? [name, value] : [`line ${numberOf(name)}`, ''],
    ),
  )
}

export const isStrayLine = (name: string): boolean => STRAY.test(name)

export function strayLinesWarning(names: Iterable<string>): string[] {
  const numbers = [...names].flatMap((name) => STRAY.exec(name)?.[1] ?? []).sort((one, other) => +one - +other)
  if (numbers.length === 0) return []
  const lines = numbers.length === 1 ? `line ${numbers[0]} is` : `lines ${numbers.join(', ')} are`
  return [
    `in the configuration file, ${lines} not of the form key=value. A value of several lines needs \\ at the end of each but the last`,
  ]
}
