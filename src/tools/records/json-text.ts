// Prints the JavaScript data that a test wants to write as JSON, and refuses what would lose its content.
import { types } from 'node:util'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { forJavaScript } from '../../base/json/numbers.ts'
import { isNumber, type Json } from '../../base/json/value.ts'

/** The error for JSON that does not describe a valid record. */
export class RecordJsonError extends ExpectedError {
  override name = 'RecordJsonError'
}

/** From here on JavaScript prints a number with an exponent, and no 64-bit integer can be meant. */
const LEAST_EXPONENTIAL = 1e21

export const shown = (json: unknown): string => String(JSON.stringify(json)).replace(/^(.{40}).+/s, '$1...')

/**
 * Returns the JSON text of a key, a value or a header. A bigint is written as its digits, and a Uint8Array as a Buffer is.
 *
 * @param original what the data was read from. A number that is unchanged gets its spelling back.
 */
export function jsonText(json: unknown, field: string, original?: Json): string {
  // Booleans and integers take a fast path. A record may have 100,000 headers with such values, and JSON.stringify with
  // a replacer is slow.
  if (typeof json === 'boolean' || Number.isSafeInteger(json)) return String(json)
  const refuse = (what: string) => refusal(field, what)
  if (typeof json === 'function' || typeof json === 'symbol') throw refuse(`a ${typeof json}`)
  const checked = (name: string, value: unknown, before: Json | undefined): unknown => {
    if (typeof value === 'bigint') return digits(value)
    if (typeof value === 'number') return checkedNumber(value, before, field)
    if (isNumber(before) && typeof value === 'string' && value === forJavaScript(before)) return digits(before)
    if (types.isUint8Array(value)) return Buffer.from(value).toJSON()
    const loss = lossOf(value)
    if (loss) throw new RecordJsonError(`${name === '' ? '' : `the field ${shown(name)} of `}"${field}" has ${loss}`)
    return value
  }
  try {
    return stringify(json, original, checked, () => refuse('an invalid date'))
  } catch (error) {
    if (/circular/.test((error as Error)?.message)) throw refuse('a circular reference')
    throw error instanceof RangeError ? new RecordJsonError(`"${field}" is nested too deeply`) : error
  }
}

const refusal = (field: string, what: string) =>
  new RecordJsonError(`"${field}" has ${what}, which JSON cannot hold; write "${field}" as a string`)

function checkedNumber(value: number, before: Json | undefined, field: string): unknown {
  if (isNumber(before) && typeof before !== 'bigint' && Number(before) === value)
    return typeof before === 'number' ? value : digits(before)
  if (!Number.isFinite(value)) throw refusal(field, String(value))
  if (Math.abs(value) <= Number.MAX_SAFE_INTEGER || Math.abs(value) >= LEAST_EXPONENTIAL) return value
  throw new RecordJsonError(`"${field}" has a number above 2^53, which would lose digits; write it as a bigint`)
}

/** Stands for a number that JSON.stringify would round or refuse. */
const digits = (number: unknown): unknown => (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(String(number))

type Replace = (name: string, value: unknown, before: Json | undefined) => unknown

function stringify(json: unknown, original: Json | undefined, replace: Replace, onInvalidDate: () => Error): string {
  const originals = original === undefined ? undefined : new Map<unknown, Json | undefined>()
  return JSON.stringify(json, function (this: unknown, name: string, value: unknown) {
    if (value === null && types.isDate((this as Record<string, unknown>)[name])) throw onInvalidDate()
    const before = !originals?.size ? original : (originals.get(this) as Record<string, Json> | undefined)?.[name]
    if (typeof value === 'object') originals?.set(value, before)
    return replace(name, value, before)
  })
}

/** Beside these, whatever can be iterated, such as a Map, has its content outside its properties. */
const OPAQUE = [
  'ArrayBuffer',
  'Blob',
  'DataView',
  'Error',
  'File',
  'RegExp',
  'Response',
  'WeakMap',
  'WeakRef',
  'WeakSet',
]

/** Refuses an object of which JSON would keep nothing. */
export function refuseOpaque(value: unknown, field: string): void {
  const loss = typeof (value as { toJSON?: unknown })?.toJSON === 'function' ? undefined : lossOf(value)
  if (loss) throw new RecordJsonError(`"${field}" has ${loss}`)
}

/** Describes an object whose content is not in its properties. */
function lossOf(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined
  if (typeof (value as PromiseLike<unknown>).then === 'function') return 'a promise: await it first'
  // Unlike `instanceof`, the tag is the same in each context of node:vm, as under Jest.
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1)
  const hasHiddenContent = Symbol.iterator in value || Symbol.asyncIterator in value || OPAQUE.includes(kind)
  if (!hasHiddenContent || kind === 'String' || kind === 'Uint8Array' || Object.keys(value).length > 0) return undefined
  return `${/^[AEIO]/.test(kind) ? 'an' : 'a'} ${kind}, of which JSON keeps nothing: convert it first`
}
