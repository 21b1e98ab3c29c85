import {
  type CodePoints,
  classOf,
  codeOf,
  codePointsOf,
  complement,
  intersection,
  LAST_CODE_POINT,
  unicodeProperty,
  union,
  withBothCases,
} from './code-points.ts'
import { ANY_CHARACTER, escapedClass, namedClass } from './java-classes.ts'

/**
 * A java.util.regex pattern translated to JavaScript's syntax. Character classes are written out as ranges of code
 * points, and the effects of Java's flags are built into the translated pattern.
 */
export interface Translation {
  /**
   * The source for a JavaScript RegExp with the flag `u`. The capture group with the number N in the Java pattern is
   * named `gN` in this source.
   */
  readonly source: string
  /**
   * True if the translated pattern can run on RE2. That rules out lookarounds, back references, atomic groups and
   * possessive quantifiers. It also rules out multiline `^` and `$`, which are translated to lookarounds.
   */
  readonly isRegular: boolean
  readonly groupCount: number
  readonly groupNumbers: ReadonlyMap<string, number>
}

const MAX_DEPTH = 100
/**
 * The maximum amount of work that translating one pattern may take. Each range in a character class counts as one unit,
 * and so does each letter that is looked up for case-insensitive matching.
 */
const MAX_WORK = 50_000
/**
 * The maximum number of distinct `\p` classes in a pattern. They are limited because the first use of each Unicode
 * class scans all code points.
 */
const MAX_NAMED_CLASSES = 12
const ASCII_LETTERS = codePointsOf('a-zA-Z')
const CONTROLS: Readonly<Record<string, number>> = { t: 9, n: 10, f: 12, r: 13, a: 7, e: 27 }

/**
 * Translates a java.util.regex pattern to JavaScript's syntax. Throws a SyntaxError if Java would refuse the pattern,
 * or if it uses one of the few unsupported constructs.
 */
export function translateJavaPattern(pattern: string): Translation {
  return new Translator(pattern).translate()
}

class Translator {
  readonly #pattern: string
  readonly #groupNumbers = new Map<string, number>()
  readonly #classNames = new Set<string>()
  #at = 0
  /** The inline flags that are currently in effect, one letter each, such as `i` after `(?i)`. */
  #flags = ''
  #groupCount = 0
  #atomicCount = 0
  #work = 0
  #isRegular = true

  constructor(pattern: string) {
    const quote = (text: string) => text.replace(/./gsu, (sign) => `\\x{${codeOf(sign).toString(16)}}`)
    this.#pattern = pattern.replace(/\\Q(.*?)(?:\\E|$)|\\./gs, (all, text) => (text === undefined ? all : quote(text)))
  }

  translate(): Translation {
    const source = this.#alternatives(0)
    if (this.#at < this.#pattern.length) throw new SyntaxError('a closing parenthesis has no opening one')
    return { source, isRegular: this.#isRegular, groupCount: this.#groupCount, groupNumbers: this.#groupNumbers }
  }

  /**
   * Consumes and returns the match of `token` at the current position, or returns null. `token` must have the sticky
   * flag `y`.
   */
  #take(token: RegExp): RegExpExecArray | null {
    token.lastIndex = this.#at
    const match = token.exec(this.#pattern)
    if (match) this.#at = token.lastIndex
    return match
  }

  #skipComments(): void {
    if (this.#flags.includes('x')) this.#take(/(?:[ \t-\r]|#.*)*/y)
  }

  #alternatives(depth: number): string {
    let source = ''
    for (this.#skipComments(); (this.#pattern[this.#at] ?? ')') !== ')'; this.#skipComments()) {
      if (this.#take(/\|/y)) source += '|'
      else if (!this.#takeFlags(/\(\?([a-zA-Z]*)(?:-([a-zA-Z]*))?\)/y)) source += this.#quantified(this.#atom(depth))
    }
    return source
  }

  #takeFlags(token: RegExp): boolean {
    const [all, on = '', off = ''] = this.#take(token) ?? []
    const unknown = /[^idmsux]/.exec(on + off)
    if (unknown) throw new SyntaxError(`the flag ${unknown[0]} is not supported`)
    if (all !== undefined) this.#flags = [...new Set(this.#flags + on)].filter((flag) => !off.includes(flag)).join('')
    return all !== undefined
  }

  #quantified(atom: string): string {
    this.#skipComments()
    const quantifier = this.#take(/[*+?]|\{\d+(?:,\d*)?\}/y)?.[0]
    if (quantifier === undefined) return atom
    this.#skipComments()
    const mode = this.#take(/[?+]/y)?.[0] ?? ''
    const repeated = `(?:${atom})${quantifier}`
    return mode === '+' ? this.#atomic(repeated) : repeated + mode
  }

  /**
   * Emulates an atomic group with a lookahead and a back reference to its match. This works because JavaScript never
   * backtracks into a lookahead.
   */
  #atomic(source: string): string {
    const name = `a${++this.#atomicCount}`
    return this.#irregular(`(?=(?<${name}>${source}))\\k<${name}>`)
  }

  #irregular(source: string): string {
    this.#isRegular = false
    return source
  }

  #atom(depth: number): string {
    if (this.#take(/\(/y)) return this.#group(deeper(depth))
    if (this.#take(/\./y)) return classOf(this.#flags.includes('s') ? ANY_CHARACTER : complement(this.#lineEnds))
    const dangling = this.#take(/[*+?{]/y)
    if (dangling) throw new SyntaxError(`${dangling[0]} does not repeat anything`)
    const anchor = this.#take(/[$^]|\\[AzZbBR]/y)
    if (anchor) return this.#anchor(anchor[0])
    return this.#backReference() ?? classOf(this.#member(depth, false))
  }

  get #lineEnds(): CodePoints {
    return codePointsOf(this.#flags.includes('d') ? '\n' : '\n\r\u0085\u2028\u2029')
  }

  /**
   * Translates a Java regex anchor, or the line break matcher `\R`. The translation is not exact. In Java, `$` and `\Z`
   * also match before a line break at the very end of the text. The translated `\Z` never matches there, and the
   * translated `$` matches there only with the flag `m`.
   */
  #anchor(token: string): string {
    if (token === '\\R') return `(?:\\r\\n|${classOf(escapedClass('v')!)})`
    if (token === '\\b' || token === '\\B') return token
    const isStart = token === '^' || token === '\\A'
    if (token.length > 1 || !this.#flags.includes('m')) return isStart ? '^' : '$'
    const lineEnd = classOf(this.#lineEnds)
    // Java treats CRLF as a single line break, and starts no new line at the end of the text.
    const notInCrlf = this.#flags.includes('d') ? '' : '(?!(?<=\\r)\\n)'
    return this.#irregular(`(?:${isStart ? `(?<=^|${lineEnd})(?!$)` : `(?=${lineEnd}|$)`}${notInCrlf})`)
  }

  #group(depth: number): string {
    const outerFlags = this.#flags
    const kind = this.#take(/\?(?:<?[=!]|>)/y)?.[0] ?? this.#openPlainGroup()
    const inner = this.#alternatives(depth)
    if (!this.#take(/\)/y)) throw new SyntaxError('a group is not closed')
    this.#flags = outerFlags
    if (kind === '?>') return this.#atomic(inner)
    return /[=!]/.test(kind) ? this.#irregular(`(${kind}${inner})`) : `(${kind}${inner})`
  }

  #openPlainGroup(): string {
    if (this.#takeFlags(/\?([a-zA-Z]*)(?:-([a-zA-Z]*))?:/y)) return '?:'
    const name = this.#take(/\?<([a-zA-Z][a-zA-Z\d]*)>/y)?.[1]
    this.#groupCount++
    if (name !== undefined && this.#groupNumbers.has(name)) throw new SyntaxError(`two groups have the name ${name}`)
    if (name !== undefined) this.#groupNumbers.set(name, this.#groupCount)
    return `?<g${this.#groupCount}>`
  }

  #backReference(): string | undefined {
    const [all, digit, name = ''] = this.#take(/\\(?:([1-9])|k<(\w+)>)/y) ?? []
    if (all === undefined) return undefined
    let number = digit === undefined ? this.#groupNumbers.get(name) : Number(digit)
    if (number === undefined) throw new SyntaxError(`no group has the name ${name}`)
    // As in Java, `\12` refers to group 12 if there are already that many groups. Otherwise it means group 1 followed
    // by a literal "2".
    while (digit !== undefined && 10 * number + Number.parseInt(this.#pattern[this.#at]!, 10) <= this.#groupCount) {
      number = 10 * number + Number(this.#pattern[this.#at++])
    }
    if (this.#flags.includes('i')) throw new SyntaxError('a back reference with the flag i is not supported')
    return this.#irregular(`\\k<g${number}>`)
  }

  /**
   * Parses one member of a character class, and returns the code points that the member matches. A member is a nested
   * class, a predefined class, a single character or, if `mayBeRange` is true, a range.
   */
  #member(depth: number, mayBeRange: boolean): CodePoints {
    const set = this.#take(/\[/y) ? this.#brackets(deeper(depth)) : (this.#predefined() ?? this.#range(mayBeRange))
    this.#spend(set.length)
    return set
  }

  #brackets(depth: number): CodePoints {
    const isNegated = this.#take(/\^/y) !== null
    const operands: CodePoints[][] = [[]]
    this.#skipComments()
    // A closing bracket is a literal character if it is the first member of the character class.
    do {
      if (this.#takeIntersection()) operands.push([])
      else operands.at(-1)!.push(this.#member(depth, true))
      this.#skipComments()
    } while (!this.#take(/\]/y))
    const sets = operands.filter((members) => members.length > 0).map((members) => union(members.flat()))
    for (const set of sets) this.#spend(set.length + (sets[0]?.length ?? 0))
    const set = sets.reduce(intersection, ANY_CHARACTER)
    return isNegated ? complement(set) : set
  }

  /**
   * Consumes the operator `&&` if it comes next. With the flag `x`, Java allows white space between the two ampersands.
   */
  #takeIntersection(): boolean {
    const start = this.#at
    if (!this.#take(/&/y)) return false
    this.#skipComments()
    if (this.#take(/&/y)) return true
    this.#at = start
    return false
  }

  #predefined(): CodePoints | undefined {
    const letter = this.#take(/\\([dwshvDWSHV])/y)?.[1]
    if (letter !== undefined) return escapedClass(letter)
    const [all, sign, long, short] = this.#take(/\\([pP])(?:\{([^}]*)\}|(.))/y) ?? []
    if (all === undefined) return undefined
    const name = long ?? short!
    if (this.#classNames.add(name).size > MAX_NAMED_CLASSES)
      throw new SyntaxError(`it has more than ${MAX_NAMED_CLASSES} different \\p classes`)
    const set = namedClass(name)
    if (!set) throw new SyntaxError(`the class ${all} is unknown or not supported`)
    return sign === 'P' ? complement(this.#folded(set)) : this.#folded(set)
  }

  #range(mayBeRange: boolean): CodePoints {
    const first = this.#character()
    this.#skipComments()
    const isRange = mayBeRange && this.#take(/-(?![[\]])/y) !== null
    this.#skipComments()
    const last = isRange ? this.#character() : first
    if (last < first) throw new SyntaxError('a range of characters ends before it starts')
    return this.#folded([[first, last]])
  }

  /**
   * With the flag `i`, adds the other case of each letter to the set. As in Java, `i` alone affects only ASCII letters,
   * while `i` with `u` affects all letters.
   */
  #folded(set: CodePoints): CodePoints {
    if (!this.#flags.includes('i')) return set
    if (!this.#flags.includes('u')) return withBothCases(set, ASCII_LETTERS)
    const letters = unicodeProperty('Changes_When_Casemapped')!
    this.#spend(intersection(set, letters).reduce((sum, [first, last]) => sum + last - first + 1, letters.length))
    return withBothCases(set, letters)
  }

  #character(): number {
    const plain = this.#take(/[^\\]/uy) ?? this.#take(/\\([^a-zA-Z\d])/uy)
    if (plain) return codeOf(plain[1] ?? plain[0])
    const pair = this.#take(/\\u(d[89ab][\da-f]{2})\\u(d[c-f][\da-f]{2})/iy)
    if (pair) return codeOf(String.fromCharCode(...pair.slice(1).map((digits) => Number.parseInt(digits, 16))))
    const hex = this.#take(/\\(?:x[\da-fA-F]{2}|x\{[\da-fA-F]+\}|u[\da-fA-F]{4})/y)
    const code = hex ? Number.parseInt(hex[0].replace(/[\\xu{}]/g, ''), 16) : Number.NaN
    if (code <= LAST_CODE_POINT) return code
    if (hex) throw new SyntaxError(`${hex[0]} is no code point`)
    const [all, octal, control, letter] = this.#take(/\\(?:0([0-3]?[0-7]{1,2})|c(.)|([tnfrae]))/y) ?? []
    if (octal !== undefined) return Number.parseInt(octal, 8)
    if (all !== undefined) return control === undefined ? CONTROLS[letter!]! : codeOf(control) ^ 64
    const rest = this.#pattern.slice(this.#at, this.#at + 2)
    throw new SyntaxError(rest === '' ? 'a character class is not closed' : `the escape ${rest} is not supported here`)
  }

  #spend(work: number): void {
    this.#work += work
    if (this.#work > MAX_WORK) throw new SyntaxError(`its classes have more than ${MAX_WORK} ranges of characters`)
  }
}

function deeper(depth: number): number {
  if (depth === MAX_DEPTH) throw new SyntaxError(`groups or classes are nested more than ${MAX_DEPTH} deep`)
  return depth + 1
}
