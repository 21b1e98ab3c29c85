import { MAX_DEPTH, MAX_JSON_LENGTH } from './limits.ts'

/** JSON in which a whole number beyond 2^53 is a bigint, so that it keeps its digits. */
export type Json = null | boolean | number | bigint | string | readonly Json[] | JsonObject
export interface JsonObject {
  readonly [key: string]: Json
}

type Failure = (problem: string) => Error

export const isObject = (json: unknown): json is JsonObject =>
  typeof json === 'object' && json !== null && !Array.isArray(json)
export const isList = (json: unknown): json is readonly Json[] => Array.isArray(json)
export const isNumber = (json: unknown): json is number | bigint => typeof json === 'number' || typeof json === 'bigint'

/** Returns a property, but none that objects inherit, such as `constructor`. */
export const own = (object: JsonObject, key: string): Json | undefined =>
  Object.hasOwn(object, key) ? object[key] : undefined

export const narrowed = (whole: bigint): number | bigint =>
  Number.isSafeInteger(Number(whole)) ? Number(whole) : whole

/** Longer runs of digits are read as floating point: BigInt takes quadratic time. */
const LARGE_INTEGER = /^-?[1-9]\d{15,99}$/

/** @param fail gets words that continue a subject, such as "is not JSON: ..." */
export function parseJson(text: string, fail: Failure): Json {
  const large = scan(text, fail)
  let json: Json
  try {
    json = JSON.parse(text) as Json
  } catch (cause) {
    throw fail(`is not JSON: ${(cause as Error).message.replace(/\s+/g, ' ')}`)
  }
  if (large.length === 0) return json
  // A second reading, with the large numbers in quotes, has their digits in the same places.
  let quoted = ''
  let copied = 0
  for (const [start, end] of large) {
    quoted += `${text.slice(copied, start)}"${text.slice(start, end)}"`
    copied = end
  }
  return withDigits(json, JSON.parse(quoted + text.slice(copied)) as Json)
}

/** Checks the depth, and returns start and end of each large whole number. */
function scan(text: string, fail: Failure): [number, number][] {
  const large: [number, number][] = []
  // Short numbers without an exponent need no look.
  const token = /["[\]{}]|-?\d(?:[\d.]{15}|[\d.]{0,14}[eE])[\d.eE+-]*/g
  let depth = 0
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    const [found] = match
    if (found === '"') token.lastIndex = endOfString(text, token.lastIndex)
    else if (found === ']' || found === '}') depth--
    else if (found === '[' || found === '{') depth++
    else if (LARGE_INTEGER.test(found)) large.push([match.index, token.lastIndex])
    else if (Math.abs(Number(found)) === Number.POSITIVE_INFINITY)
      throw fail(`has the number ${shortened(found)}, which is too large`)
    if (depth > MAX_DEPTH) throw fail(`nests more than ${MAX_DEPTH} levels deep`)
  }
  return large
}

function endOfString(text: string, start: number): number {
  let at = start
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1
  return at + 1
}

function withDigits(json: Json, quoted: Json): Json {
  if (typeof json === 'number') return typeof quoted === 'string' ? narrowed(BigInt(quoted)) : json
  if (isList(json)) return json.map((item, index) => withDigits(item, (quoted as Json[])[index]!))
  if (!isObject(json)) return json
  return Object.fromEntries(
    Object.entries(json).map(([key, item]) => [key, withDigits(item, (quoted as JsonObject)[key]!)]),
  )
}

/** Prints JSON without white space. It must have been parsed from text, which bounds its length. */
export function printJson(json: Json): string {
  try {
    return JSON.stringify(json)
  } catch {
    // It has a bigint.
    return printBounded(json, (problem) => new RangeError(`the text ${problem}`))
  }
}

/** Like `printJson`, for a value that may repeat long names of its schema. */
export function printBounded(json: Json, fail: Failure): string {
  let length = 0
  const counted = (text: string) => {
    length += text.length + 1
    if (length > MAX_JSON_LENGTH) throw fail(`has more than ${MAX_JSON_LENGTH} characters as JSON`)
    return text
  }
  const print = (item: Json): string => {
    if (isList(item)) return `[${item.map(print).join(',')}]`
    if (!isObject(item)) return counted(typeof item === 'bigint' ? String(item) : JSON.stringify(item))
    return `{${Object.entries(item).map(([key, value]) => `${print(key)}:${print(value)}`)}}`
  }
  return print(json)
}

export function withSortedKeys(json: Json): Json {
  if (isList(json)) return json.map(withSortedKeys)
  if (!isObject(json)) return json
  const keys = Object.keys(json).sort()
  return Object.fromEntries(keys.map((key) => [key, withSortedKeys(json[key]!)]))
}

export const shortened = (text: string, length = 60): string =>
  text.length > length ? `${text.slice(0, length)}...` : text

/** Describes a value for a message, in constant time. */
export function shown(json: Json | undefined): string {
  if (json === undefined) return 'nothing'
  if (isList(json)) return 'an array'
  if (isObject(json)) return 'an object'
  return typeof json === 'string' ? JSON.stringify(shortened(json)) : String(json)
}
