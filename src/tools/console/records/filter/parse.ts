// Parses a filter expression that compares the fields of a record, such as `status = SHIPPED and cents > 10000`.
// The parser reads each character once, and returns a syntax tree of plain objects. The grammar is:
//
//   filter     = all { "or" all }
//   all        = term { "and" term }
//   term       = "not" term | "(" filter ")" | field operator value
//   field      = name { "." name | "[" digits "]" }
import { HttpError } from '../../../../http/routes.ts'

/**
 * The maximum length of a filter expression, in characters. This limit also bounds how deeply a filter can nest, and
 * how much work it does for each byte of a record.
 */
export const MAX_FILTER_LENGTH = 500
const MAX_COLUMNS = 10

const SPACE = /\s*/y
const COMMA = /,/y
const NAME = /[^\s.[\]()=!<>~"',;&|]+/y
const INDEX = /\[\d{1,9}\]/y
const OPERATOR = /==?|!=|<=?|>=?|contains(?![^\s"'])/iy
const BARE_VALUE = /[^\s()=!<>"'&|]+/y
const GROUPED_NUMBER = /^-?\d{1,3}(?:,\d{3})+(?:\.\d+)?$/
const KEYWORDS = { or: /or(?![^\s(])/iy, and: /and(?![^\s(])/iy, not: /not(?=\s*\(|\s+[^\s=!<>])/iy }

type Operator = '=' | '<' | '<=' | '>' | '>=' | 'contains'

export interface Field {
  /** The name of the field, exactly as it is written in the filter expression. */
  readonly field: string
  readonly source: 'key' | 'value' | 'header'
  /**
   * The names and array indexes that lead to the field. If the field is a header, the path consists of the header's
   * name alone.
   */
  readonly path: readonly (string | number)[]
}

export interface Comparison extends Field {
  readonly kind: 'comparison'
  readonly operator: Operator
  readonly value: string
  /** A quoted value is always text, even if it looks like a number or like `null`. */
  readonly isQuoted: boolean
}

export type Condition =
  | Comparison
  | { readonly kind: 'not'; readonly term: Condition }
  | { readonly kind: 'and' | 'or'; readonly terms: readonly Condition[] }

/**
 * Parses a filter expression. On a syntax error, throws an HttpError with status 400 whose message gives the position
 * of the error in `text`.
 */
export function parseFilter(text: string): Condition {
  return new Parser(text, 'The filter').whole()
}

/** Parses fields with commas between them, such as `type, data.cents`. Throws as `parseFilter` does. */
export function parseColumns(text: string): Field[] {
  const fields = new Parser(text, 'The list of columns').fields()
  if (fields.length <= MAX_COLUMNS) return fields
  throw new HttpError(400, `The list of columns has ${fields.length} fields; the limit is ${MAX_COLUMNS}.`)
}

class Parser {
  readonly #text: string
  /** What messages call the text. */
  readonly #subject: string
  #at = 0

  constructor(text: string, subject: string) {
    if (text.length > MAX_FILTER_LENGTH)
      throw new HttpError(400, `${subject} has more than ${MAX_FILTER_LENGTH} characters, which is the limit.`)
    this.#text = text
    this.#subject = subject
  }

  fields(): Field[] {
    const fields: Field[] = []
    for (this.#match(SPACE); this.#at < this.#text.length; this.#match(SPACE)) {
      fields.push(this.#field())
      if (!this.#token(COMMA) && this.#at < this.#text.length)
        throw this.#expected('a comma or the end (put a name with spaces in quotes)')
    }
    return fields
  }

  whole(): Condition {
    const condition = this.#any()
    if (this.#at < this.#text.length) throw this.#expected('"and", "or" or the end (put a value with spaces in quotes)')
    return condition
  }

  #any(): Condition {
    return this.#joined('or', () => this.#joined('and', () => this.#term()))
  }

  #joined(kind: 'and' | 'or', term: () => Condition): Condition {
    const terms = [term()]
    while (this.#token(KEYWORDS[kind])) terms.push(term())
    return terms.length === 1 ? terms[0]! : { kind, terms }
  }

  #term(): Condition {
    if (this.#token(KEYWORDS.not)) return { kind: 'not', term: this.#term() }
    if (!this.#accept('(')) return this.#comparison()
    const inner = this.#any()
    if (!this.#accept(')')) throw this.#expected('"and", "or" or ")"')
    return inner
  }

  #comparison(): Condition {
    const field = this.#field()
    const sign = this.#token(OPERATOR)?.toLowerCase()
    if (sign === undefined) throw this.#expected('=, !=, <, <=, >, >= or "contains"')
    this.#match(SPACE)
    const quoted = this.#quoted()
    const value = quoted ?? this.#match(BARE_VALUE)
    if (value === undefined) throw this.#expected('a value')
    if (quoted === undefined && sign !== 'contains' && GROUPED_NUMBER.test(value))
      throw this.#mistakeAt(
        this.#at - value.length,
        `write the number as ${value.replaceAll(',', '')}, or put a text in quotes`,
      )
    if (quoted === undefined && sign !== 'contains' && value.includes(','))
      throw this.#mistakeAt(
        this.#at - value.length,
        `compare one value at a time, joined by "${sign === '!=' ? 'and' : 'or'}", or put a text with a comma in quotes`,
      )
    const operator = sign === '==' || sign === '!=' ? '=' : (sign as Operator)
    const comparison: Comparison = { kind: 'comparison', ...field, operator, value, isQuoted: quoted !== undefined }
    return sign === '!=' ? { kind: 'not', term: comparison } : comparison
  }

  #field(): Field {
    const start = this.#at
    const path: (string | number)[] = [this.#name()]
    // Keep any quotes around the path's first segment, because they change its meaning. For example, `key` is the
    // record's key, but `"key"` is a field in the record's value.
    const prefix = this.#text.slice(start, this.#at)
    if (prefix === 'header' && this.#text[this.#at] !== '.') throw this.#expected('a dot and the name of a header')
    for (;;) {
      const index = prefix === 'header' ? undefined : this.#match(INDEX)
      if (index !== undefined) path.push(Number(index.slice(1, -1)))
      else if (this.#accept('.')) path.push(this.#name())
      else break
    }
    const field = this.#text.slice(start, this.#at)
    if (prefix === 'header') return { field, source: prefix, path: [path.slice(1).join('.')] }
    if (prefix === 'key' || prefix === 'value') return { field, source: prefix, path: path.slice(1) }
    return { field, source: 'value', path }
  }

  #name(): string {
    const name = this.#quoted() ?? this.#match(NAME)
    if (name === undefined) throw this.#expected('the name of a field')
    return name
  }

  /**
   * Reads a text in single or double quotes. Within the text, a backslash can escape the enclosing quote character or
   * another backslash.
   */
  #quoted(): string | undefined {
    const start = this.#at
    const quote = this.#text[start]
    if (quote !== '"' && quote !== "'") return undefined
    let content = ''
    for (this.#at++; !this.#accept(quote); content += this.#text[this.#at++]) {
      if (this.#at >= this.#text.length) throw this.#mistakeAt(start, 'the quote is not closed')
      const next = this.#text[this.#at + 1]
      if (next === quote || next === '\\') this.#accept('\\')
    }
    return content
  }

  #accept(character: string): boolean {
    if (this.#text[this.#at] !== character) return false
    this.#at++
    return true
  }

  /** Skips white space, and then reads what the pattern matches. */
  #token(pattern: RegExp): string | undefined {
    this.#match(SPACE)
    return this.#match(pattern)
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at
    const found = pattern.exec(this.#text)?.[0]
    this.#at += found?.length ?? 0
    return found
  }

  #expected(what: string): HttpError {
    const rest = /^\s*\S{1,20}/u.exec(this.#text.slice(this.#at))?.[0]
    return this.#mistakeAt(this.#at, `expected ${what}, got ${rest === undefined ? 'the end' : JSON.stringify(rest)}`)
  }

  #mistakeAt(at: number, problem: string): HttpError {
    return new HttpError(400, `${this.#subject} has a mistake at column ${at + 1}: ${problem}.`)
  }
}
