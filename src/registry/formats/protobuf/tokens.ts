import { shortened } from '../json.ts'
import { SchemaError } from '../schema.ts'

const BLANKS = /\s+|\/\/[^\n]*/y
const TOKEN = /[A-Za-z_]\w*|0[xX]\w*|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?\w*|./sy
const INTEGER = /^(?:0[xX][\da-fA-F]{1,32}|0[0-7]{0,43}|[1-9]\d{0,39})$/
const ESCAPE =
  /\\([0-7]{1,3}|[xX][\da-fA-F]{1,2}|(?:u[\da-fA-F]{4}(?:\\u[\da-fA-F]{4})?)|U(?:000[\da-fA-F]|0010)[\da-fA-F]{4}|.)/gs
const ESCAPED = new Map(
  Object.entries({ a: 7, b: 8, f: 12, n: 10, r: 13, t: 9, v: 11, '\\': 92, "'": 39, '"': 34, '?': 63 }),
)

export const IDENTIFIER = /^[A-Za-z_]\w*$/

/** Reads `.proto` text token by token, and skips comments. */
export class Tokens {
  readonly #text: string
  #end = 0
  #line = 1
  /** The current token, which is empty at the end of the text. A string token includes its quotes. */
  current = ''

  constructor(text: string) {
    this.#text = text
    this.next()
  }

  get line(): number {
    return this.#line
  }

  error(problem: string): SchemaError {
    return new SchemaError(`line ${this.#line}: ${problem}`)
  }

  expected(what: string): SchemaError {
    const found = this.current === '' ? 'the end of the text' : JSON.stringify(shortened(this.current))
    return this.error(`expected ${what}, got ${found}`)
  }

  /** Returns the current token, and moves on. */
  next(): string {
    const taken = this.current
    const start = this.#skipBlanks()
    const first = this.#text[start]
    if (first === '"' || first === "'") this.#end = this.#endOfString(start)
    else if (first !== undefined) {
      TOKEN.lastIndex = start
      TOKEN.test(this.#text)
      this.#end = TOKEN.lastIndex
    }
    this.current = this.#text.slice(start, this.#end)
    return taken
  }

  #skipBlanks(): number {
    for (;;) {
      const start = this.#end
      BLANKS.lastIndex = start
      if (BLANKS.test(this.#text)) this.#end = BLANKS.lastIndex
      else if (this.#text.startsWith('/*', start)) this.#end = this.#text.indexOf('*/', start + 2) + 2
      else return start
      if (this.#end <= start + 1 && this.#text[start] === '/') throw this.error('a comment has no end')
      for (let at = start; at < this.#end; at++) if (this.#text[at] === '\n') this.#line++
    }
  }

  #endOfString(start: number): number {
    const text = this.#text
    for (let at = start + 1; at < text.length && text[at] !== '\n'; at += text[at] === '\\' ? 2 : 1)
      if (text[at] === text[start]) return at + 1
    throw this.error('a string has no end')
  }

  /** Returns the token after the current one. */
  peek(): string {
    const [end, line, current] = [this.#end, this.#line, this.current]
    this.next()
    const following = this.current
    this.#end = end
    this.#line = line
    this.current = current
    return following
  }

  accept(token: string): boolean {
    if (this.current !== token) return false
    this.next()
    return true
  }

  expect(token: string): void {
    if (!this.accept(token)) throw this.expected(`"${token}"`)
  }

  identifier(what = 'a name'): string {
    if (!IDENTIFIER.test(this.current)) throw this.expected(what)
    return this.next()
  }

  /** Reads a name that may be qualified with dots, such as `google.protobuf.Timestamp`. */
  name(what = 'a type'): string {
    let name = (this.accept('.') ? '.' : '') + this.identifier(what)
    while (this.accept('.')) name += `.${this.identifier()}`
    return name
  }

  get isInteger(): boolean {
    return INTEGER.test(this.current)
  }

  integer(least: number | bigint, most: number | bigint): bigint {
    const isNegative = this.accept('-')
    if (!this.isInteger) throw this.expected('a whole number')
    const magnitude = BigInt(this.current.replace(/^0(?=\d)/, '0o'))
    const value = isNegative ? -magnitude : magnitude
    if (value < least || value > most) throw this.error(`${value} is not within ${least} to ${most}`)
    this.next()
    return value
  }

  get isString(): boolean {
    return this.current[0] === '"' || this.current[0] === "'"
  }

  /** Reads adjacent string literals, and returns their concatenated bytes. */
  bytes(): Buffer {
    if (!this.isString) throw this.expected('a string')
    // The bytes are collected in a Latin-1 string, with one character for each byte.
    let bytes = ''
    for (; this.isString; this.next())
      bytes += asBytes(this.current.slice(1, -1)).replace(ESCAPE, (_, code: string) => this.#unescaped(code))
    return Buffer.from(bytes, 'latin1')
  }

  #unescaped(code: string): string {
    if (ESCAPED.has(code)) return String.fromCharCode(ESCAPED.get(code)!)
    if (/^[0-7]/.test(code)) return String.fromCharCode(Number.parseInt(code, 8))
    if (code.length === 1) throw this.error(`\\${code} is not an escape`)
    const text = String.fromCodePoint(...code.split('\\').map((each) => Number.parseInt(each.slice(1), 16)))
    return /^x/i.test(code) ? text : asBytes(text)
  }
}

const asBytes = (text: string): string => Buffer.from(text).toString('latin1')

const SHORT_ESCAPES: Record<string, string> = { '\n': 'n', '\r': 'r', '\t': 't', '"': '"', "'": "'", '\\': '\\' }

const escapeCharacter = (character: string): string =>
  `\\${SHORT_ESCAPES[character] ?? character.charCodeAt(0).toString(8).padStart(3, '0')}`

/** Formats bytes with C-style escapes. A Protobuf descriptor stores the default of a `bytes` field in this form. */
export const escapedBytes = (bytes: Buffer): string =>
  bytes.toString('latin1').replace(/[^ -~]|["'\\]/g, escapeCharacter)

export const quoted = (text: string): string => `"${text.replace(/[^ -~\u0080-\uffff]|["\\]/g, escapeCharacter)}"`
