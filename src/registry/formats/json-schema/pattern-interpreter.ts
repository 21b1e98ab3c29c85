// This file interprets the regular expressions that the linear-time engine RE2 does not support, such as those with a
// lookahead or with `\p{Letter}`. It never backtracks. Instead, each part of a pattern takes the set of text positions
// at which it may begin, and returns the set of positions at which it may end. JavaScript's RegExp is used only to test
// single characters and anchors, which takes constant time.
import type { Budget } from '../limits.ts'

type Positions = ReadonlySet<number>
type Part = (starts: Positions, text: string, budget: Budget) => Positions

const MAX_GROUP_DEPTH = 50
const STEPS_PER_POSITION = 0.5
const GROUP = /\((?:\?(?::|<?[=!]|<[^>]+>))?/y
const QUANTIFIER = /(?:([*+?])|\{(\d+)(,?)(\d*)\})\??/y
const BACKREFERENCE = /\\[1-9k]/y
/**
 * Matches one element of a regular expression: a character class, an escape sequence, an anchor or a single character.
 */
const ATOM =
  /\[(?:\\.|[^\]\\])*\]|\\(?:[pPu]\{[^}]*\}|u[dD][89abAB]\w\w\\u\w{4}|u[\da-fA-F]{4}|x[\da-fA-F]{2}|c[A-Za-z]|.)|./suy

/**
 * Converts a pattern to the source and flags for a RegExp. Uses Unicode mode where possible, as JSON Schema requires.
 * Otherwise falls back to non-Unicode mode, because many real patterns have escapes such as `\-` that Unicode mode
 * rejects.
 * @throws SyntaxError if the pattern is invalid in both modes
 */
export function syntaxOf(pattern: string): { source: string; flags: string } {
  const [prefix = '', javaFlags = ''] = /^\(\?([ims]+)\)/.exec(pattern) ?? []
  const [source, flags] = [pattern.slice(prefix.length), [...new Set(javaFlags)].join('')]
  try {
    return { source, flags: new RegExp(source, flags).flags + (isUnicodePattern(source) ? 'u' : '') }
  } catch (error) {
    if (isUnicodePattern(source)) return { source, flags: `${flags}u` }
    throw error
  }
}

function isUnicodePattern(source: string): boolean {
  try {
    // Only the syntax matters here, so replace each `\p{...}` with `\d`. That saves V8 from building large Unicode
    // character sets.
    return Boolean(
      new RegExp(
        source.replace(/\\(?:[pP]\{[\w=]+\}|(.))/gs, (all, other) => (other ? all : '\\d')),
        'u',
      ),
    )
  } catch {
    return false
  }
}

/**
 * Returns a function that tells whether the pattern matches anywhere in a text.
 * @throws Error for a pattern with a backreference
 */
export function interpret(pattern: string, budget: Budget): (text: string, budget: Budget) => boolean {
  const { source, flags } = syntaxOf(pattern)
  const whole = new PatternParser(source, flags, budget).choice(0)
  const isAnchored = source.startsWith('^') && !source.includes('|') && !flags.includes('m')
  return (text, budget) => whole(isAnchored ? new Set([0]) : positionsOf(text, budget), text, budget).size > 0
}

function positionsOf(text: string, budget: Budget): Positions {
  budget.spend(text.length * STEPS_PER_POSITION)
  const positions = new Set([0])
  let at = 0
  for (const character of text) {
    at += character.length
    positions.add(at)
  }
  return positions
}

class PatternParser {
  readonly #source: string
  readonly #flags: string
  readonly #budget: Budget
  #at = 0

  constructor(source: string, flags: string, budget: Budget) {
    this.#source = source
    this.#flags = flags
    this.#budget = budget
  }

  /** Parses alternatives such as `a|b|c`, up to the closing parenthesis or the end of the pattern. */
  choice(depth: number): Part {
    if (depth > MAX_GROUP_DEPTH) throw new Error(`its groups nest more than ${MAX_GROUP_DEPTH} levels deep`)
    const alternatives: Part[][] = [[]]
    while (this.#at < this.#source.length && this.#take(/\)/y) === null) {
      if (this.#take(/\|/y)) alternatives.push([])
      else alternatives.at(-1)!.push(this.#quantified(this.#atom(depth)))
    }
    return choiceOf(alternatives)
  }

  #atom(depth: number): Part {
    if (this.#take(BACKREFERENCE)) throw new Error('it has a backreference')
    const group = this.#take(GROUP)?.[0]
    if (group === undefined) {
      const source = this.#take(ATOM)![0]
      // Each Unicode property escape counts heavily against the limit on work (`#budget`), because compiling one takes
      // about a millisecond.
      this.#budget.spend(50 + 5000 * (source.split(/\\p\{/i).length - 1))
      return atomOf(new RegExp(source, `${this.#flags}y`))
    }
    const inner = this.choice(depth + 1)
    return /[=!]$/.test(group) ? lookaroundOf(inner, group.includes('<'), group.endsWith('=')) : inner
  }

  #quantified(part: Part): Part {
    const [, sign, least, comma, most] = this.#take(QUANTIFIER) ?? []
    if (sign !== undefined) return repetitionOf(part, sign === '+' ? 1 : 0, sign === '?' ? 1 : Number.POSITIVE_INFINITY)
    if (least === undefined) return part
    return repetitionOf(part, Number(least), comma ? Number(most || Number.POSITIVE_INFINITY) : Number(least))
  }

  #take(token: RegExp): RegExpExecArray | null {
    token.lastIndex = this.#at
    const found = token.exec(this.#source)
    if (found !== null) this.#at = token.lastIndex
    return found
  }
}

const atomOf =
  (atom: RegExp): Part =>
  (starts, text, budget) => {
    budget.spend(1 + starts.size * STEPS_PER_POSITION)
    const ends = new Set<number>()
    for (const start of starts) {
      atom.lastIndex = start
      if (atom.test(text)) ends.add(atom.lastIndex)
    }
    return ends
  }

const choiceOf =
  (alternatives: readonly (readonly Part[])[]): Part =>
  (starts, text, budget) => {
    const ends = new Set<number>()
    for (const sequence of alternatives) {
      const reached = sequence.reduce((positions, part) => part(positions, text, budget), starts)
      budget.spend(1 + reached.size * STEPS_PER_POSITION)
      for (const end of reached) ends.add(end)
    }
    return ends
  }

const lookaroundOf =
  (inner: Part, isBehind: boolean, mustMatch: boolean): Part =>
  (starts, text, budget) => {
    budget.spend(1 + starts.size * STEPS_PER_POSITION)
    const ends = isBehind ? inner(positionsOf(text, budget), text, budget) : undefined
    const isMatch = (at: number) => ends?.has(at) ?? inner(new Set([at]), text, budget).size > 0
    return new Set([...starts].filter((at) => isMatch(at) === mustMatch))
  }

const repetitionOf =
  (part: Part, least: number, most: number): Part =>
  (starts, text, budget) => {
    let newest = starts
    for (let count = 0; count < least && newest.size > 0; count++) newest = part(newest, text, budget)
    budget.spend(1 + newest.size * STEPS_PER_POSITION)
    const ends = new Set(newest)
    // Match the optional repetitions (in `a{2,5}`, the last three), and collect every text position at which the match
    // can end. Each round starts only from newly found positions, since the others have been tried already.
    for (let count = least; count < most && newest.size > 0; count++) {
      newest = new Set([...part(newest, text, budget)].filter((end) => !ends.has(end)))
      for (const end of newest) ends.add(end)
    }
    return ends
  }
