import { createRequire } from 'node:module'
import type * as Re2 from 're2js'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'

/** Limit for the length of a pattern with its counted repetitions written out, which is what RE2 compiles. */
const MAX_EXPANDED_LENGTH = 50_000
/** RE2 refuses nested repetitions whose counts multiply to more. */
const MAX_REPETITIONS = 1000

let re2: typeof Re2 | undefined

/**
 * Compiles a client's regular expression with RE2, as Apache Kafka does, so that a match takes time linear in the text.
 * Returns a function that tells whether a text matches as a whole.
 * @throws ProtocolError INVALID_REGULAR_EXPRESSION
 */
export function compilePattern(pattern: string): (text: string) => boolean {
  const compiled = compile(pattern, () => pattern)
  return (text) => compiled.testExact(text)
}

export interface Search {
  /** The number of RE2's instructions. A search takes at most so many steps for each character. */
  readonly size: number
  isIn(text: string): boolean
}

/** Like `compilePattern`, for a pattern in JavaScript's syntax that may match anywhere in a text. */
export function compileSearch(pattern: string): Search {
  const compiled = compile(pattern, ({ RE2JS }) => RE2JS.translateRegExp(pattern))
  return { size: compiled.programSize(), isIn: (text) => compiled.test(text) }
}

function compile(pattern: string, translate: (library: typeof Re2) => string): Re2.RE2JS {
  if (expandedLength(pattern) > MAX_EXPANDED_LENGTH) {
    const message = `the pattern has more than ${MAX_EXPANDED_LENGTH} characters when its repetitions are written out`
    throw new ProtocolError(ErrorCode.INVALID_REGULAR_EXPRESSION, message)
  }
  re2 ??= createRequire(import.meta.url)('re2js') as typeof Re2
  try {
    return re2.RE2JS.compile(translate(re2))
  } catch (cause) {
    throw new ProtocolError(ErrorCode.INVALID_REGULAR_EXPRESSION, (cause as Error).message, { cause })
  }
}

/** Returns an upper bound: the count after a group is taken to repeat the whole pattern. */
function expandedLength(pattern: string): number {
  let length = pattern.length
  let groupRepetitions = 1
  for (const [, group, least, most] of pattern.matchAll(/(\)?)\{(\d{1,4})(?:,(\d{0,4}))?\}/g)) {
    const count = Math.max(Number(least), Number(most ?? 0), 1)
    if (group === '') length += count
    else groupRepetitions *= count
  }
  return length * Math.min(groupRepetitions, MAX_REPETITIONS)
}
