/**
 * Estimates what a pattern in RE2's syntax costs to compile and to run, without compiling it. The unit is one
 * instruction of RE2, which is what one literal character costs. The weights were measured with re2js.
 */

/**
 * The extra cost of an optional or repeated element such as `a?` or `a*`, for which RE2 must try several paths while
 * matching. For comparison, a literal character costs 1.
 */
const BRANCH = 10
/**
 * The cost, in RE2 instructions, of a Unicode class such as `\pL`, which has hundreds of ranges. `parse` is the
 * one-time cost of parsing the class. `copy` is the cost of each compiled copy: `\pL{3}` compiles to three copies.
 */
const UNICODE_CLASS = { parse: 200, copy: 20 }
/** Parsing a named class such as `\W` or `[:alpha:]` costs as much as this many literal characters in a pattern. */
const NAMED_CLASS = 8
/**
 * Parameters for estimating the cost of a case-insensitive range such as `(?i)[a-z]`. The cost grows with the range,
 * because RE2 must look up the uppercase or lowercase counterpart of every character in the range.
 */
const FOLDING = { charactersPerUnit: 10, lastCodePoint: 0x1e943 }
/**
 * The largest repetition count that RE2 accepts, as in `a{1000}`. Larger counts need no cost estimate, because RE2 will
 * reject the pattern.
 */
const MAX_COUNT = 1000

const ESCAPE = String.raw`\\(?:[pPx]\{[^{}\\]*\}|[pP].|x[\da-fA-F]{2}|.)`
const TOKEN = new RegExp(
  String.raw`\\Q.*?(?:\\E|$)|${ESCAPE}|\[\^?\]?|\(\?[a-zA-Z-]*[:)]|\{\d+(?:,\d*)?\}\??|[*+?]\??|.`,
  'suy',
)
const TOKEN_IN_CLASS = new RegExp(String.raw`\[:\^?[a-z]+:\]|\[(?=:)|${ESCAPE}|.`, 'suy')

/**
 * A parenthesized regex group that is still being scanned. `cost` is the estimated number of RE2 instructions for its
 * content so far.
 */
interface OpenGroup {
  cost: number
  /**
   * The cost of the most recently read element of the pattern. This cost is kept because a quantifier such as `{3}` may
   * follow and repeat the element.
   */
  last: number
  /** True while the current `|` branch holds nothing but zero-width elements, such as `^`. */
  isEmpty: boolean
}

export function patternCost(pattern: string): number {
  return new CostScanner(pattern).scan()
}

class CostScanner {
  readonly #pattern: string
  readonly #outer: OpenGroup[] = []
  #group: OpenGroup = { cost: 0, last: 0, isEmpty: true }
  #at = 0
  /**
   * The estimated cost of parsing the pattern. Repetition does not increase this cost: the `x` in `x{100}` is parsed
   * only once.
   */
  #parseCost = 0
  #ignoresCase = false

  constructor(pattern: string) {
    this.#pattern = pattern
  }

  scan(): number {
    while (this.#at < this.#pattern.length) this.#take(this.#next(TOKEN))
    while (this.#outer.length > 0) this.#closeGroup()
    return this.#group.cost + Math.ceil(this.#parseCost)
  }

  #next(token: RegExp): string {
    token.lastIndex = this.#at
    const text = token.exec(this.#pattern)?.[0] ?? ''
    this.#at += text.length
    return text
  }

  #take(token: string): void {
    if (token.startsWith('(')) this.#openGroup(token)
    else if (token === ')' && this.#outer.length > 0) this.#closeGroup()
    else if (token === '|') this.#nextAlternative()
    else if (/^[*+?]/.test(token)) this.#repeat(0, 0)
    else if (/^\{\d/.test(token)) this.#repeat(...countsOf(token))
    else if (token.startsWith('[')) this.#add(this.#classCost())
    else if (token.startsWith('\\Q')) this.#add(token.length)
    else this.#add(this.#copyCost(token), /^(?:[$^]|\\[AzbB])$/.test(token))
  }

  #add(cost: number, isEmpty = false): void {
    this.#group.cost += cost
    this.#group.last = cost
    this.#group.isEmpty &&= isEmpty
  }

  #openGroup(token: string): void {
    this.#ignoresCase ||= token.includes('i')
    if (token.endsWith(')')) return
    this.#outer.push(this.#group)
    this.#group = { cost: token === '(' ? 2 : 0, last: 0, isEmpty: true }
  }

  #closeGroup(): void {
    const { cost, isEmpty } = this.#group
    this.#group = this.#outer.pop()!
    this.#add(isEmpty ? cost + BRANCH : cost, isEmpty)
  }

  #nextAlternative(): void {
    this.#group.cost += this.#group.isEmpty ? BRANCH : 1
    this.#group.isEmpty = true
  }

  /**
   * Adds the cost of a repetition such as `x{least,most}`. RE2 compiles it into `most` copies of `x`, with one extra
   * instruction for each optional copy.
   */
  #repeat(least: number, most: number): void {
    const { last } = this.#group
    const cost = last * Math.max(most, 1) + (most - least) + (least === most && most > 0 ? 0 : BRANCH)
    this.#group.cost -= last
    // The cost is capped, so that deeply nested repetitions cannot make it overflow to Infinity.
    this.#add(Math.min(cost, Number.MAX_SAFE_INTEGER), true)
  }

  /**
   * Reads a character class up to its closing bracket, and returns the cost of the class. The cost does not include a
   * repetition that follows the class, such as `{3}`.
   */
  #classCost(): number {
    let cost = 1
    let [beforeLast, last] = ['', '']
    for (let token = this.#next(TOKEN_IN_CLASS); token !== ']' && token !== ''; token = this.#next(TOKEN_IN_CLASS)) {
      cost = Math.max(cost, this.#copyCost(token))
      if (this.#ignoresCase && last === '-' && beforeLast !== '') {
        // Estimate how many characters of a range such as `a-z` need case folding. Very high code points are not
        // counted, because hardly any of them have upper and lower case forms.
        const span = Math.min(codePointOf(token), FOLDING.lastCodePoint) - codePointOf(beforeLast)
        // A case-insensitive range such as `(?i)[a-z]` costs more the wider it is, because RE2 case-folds every
        // character in it.
        this.#parseCost += Math.max(0, span) / FOLDING.charactersPerUnit
      }
      this.#parseCost += 0.5
      beforeLast = last
      last = token
    }
    return cost
  }

  /**
   * Returns the estimated number of RE2 instructions for one occurrence of `token`, which is a character or a class
   * such as `\W`. Also adds the one-time cost of parsing the token to `#parseCost`.
   */
  #copyCost(token: string): number {
    if (/^(?:\\[DSW]|\[)/.test(token)) this.#parseCost += NAMED_CLASS
    if (!/^\\[pP]/.test(token)) return 1
    this.#parseCost += UNICODE_CLASS.parse
    return UNICODE_CLASS.copy
  }
}

/**
 * Returns the minimum and maximum repetitions of `{n}`, `{n,m}` or `{n,}`. For `{n,}` the maximum is taken as n + 1.
 */
function countsOf(token: string): [least: number, most: number] {
  const [least = 0, most = token.includes(',') ? least + 1 : least] = token.match(/\d+/g)!.map(Number)
  return least > MAX_COUNT || most > MAX_COUNT + 1 || most < least ? [1, 1] : [least, most]
}

/**
 * Returns the code point of a character or a `\x` escape. For other escapes it returns a small value, which is close
 * enough for a cost estimate.
 */
function codePointOf(token: string): number {
  if (token.startsWith('\\x')) return Number.parseInt(token.replace(/[\\x{}]/g, ''), 16) || 0
  return token.codePointAt(0)!
}
