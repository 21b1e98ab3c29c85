/** A set of code points, as sorted inclusive ranges that neither overlap nor touch. */
export type CodePoints = readonly (readonly [first: number, last: number])[]

export const LAST_CODE_POINT = 0x10ffff
const SURROGATES = { first: 0xd800, last: 0xdfff }

export function union(...sets: CodePoints[]): CodePoints {
  const result: [number, number][] = []
  for (const [first, last] of sets.flat().sort(([one], [other]) => one - other)) {
    const previous = result.at(-1)
    if (previous && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last)
    else result.push([first, last])
  }
  return result
}

export function complement(set: CodePoints): CodePoints {
  const ends = [...set.map(([first]) => first - 1), LAST_CODE_POINT]
  return ends.map((last, place) => [(set[place - 1]?.[1] ?? -1) + 1, last] as const).filter(([from, to]) => from <= to)
}

export const intersection = (one: CodePoints, other: CodePoints): CodePoints =>
  complement(union(complement(one), complement(other)))

/** Parses the content of a character class, such as `a-z_`, into a set of code points. */
export const codePointsOf = (ranges: string): CodePoints =>
  union([...ranges.matchAll(/(.)(?:-(.))?/gs)].map(([, first, last]) => [codeOf(first!), codeOf(last ?? first!)]))

export const codeOf = (character: string): number => character.codePointAt(0)!

const properties = new Map<string, CodePoints>()

/** Returns the code points that JavaScript's `\p{name}` matches; undefined if there is no such property. */
export function unicodeProperty(name: string): CodePoints | undefined {
  if (properties.has(name)) return properties.get(name)
  let runs: RegExp
  try {
    runs = new RegExp(`\\p{${name}}+`, 'gu')
  } catch {
    return undefined
  }
  const set = [...allCharacters().matchAll(runs)].map(
    ([run]) => [codeOf(run), codeOf([...run.slice(-2)].at(-1)!)] as const,
  )
  properties.set(name, set)
  return set
}

/** Returns a string that contains every code point except the surrogates, in ascending order. */
function allCharacters(): string {
  const units = Buffer.allocUnsafe(4 * LAST_CODE_POINT)
  let bytes = 0
  for (let code = 0; code <= 0xffff; code++) {
    if (code < SURROGATES.first || code > SURROGATES.last) bytes = units.writeUInt16LE(code, bytes)
  }
  for (let high = SURROGATES.first; high < 0xdc00; high++) {
    for (let low = 0xdc00; low <= SURROGATES.last; low++) bytes = units.writeUInt32LE(low * 0x10000 + high, bytes)
  }
  return units.toString('utf16le', 0, bytes)
}

/**
 * Returns a case-insensitive version of `set`: {a, B} becomes {a, A, b, B}. Only the characters in `letters` get their
 * other case added.
 */
export function withBothCases(set: CodePoints, letters: CodePoints): CodePoints {
  const added: [number, number][] = []
  for (const [first, last] of intersection(set, letters)) {
    for (let code = first; code <= last; code++) {
      const letter = String.fromCodePoint(code)
      for (const other of [letter.toLowerCase(), letter.toUpperCase()]) {
        if ([...other].length === 1) added.push([codeOf(other), codeOf(other)])
      }
    }
  }
  return union(set, added)
}

/**
 * Formats a set of code points as a character class that is valid both in RE2 and in a JavaScript RegExp with the flag
 * `u`.
 */
export function classOf(set: CodePoints): string {
  // Surrogate code points are left out, because two adjacent surrogates would be read as one character.
  const ranges = intersection(set, complement([[SURROGATES.first, SURROGATES.last]]))
  if (ranges.length === 0) return '[^\\s\\S]'
  if (ranges.length === 1 && ranges[0]![0] === ranges[0]![1]) return written(ranges[0]![0])
  const members = ranges.map(([first, last]) =>
    first === last ? written(first) : `${written(first)}-${written(last)}`,
  )
  return `[${members.join('')}]`
}

function written(code: number): string {
  const character = String.fromCodePoint(code)
  return code > 0x7f || /\w/.test(character) ? character : `\\x${code.toString(16).padStart(2, '0')}`
}
