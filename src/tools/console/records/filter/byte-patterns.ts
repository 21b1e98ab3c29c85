// Patterns that find a text, in any case, in UTF-8 that was read as Latin-1 (one character per byte). Reading the data as
// Latin-1 is much faster than decoding it.

const SHORT_ESCAPES = new Map(Object.entries({ '"': '"', '/': '/', '\\': '\\\\', '\n': 'n', '\r': 'r', '\t': 't' }))

const casesOf = (sign: string): string[] => [...new Set([sign, sign.toLowerCase(), sign.toUpperCase()])]

function asBytes(sign: string): string {
  const cases = casesOf(sign).map((each) => Buffer.from(each).toString('hex').replace(/../g, '\\x$&'))
  return sign < '\x80' ? `[${cases.join('')}]` : `(?:${cases.join('|')})`
}

function asEscapes(sign: string): string[] {
  const unit = (each: string) =>
    `\\\\u${each
      .charCodeAt(0)
      .toString(16)
      .padStart(4, '0')
      .replace(/[a-f]/g, (digit) => `[${digit}${digit.toUpperCase()}]`)}`
  const long = casesOf(sign).flatMap((each) => (each.length === sign.length ? each.split('').map(unit).join('') : []))
  return SHORT_ESCAPES.has(sign) ? [...long, `\\\\${SHORT_ESCAPES.get(sign)}`] : long
}

export class BytePatterns {
  readonly #plain: RegExp
  readonly #escaped: RegExp
  /** The slower pattern is tried only on data that has this text. */
  readonly #escapeStart: string

  constructor(text: string) {
    const signs = [...text]
    this.#plain = new RegExp(signs.map(asBytes).join(''))
    // All backslashes of the text are escaped in the data, or none. A choice for each would take exponential time.
    const pattern = (backslash: string) =>
      signs.map((sign) => (sign === '\\' ? backslash : `(?:${[asBytes(sign), ...asEscapes(sign)].join('|')})`)).join('')
    this.#escaped = new RegExp([...new Set([pattern('\\\\'), pattern('\\\\\\\\')])].join('|'))
    this.#escapeStart = signs.some((sign) => SHORT_ESCAPES.has(sign)) ? '\\' : '\\u'
  }

  /** Also finds the text where JSON has escaped some of its characters, as in `M\u00fcller`. */
  exec(data: string): RegExpExecArray | null {
    return this.#plain.exec(data) ?? (data.includes(this.#escapeStart) ? this.#escaped.exec(data) : null)
  }
}
