import { type Json, type JsonNumber, objectOf, SpelledNumber } from './value.ts'

/**
 * A JSON number may have at most this many characters, and its exponent must be within plus or minus this value. Exact
 * arithmetic takes quadratic time, so larger numbers would be too slow.
 */
const MAX_NUMBER_SIZE = 1000
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const EXPONENT = /e[+-]?(\d+)/i
const LARGE_INTEGER = /^-?[1-9]\d{15,99}$/
/** Matches a run of ordinary characters in a JSON string. It stops at a quote, a backslash or a control character. */
const PLAIN_CHARACTERS = /[ !#-[\]-\uffff]*/y
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y
const LINE_COMMENT = /\/\/[^\r\n]*/y
const WORDS = [true, false, null]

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
  readonly #hasLines: boolean
  #at = 0
  #line = 1
  #lineStart = 0

  constructor(text: string, options: JsonOptions) {
    this.#text = text
    this.#options = options
    this.#hasLines = /[\r\n]/.test(text.trimEnd())
  }

  whole(): Json {
    const json = this.#value(0)
    if (this.#peek() !== undefined) throw this.#expected('the end of the text')
    return json
  }

  #value(depth: number): Json {
    const first = this.#peek()
    if (first === '"') return this.#string()
    if (first === '[' || first === '{') return this.#container(first, depth + 1)
    const start = this.#at
    if (this.#skip(NUMBER)) return this.#number(start)
    const word = WORDS.find((each) => this.#text.startsWith(String(each), start))
    if (word === undefined) throw this.#expected('a value')
    this.#at += String(word).length
    return word
  }

  #container(bracket: '[' | '{', depth: number): Json {
    const { maxDepth, lines } = this.#options
    if (depth > maxDepth) throw this.#error(`nests more than ${maxDepth} levels deep`)
    const line = this.#line
    const keys = this.#options.refusesRepeatedKeys ? new Set<string>() : undefined
    this.#at++
    const json =
      bracket === '['
        ? this.#items(']', () => this.#value(depth))
        : objectOf(this.#items('}', () => this.#member(depth, keys)))
    if (this.#hasLines) lines?.set(json, line)
    return json
  }

  #items<T>(end: string, item: () => T): T[] {
    const items: T[] = []
    if (this.#accept(end)) return items
    do items.push(item())
    while (this.#accept(','))
    if (!this.#accept(end)) throw this.#expected(`"," or "${end}"`)
    return items
  }

  #member(depth: number, keys: Set<string> | undefined): [string, Json] {
    if (this.#peek() !== '"') throw this.#expected('a key in double quotes')
    const key = this.#string()
    if (keys?.has(key)) throw this.#error(`has the key ${JSON.stringify(key)} twice`)
    keys?.add(key)
    if (!this.#accept(':')) throw this.#expected('":"')
    return [key, this.#value(depth)]
  }

  #string(): string {
    const start = this.#at++
    let hasEscapes = false
    while (this.#skip(PLAIN_CHARACTERS) && this.#skip(ESCAPE)) hasEscapes = true
    const next = this.#text[this.#at]
    if (next === '\\') throw this.#error('is not JSON: a string has a backslash that begins no escape; write \\\\')
    if (next !== '"') throw this.#expected('the closing quote of a string')
    this.#at++
    return hasEscapes ? JSON.parse(this.#text.slice(start, this.#at)) : this.#text.slice(start + 1, this.#at - 1)
  }

  #number(start: number): JsonNumber {
    const text = this.#text.slice(start, this.#at)
    const number = Number(text)
    if (text.length > 15 && LARGE_INTEGER.test(text) && !Number.isSafeInteger(number)) return BigInt(text)
    if (String(number) === text) return number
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

  #accept(character: string): boolean {
    if (this.#peek() !== character) return false
    this.#at++
    return true
  }

  /** Skips white space and comments, and returns the next character; undefined at the end of the text. */
  #peek(): string | undefined {
    for (;;) {
      const next = this.#text[this.#at]
      if (next === ' ' || next === '\n' || next === '\t' || next === '\r') this.#advance()
      else if (next !== '/' || !this.#options.allowsComments || !this.#skipComment()) return next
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
