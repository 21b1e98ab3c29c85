import { compileSearch, type Search } from '../../../base/patterns/pattern.ts'
import { meteredCache } from '../../../base/system/memory.ts'
import { shown } from '../json.ts'
import type { Budget } from '../limits.ts'
import { ValueError } from '../schema.ts'
import { interpret } from './pattern-interpreter.ts'

/**
 * The limit for the total size of the compiled patterns that a thread caches, counted in instructions of the regular
 * expression engine RE2.
 */
const MAX_COMPILED_SIZE = 100_000
/**
 * A fixed overhead, in regex instructions, that the cache adds to the size of each compiled pattern. The overhead
 * limits the cache to 200 patterns, even if they are tiny.
 */
const SIZE_PER_PATTERN = 500
/**
 * Converts regex size into steps of the validator's work budget. For example, a regex that compiles to 80 instructions
 * costs 10 steps per character of input.
 */
const INSTRUCTIONS_PER_STEP = 8
const COMPILE_STEPS_PER_INSTRUCTION = 20

/**
 * The explicit character ranges that replace `\s` and `\S` in a pattern for RE2. They are needed because `\s` matches
 * all Unicode white space in JavaScript, but only ASCII white space in RE2.
 */
const SPACES: Readonly<Record<string, string>> = {
  '\\s': '\\t-\\r \u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff',
  '\\S':
    '\\x00-\\x08\\x0e-\\x1f!-\u009f\u00a1-\u167f\u1681-\u1fff\u200b-\u2027\u202a-\u202e\u2030-\u205e\u2060-\u2fff\u3001-\ufefe\uff00-\u{10ffff}',
}

type Matcher = (text: string, budget: Budget) => boolean

const matchers = meteredCache<string, Matcher>(MAX_COMPILED_SIZE)

/**
 * Returns whether a pattern matches anywhere in a text. The work of matching counts against the limit in `budget`.
 *
 * @throws ValueError for a pattern with a backreference
 */
export const matches = (pattern: string, text: string, budget: Budget): boolean =>
  (matchers.get(pattern) ?? withRe2(pattern, budget) ?? withInterpreter(pattern, budget))(text, budget)

/** Compiles a pattern with RE2. Returns undefined if RE2 cannot run it. */
function withRe2(pattern: string, budget: Budget): Matcher | undefined {
  let search: Search
  try {
    search = compileSearch(withUnicodeSpaces(pattern))
  } catch {
    return undefined
  }
  const matcher: Matcher = (text, budget) => {
    budget.spend(4 + (search.size * text.length) / INSTRUCTIONS_PER_STEP)
    return search.isIn(text)
  }
  matchers.set(pattern, matcher, SIZE_PER_PATTERN + search.size)
  budget.spend(500 + search.size * COMPILE_STEPS_PER_INSTRUCTION)
  return matcher
}

function withInterpreter(pattern: string, budget: Budget): Matcher {
  try {
    return matchers.set(pattern, interpret(pattern, budget), SIZE_PER_PATTERN + 10 * pattern.length)
  } catch (cause) {
    const reason = (cause as Error).message.slice(0, 200)
    throw new ValueError(`the pattern ${shown(pattern)} cannot be checked: ${reason}`, { cause })
  }
}

function withUnicodeSpaces(pattern: string): string {
  return pattern.replace(/\[(?:\[:\w+:\]|\\.|[^\]\\])*\]|\\./gs, (token) => {
    if (!token.startsWith('[')) return token in SPACES ? `[${SPACES[token]}]` : token
    // A hyphen that follows a character class such as `\s` is a literal hyphen and does not denote a range.
    return token.replace(/(\\.)(-?)/gs, (all, name: string, hyphen: string) =>
      name in SPACES ? SPACES[name] + (hyphen && '\\-') : all,
    )
  })
}
