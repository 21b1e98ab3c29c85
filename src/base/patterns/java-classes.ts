import { type CodePoints, codePointsOf, complement, LAST_CODE_POINT, unicodeProperty, union } from './code-points.ts'

/** This file defines the predefined character classes of java.util.regex, such as `\s` and `\p{Alpha}`. */

const SPACE = ' \t-\r'

const ESCAPES: Readonly<Record<string, string>> = {
  d: '0-9',
  w: 'a-zA-Z0-9_',
  s: SPACE,
  h: ' \t\u00a0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000',
  v: '\n-\r\u0085\u2028\u2029',
}

const POSIX: Readonly<Record<string, string>> = {
  Lower: 'a-z',
  Upper: 'A-Z',
  ASCII: '\0-\x7f',
  Alpha: 'a-zA-Z',
  Digit: '0-9',
  Alnum: 'a-zA-Z0-9',
  Punct: '!-/:-@[-`{-~',
  Graph: '!-~',
  Print: ' -~',
  Blank: ' \t',
  Cntrl: '\0-\x1f\x7f',
  XDigit: '0-9a-fA-F',
  Space: SPACE,
}

/** Maps Java's names for regex character properties (`\p{...}`) to their JavaScript equivalents. */
const ALIASES: Readonly<Record<string, readonly string[]>> = {
  javaLowerCase: ['Lowercase'],
  javaUpperCase: ['Uppercase'],
  javaLetter: ['L'],
  javaDigit: ['Nd'],
  javaLetterOrDigit: ['L', 'Nd'],
  LD: ['L', 'Nd'],
  IsDigit: ['Nd'],
  IsAlnum: ['Alphabetic', 'Nd'],
  IsWhiteSpace: ['White_Space'],
}

export const ANY_CHARACTER: CodePoints = [[0, LAST_CODE_POINT]]

/**
 * Returns the code points that an escape such as `\d` or `\W` matches; undefined if the letter does not name a
 * character class.
 */
export function escapedClass(letter: string): CodePoints | undefined {
  if (!/^[dwshv]$/i.test(letter)) return undefined
  const set = codePointsOf(ESCAPES[letter.toLowerCase()]!)
  return letter === letter.toLowerCase() ? set : complement(set)
}

/**
 * Returns the code points that `\p{name}` matches. Returns undefined if the name is unknown or refers to a Unicode
 * block, such as `InGreek`.
 */
export function namedClass(name: string): CodePoints | undefined {
  if (Object.hasOwn(POSIX, name)) return codePointsOf(POSIX[name]!)
  if (Object.hasOwn(ALIASES, name)) return union(...ALIASES[name]!.map((alias) => unicodeProperty(alias)!))
  const bare = /^(?:Is|(?:script|sc|general_category|gc)=)?(\w+)$/i.exec(name)?.[1]
  if (bare === undefined) return undefined
  // In Java, the names of Unicode scripts and binary properties are case-insensitive: `\p{IsLATIN}` means
  // `\p{IsLatin}`. JavaScript needs the exact spelling, so the capitalized form is tried too.
  const capitalized = bare.toLowerCase().replace(/(?<=^|_)[a-z]/g, (letter) => letter.toUpperCase())
  return unicodeProperty(bare) ?? unicodeProperty(capitalized) ?? unicodeProperty(`Script=${capitalized}`)
}
