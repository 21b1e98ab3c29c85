import { type Json, type JsonNumber, ObjectBuilder, SpelledNumber } from './value.ts'

/**
 * A JSON number may have at most this many characters, and its exponent must be within plus or minus this value. Exact
 * arithmetic takes quadratic time, so larger numbers would be too slow.
 */
const MAX_NUMBER_SIZE = 1000
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const EXPONENT = /e[+-]?(\d+)/i
const LARGE_INTEGER = /^-?[1-9]\d{15,99}$/
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y
const LINE_COMMENT = /\/\/[^\r\n]*/y
const WORDS = [true, false, null]
const TAB = 0x09
const LINE_FEED = 0x0a
const RETURN = 0x0d
const SPACE = 0x20
const QUOTE = 0x22
const COMMA = 0x2c
const SLASH = 0x2f
const COLON = 0x3a
const OPEN_LIST = 0x5b
const BACKSLASH = 0x5c
const CLOSE_LIST = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d
const END = -1
/** JavaScript prints such a number as it is written, if it has at most 15 digits. Matching is faster than printing. */
const PRINTED_NUMBER = /^(?:0|-?[1-9]\d*|-?(?:[1-9]\d*\.|0\.(?!0{6}))\d*[1-9])$/

export interface JsonOptions {
  /**
   * Creates the error for the parser to throw. `problem` is the end of a sentence, such as "is not JSON: ...". The
   * callback should begin the sentence with a name for the input, such as "The schema".
   */
  fail(problem: string): Error
  /** The maximum nesting depth of arrays and objects. */
  readonly maxDepth: number
  /** If true, Java-style comments may appear between tokens. */
  readonly allowsComments?: boolean
  /** If true, an object must not have a key twice. Otherwise the last value counts. */
  readonly refusesRepeatedKeys?: boolean
  /**
   * If this map is given and the text has more than one line, the parser fills the map with the line number at which
   * each array and object begins.
   */
  readonly lines?: Map<Json, number> | undefined
}

/**
 * Parses JSON like JSON.parse, but preserves how each number is written and the order of keys. A syntax error reports
 * its line number.
 */
export const parseExactJson = (text: string, options: JsonOptions): Json => new Parser(text, options).whole()

class Parser {
  readonly #text: string
  readonly #options: JsonOptions
  #isMultiline: boolean | undefined
  #at = 0
  #line = 1
  #lineStart = 0

  constructor(text: string, options: JsonOptions) {
    this.#text = text
    this.#options = options
  }

  get #hasLines(): boolean {
    this.#isMultiline ??= /[\r\n]/.test(this.#text.trimEnd())
    return this.#isMultiline
  }

  whole(): Json {
    const json = this.#value(0)
    if (this.#peek() !== END) throw this.#expected('the end of the text')
    return json
  }

  #value(depth: number): Json {
    const first = this.#peek()
    if (first === QUOTE) return this.#string()
    if (first === OPEN_LIST || first === OPEN_OBJECT) return this.#container(first, depth + 1)
    const start = this.#at
    if (this.#skip(NUMBER)) return this.#number(start)
    const word = WORDS.find((each) => this.#text.startsWith(String(each), start))
    if (word === undefined) throw this.#expected('a value')
    this.#at += String(word).length
    return word
  }

  #container(bracket: number, depth: number): Json {
    const { maxDepth, lines } = this.#options
    if (depth > maxDepth) throw this.#error(`nests more than ${maxDepth} levels deep`)
    const line = this.#line
    this.#at++
    const json = bracket === OPEN_LIST ? this.#list(depth) : this.#object(depth)
    if (lines !== undefined && this.#hasLines) lines.set(json, line)
    return json
  }

  #list(depth: number): Json {
    const items: Json[] = []
    if (this.#accept(CLOSE_LIST)) return items
    do items.push(this.#value(depth))
    while (this.#accept(COMMA))
    if (!this.#accept(CLOSE_LIST)) throw this.#expected('"," or "]"')
    return items
  }

  #object(depth: number): Json {
    const builder = new ObjectBuilder()
    if (this.#accept(CLOSE_OBJECT)) return builder.object
    do {
      if (this.#peek() !== QUOTE) throw this.#expected('a key in double quotes')
      const key = this.#string()
      if (this.#options.refusesRepeatedKeys && Object.hasOwn(builder.object, key))
        throw this.#error(`has the key ${JSON.stringify(key)} twice`)
      if (!this.#accept(COLON)) throw this.#expected('":"')
      builder.add(key, this.#value(depth))
    } while (this.#accept(COMMA))
    if (!this.#accept(CLOSE_OBJECT)) throw this.#expected('"," or "}"')
    return builder.object
  }

  #string(): string {
    const start = this.#at++
    let hasEscapes = false
    for (this.#skipPlain(); this.#code() === BACKSLASH; this.#skipPlain()) {
      if (!this.#skip(ESCAPE))
        throw this.#error('is not JSON: a string has a backslash that begins no escape; write \\\\')
      hasEscapes = true
    }
    if (this.#code() !== QUOTE) throw this.#expected('the closing quote of a string')
    this.#at++
    return hasEscapes ? JSON.parse(this.#text.slice(start, this.#at)) : this.#text.slice(start + 1, this.#at - 1)
  }

  /** Stops at a quote, a backslash or a control character. */
  #skipPlain(): void {
    const text = this.#text
    let at = this.#at
    for (; at < text.length; at++) {
      const code = text.charCodeAt(at)
      if (code < SPACE || code === QUOTE || code === BACKSLASH) break
    }
    this.#at = at
  }

  #number(start: number): JsonNumber {
    const text = this.#text.slice(start, this.#at)
    const number = Number(text)
    if (text.length > 15 && LARGE_INTEGER.test(text) && !Number.isSafeInteger(number)) return BigInt(text)
    if ((text.length <= 15 && PRINTED_NUMBER.test(text)) || String(number) === text) return number
    const exponent = Number(EXPONENT.exec(text)?.[1] ?? 0)
    if (Number.isFinite(number) && Math.max(text.length, exponent) <= MAX_NUMBER_SIZE) return new SpelledNumber(text)
    this.#at = start
    const why = Number.isFinite(number) ? `whose length or exponent exceeds ${MAX_NUMBER_SIZE}` : 'which is too large'
    throw this.#error(`has the number ${text.replace(/^(.{60}).+/, '$1...')}, ${why}`)
  }

  /**
   * Tries to match `pattern` at the current position. On a match, skips the matched text and returns true. The pattern
   * must have the sticky flag `y`.
   */
  #skip(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at
    if (!pattern.test(this.#text)) return false
    this.#at = pattern.lastIndex
    return true
  }

  #accept(code: number): boolean {
    if (this.#peek() !== code) return false
    this.#at++
    return true
  }

  #code(): number {
    return this.#at < this.#text.length ? this.#text.charCodeAt(this.#at) : END
  }

  /** Skips white space and comments, and returns the code of the next character. */
  #peek(): number {
    for (;;) {
      const next = this.#code()
      if (next === SPACE || next === LINE_FEED || next === TAB || next === RETURN) this.#advance()
      else if (next !== SLASH || !this.#options.allowsComments || !this.#skipComment()) return next
    }
  }

  #skipComment(): boolean {
    if (!this.#text.startsWith('/*', this.#at)) return this.#skip(LINE_COMMENT)
    const end = this.#text.indexOf('*/', this.#at + 2)
    if (end < 0) throw this.#error('is not JSON: a comment has no end')
    while (this.#at < end + 2) this.#advance()
    return true
  }

  /** Advances by one character, and increments the line number at LF, CRLF or CR. */
  #advance(): void {
    const passed = this.#text[this.#at++]
    if (passed !== '\n' && (passed !== '\r' || this.#text[this.#at] === '\n')) return
    this.#line++
    this.#lineStart = this.#at
  }

  #expected(what: string): Error {
    const rest = /^(?:\w+|.)/s.exec(this.#text.slice(this.#at, this.#at + 20))?.[0]
    const found = rest === undefined ? 'the end of the text' : JSON.stringify(rest)
    return this.#error(`is not JSON: expected ${what}, got ${found}`)
  }

  #error(problem: string): Error {
    const line = this.#hasLines ? `line ${this.#line}, ` : ''
    return this.#options.fail(`${problem} (${line}column ${this.#at - this.#lineStart + 1})`)
  }
}
