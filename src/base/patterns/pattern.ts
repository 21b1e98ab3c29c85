import type { RE2JS } from 're2js'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { patternCost } from './cost.ts'
import { Programs, re2 } from './programs.ts'

const MAX_LENGTH = 50_000
/** A pattern whose estimated cost (see `patternCost`) is above this limit is refused. */
const MAX_COST = 40_000
/**
 * The maximum cost of one match. The cost is the pattern's size in RE2 instructions, multiplied by the length of the
 * text. The limit is just high enough to match the largest allowed pattern against the longest topic name (249
 * characters).
 */
const MAX_MATCH_COST = MAX_COST * 250
/**
 * The maximum size of a small pattern, in estimated RE2 instructions. Larger patterns skip some of RE2's optimizations,
 * which would take more time than they save.
 */
const SMALL_COST = 500

const programs = new Programs()

/**
 * Compiles a client's regular expression with RE2, as Apache Kafka does, so that the time for a match is linear in the
 * length of the text. Returns a function that tells whether a text matches as a whole.
 *
 * @throws ProtocolError INVALID_REGULAR_EXPRESSION if the pattern is invalid, too long or too costly. The returned
 * function throws the same error for a text that is too long.
 */
export function compilePattern(pattern: string): (text: string) => boolean {
  const { cost, run } = compile(pattern)
  return (text) => {
    if (cost * text.length > MAX_MATCH_COST) {
      throw invalid(
        `the pattern is too large for a text of ${text.length} characters: ` +
          `its size of ${cost} times that length is above the limit of ${MAX_MATCH_COST}`,
      )
    }
    // RE2's `testExact` builds an automaton while it matches, which is too expensive for a large pattern. So large
    // patterns are run with `matcher` instead.
    return run((program) => (cost > SMALL_COST ? program.matcher(text).matches() : program.testExact(text)))
  }
}

/** Returns whether compiling a pattern takes more than a few milliseconds. */
export const isLargePattern = (pattern: string): boolean => patternCost(pattern) > SMALL_COST

export interface Search {
  /** The number of instructions in the compiled RE2 program. A search takes at most this many steps per character. */
  readonly size: number
  isIn(text: string): boolean
}

/**
 * Compiles a JavaScript regular expression for the linear-time engine RE2. The pattern may match anywhere in a text.
 */
export function compileSearch(pattern: string): Search {
  const { size, run } = compile(pattern, (text) => re2().RE2JS.translateRegExp(text))
  return { size, isIn: (text) => run((program) => program.test(text)) }
}

interface Compiled {
  readonly cost: number
  readonly size: number
  run<T>(use: (program: RE2JS) => T): T
}

/**
 * Compiles a pattern with RE2, and refuses it if it is too long or too costly. `translate` first rewrites the pattern
 * in RE2's syntax.
 */
function compile(pattern: string, translate = (text: string): string => text): Compiled {
  if (pattern.length > MAX_LENGTH) throw invalid(`the pattern has more than ${MAX_LENGTH} characters`)
  const translated = orInvalid(() => translate(pattern))
  const cost = patternCost(translated)
  if (cost > MAX_COST) {
    throw invalid(
      `the pattern is too large: with its repetitions and classes written out, its size is above ${MAX_COST}`,
    )
  }
  // RE2 runs an extra analysis on patterns that begin with ^. The analysis takes cubic time, which is too slow for
  // large patterns. Prepending an empty group `()` hides the ^ from the analysis without changing what the pattern
  // matches.
  const source = cost > SMALL_COST && !/^[*+?{]/.test(translated) ? `()${translated}` : translated
  const run: Compiled['run'] = (use) => programs.run(source, cost, use)
  return { cost, run, size: orInvalid(() => run((program) => program.programSize())) }
}

function orInvalid<T>(work: () => T): T {
  try {
    return work()
  } catch (cause) {
    throw invalid((cause as Error).message, { cause })
  }
}

const invalid = (message: string, options?: ErrorOptions): ProtocolError =>
  new ProtocolError(ErrorCode.INVALID_REGULAR_EXPRESSION, message, options)
