// A decoded key or value on its way to a test, and the data that each language makes of it.

import { forJavaScript } from '../../base/json/numbers.ts'
import { parseExactJson } from '../../base/json/parse.ts'
import { type Json, type JsonNumber, printJson, SpelledNumber, withNumbers } from '../../base/json/value.ts'
import { MAX_JSON_DEPTH } from './record-json.ts'

export interface ReadPart {
  /** JSON with every digit. */
  readonly json: string
  /**
   * What has decoded it: a stated format, the format `bytes`, a schema id, or the guess that it is JSON. The types of
   * numbers that no double holds follow from this.
   */
  readonly by: 'format' | 'bytes' | 'schema' | 'guess'
  readonly note?: string | undefined
}

/** Only parsing shows that a text is JSON. The first reader gets that result, and may change it. */
export class GuessedPart implements ReadPart {
  readonly json: string
  readonly by = 'guess'
  #parsed: unknown

  constructor(json: string, parsed: unknown) {
    this.json = json
    this.#parsed = parsed
  }

  /** A reader takes the result even if it has no use for it, since a message keeps its parts. */
  static takeParsed(part: ReadPart): unknown {
    if (!(#parsed in part)) return undefined
    const parsed = part.#parsed
    part.#parsed = undefined
    return parsed
  }
}

export interface ReadParts {
  readonly key?: ReadPart | undefined
  readonly value?: ReadPart | undefined
}

/** Finds each number that JSON.parse could change, and some other text. */
const LONG_NUMBER = /\d[\d.]{15}|\d[eE][+-]?\d{3}/

/** Returns the JSON with exact numbers, or undefined if it exceeds the limits of that parser. */
export function exactJsonOf({ json }: Pick<ReadPart, 'json'>): Json | undefined {
  try {
    return parseExactJson(json, { maxDepth: MAX_JSON_DEPTH, fail: (problem) => new Error(problem) })
  } catch {
    return undefined
  }
}

/** A large double is spelled with an exponent, so that it is not read as a whole number of that size. */
export function withLargeDoubles(json: Json): Json {
  const isLarge = (number: JsonNumber) => typeof number === 'number' && Math.abs(number) > Number.MAX_SAFE_INTEGER
  return withNumbers(json, (number) => (isLarge(number) ? new SpelledNumber(Number(number).toExponential()) : number))
}

/** Returns the data for a test in Node. */
export function dataOf(part: ReadPart): unknown {
  if (part.by === 'bytes') return Buffer.from(JSON.parse(part.json), 'base64')
  const parsed = GuessedPart.takeParsed(part)
  const exact = LONG_NUMBER.test(part.json) ? exactJsonOf(part) : undefined
  return exact === undefined ? (parsed ?? JSON.parse(part.json)) : withNumbers(exact, forJavaScript)
}

/**
 * Returns JSON without blanks for the other languages. It has every digit. Only a value that its schema id has decoded
 * has strings for the numbers that no double holds.
 */
export function jsonForHttp(part: ReadPart): string {
  if (part.by === 'format' || part.by === 'bytes') return part.json
  const exact = LONG_NUMBER.test(part.json) ? exactJsonOf(part) : undefined
  if (exact === undefined) return JSON.stringify(GuessedPart.takeParsed(part) ?? JSON.parse(part.json))
  return printJson(
    withNumbers(exact, (number) => {
      const data = forJavaScript(number)
      return typeof data === 'number' ? data : part.by === 'schema' ? String(data) : number
    }),
  )
}
