import { isUtf8 } from 'node:buffer'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { DecodedRecord, RecordHeader } from '../../../protocol/records/record.ts'
import { nearestName } from '../nearest-name.ts'
import { isObject } from './value.ts'

// This file converts records to and from JSON without losing any bytes. The format is used by `consume --json`,
// `produce --json`, the files that preload topics with records, and the HTTP API.

/**
 * A record in JSON output. Bytes that are not valid UTF-8 are written as base64, and the matching `...Encoding` field
 * then names that encoding.
 */
export interface RecordJson {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The record's timestamp in milliseconds since 1970, or -1 if it has none. */
  readonly timestamp: number
  readonly key: string | null
  readonly keyEncoding?: 'base64'
  readonly value: string | null
  readonly valueEncoding?: 'base64'
  readonly headers: readonly {
    readonly key: string
    readonly value: string | null
    readonly valueEncoding?: 'base64'
  }[]
}

/** A record to produce. The producer chooses the topic, partition and timestamp if they are undefined. */
export interface NewRecord {
  readonly topic: string | undefined
  readonly partition: number | undefined
  readonly timestamp: number | undefined
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly RecordHeader[]
  readonly subjects?: RecordSubjects
}

/** Identifies the registry schema to use when serializing a key or value that is given as JSON. */
export interface RecordSubject {
  readonly subject: string
  /** The name of the Protobuf message type. The default is the first message type in the schema. */
  readonly message?: string | undefined
}

export type RecordSubjects = { readonly [Part in 'key' | 'value']?: RecordSubject | undefined }

/** The error for JSON that does not describe a valid record. */
export class RecordJsonError extends ExpectedError {
  override name = 'RecordJsonError'
}

export function toRecordJson(
  topic: string,
  partition: number,
  record: DecodedRecord & Pick<NewRecord, 'subjects'>,
): RecordJson {
  const { offset, timestamp, key, value, headers, subjects } = record
  return {
    topic,
    partition,
    offset,
    timestamp,
    ...bytesJson('key', key),
    ...subjectJson('key', subjects?.key),
    ...bytesJson('value', value),
    ...subjectJson('value', subjects?.value),
    headers: headers.map((header) => ({ key: header.key, ...bytesJson('value', header.value) })),
  }
}

export function bytesJson<Name extends string>(name: Name, bytes: Buffer | null): Record<Name, string | null> {
  const fields =
    bytes === null || isUtf8(bytes)
      ? { [name]: bytes?.toString() ?? null }
      : { [name]: bytes.toString('base64'), [`${name}Encoding`]: 'base64' }
  return fields as Record<Name, string | null>
}

const subjectJson = (name: string, given: RecordSubject | undefined) =>
  given && { [`${name}Subject`]: given.subject, [`${name}Message`]: given.message }

type Fields = Readonly<Record<string, unknown>>
type Warn = (problem: string) => void

const RECORD_FIELDS = [
  ...['key', 'value', 'headers', 'partition', 'timestamp', 'topic', 'offset'],
  ...['keyEncoding', 'valueEncoding', 'keySubject', 'valueSubject', 'keyMessage', 'valueMessage'],
]
const HEADER_FIELDS = ['key', 'value', 'valueEncoding']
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
const MAX_PARTITION = 2 ** 31 - 1
const ISO_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(?:Z|([+-]\d\d):?(\d\d))$/

/**
 * Converts parsed JSON into a record. The JSON may be the output of `toRecordJson`, or a shorter hand-written form in
 * which only `value` is required. A key or value that is not a string is stored as its JSON text. `headers` may be an
 * object, `timestamp` may be an ISO 8601 time, and `offset` is ignored. If a field is invalid, throws a RecordJsonError
 * that names the field but does not identify the record.
 *
 * @param warn gets each field of a key or value, and each header, that is written as `{}` although it has content
 */
export function fromRecordJson(json: unknown, warn?: Warn): NewRecord {
  if (!isObject(json)) throw new RecordJsonError('a record is an object such as {"key":"a","value":"b"}')
  if (isPlainDocument(json))
    throw new RecordJsonError('this is not a record; put the document under "value", as in {"value":{"id":1}}')
  checkFields(json, RECORD_FIELDS, '')
  if (json.value === undefined) throw new RecordJsonError('"value" is missing; write "value":null for a tombstone')
  const { topic = null, partition = null } = json
  if (topic !== null && typeof topic !== 'string') throw new RecordJsonError('"topic" must be a string')
  if (partition !== null && !isWhole(partition, 0, MAX_PARTITION))
    throw new RecordJsonError(`"partition" must be a whole number from 0, got ${shown(partition)}`)
  refuseOpaque(json.key, 'key')
  refuseOpaque(json.value, 'value')
  const subjects = { key: subjectOf(json, 'key'), value: subjectOf(json, 'value') }
  return {
    topic: topic ?? undefined,
    partition: partition ?? undefined,
    timestamp: timestampOf(json.timestamp ?? undefined),
    key: bytesOf(json.key, json.keyEncoding, 'key', warn),
    value: bytesOf(json.value, json.valueEncoding, 'value', warn),
    headers: headersOf(json.headers ?? [], warn),
    ...((subjects.key || subjects.value) && { subjects }),
  }
}

/**
 * Returns whether the user seems to have given a bare payload, such as `{"id":1}`, instead of a record, such as
 * `{"value":{"id":1}}`. An object with a misspelled record field, such as `{"valu":1}`, counts as a record.
 */
function isPlainDocument(json: Fields): boolean {
  if (json.value !== undefined) return false
  const unknown = Object.keys(json).find((name) => !RECORD_FIELDS.includes(name))
  return unknown !== undefined && nearestName(RECORD_FIELDS, unknown.trim()) === undefined
}

function subjectOf(json: Fields, field: string): RecordSubject | undefined {
  const [subject, message] = [`${field}Subject`, `${field}Message`].map((name) => {
    const text = json[name] ?? undefined
    if (text !== undefined && typeof text !== 'string') throw new RecordJsonError(`"${name}" must be a string`)
    return text
  })
  if (subject === undefined && message !== undefined)
    throw new RecordJsonError(`"${field}Message" needs "${field}Subject"`)
  if (subject !== undefined && json[`${field}Encoding`])
    throw new RecordJsonError(`"${field}Subject" encodes JSON, but "${field}" has bytes`)
  return subject === undefined ? undefined : { subject, message }
}

const isWhole = (json: unknown, least: number, most: number): json is number =>
  typeof json === 'number' && Number.isInteger(json) && json >= least && json <= most

const shown = (json: unknown): string => String(JSON.stringify(json)).replace(/^(.{40}).+/s, '$1...')

/** Refuses unknown fields. If they were ignored, a misspelt `key` would give a record without a key. */
function checkFields(json: Fields, known: readonly string[], prefix: string): void {
  const unknown = Object.keys(json).find((name) => !known.includes(name))
  if (unknown === undefined) return
  const meant = nearestName(known, unknown.trim())
  const hint = meant === undefined ? `the fields are ${known.join(', ')}` : `did you mean "${meant}"?`
  throw new RecordJsonError(`unknown field ${shown(prefix + unknown)}; ${hint}`)
}

function timestampOf(json: unknown): number | undefined {
  if (json === undefined || isWhole(json, -1, Number.MAX_SAFE_INTEGER)) return json
  const [, date = '', time = '', zoneHours = '+00', zoneMinutes = '00'] =
    (typeof json === 'string' && ISO_TIME.exec(json)) || []
  const ms = Date.parse(`${date}T${time}${zoneHours}:${zoneMinutes}`)
  // Date.parse accepts impossible dates: it reads 31 February as a day in March. To detect such a date, the parsed date
  // is formatted again and compared with the input.
  if (ms >= 0 && new Date(`${date}T00:00Z`).toISOString().startsWith(date)) return ms
  throw new RecordJsonError(
    `"timestamp" must be milliseconds since 1970 or a time such as "2026-01-31T18:30:00Z", got ${shown(json)}`,
  )
}

function bytesOf(json: unknown, encoding: unknown, field: string, warn?: Warn): Buffer | null {
  if (encoding !== undefined && encoding !== null && encoding !== 'base64')
    throw new RecordJsonError(`"${field}Encoding" must be "base64" or left out, got ${shown(encoding)}`)
  if (json === undefined || json === null) return null
  if (encoding !== 'base64')
    return Buffer.from(typeof json === 'string' ? unicode(json, field) : jsonText(json, field, warn))
  // Buffer.from silently skips invalid characters, so the result is encoded again and compared with the input.
  const bytes = Buffer.from(String(json), 'base64')
  const unpadded = (text: string) => text.replace(/={1,2}$/, '')
  if (typeof json === 'string' && unpadded(bytes.toString('base64')) === unpadded(json)) return bytes
  throw new RecordJsonError(`"${field}" is not base64, as "${field}Encoding" says`)
}

function unicode(text: string, field: string): string {
  if (text.isWellFormed()) return text
  throw new RecordJsonError(`"${field}" has half of a surrogate pair, which UTF-8 cannot hold`)
}

function jsonText(json: unknown, field: string, warn?: Warn): string {
  // Booleans and integers take a fast path. A record may have 100,000 headers with such values, and JSON.stringify with
  // a replacer is slow.
  if (typeof json === 'boolean' || Number.isSafeInteger(json)) return String(json)
  const refuse = (what: string) =>
    new RecordJsonError(`"${field}" has ${what}, which JSON cannot hold; write "${field}" as a string`)
  if (typeof json === 'function' || typeof json === 'symbol') throw refuse(`a ${typeof json}`)
  const exact = (name: string, value: unknown) => {
    if (typeof value === 'bigint') throw refuse('a bigint')
    if (Number.isNaN(value)) throw refuse('NaN')
    const loss = warn && lossOf(value)
    if (loss) warn(`${name === '' ? '' : `the field ${shown(name)} of `}"${field}" has ${loss}`)
    if (typeof value !== 'number' || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value
    throw new RecordJsonError(
      `"${field}" has a number above 2^53, which would lose digits; write "${field}" as a string`,
    )
  }
  try {
    return JSON.stringify(json, exact)
  } catch (error) {
    if (/circular/.test((error as Error)?.message)) throw refuse('a circular reference')
    throw error instanceof RangeError ? new RecordJsonError(`"${field}" is nested too deeply`) : error
  }
}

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
  if (!hasHiddenContent || kind === 'String' || Object.keys(value).length > 0) return undefined
  return `${/^[AEIO]/.test(kind) ? 'an' : 'a'} ${kind}, of which JSON keeps nothing: convert it first`
}

function headersOf(json: unknown, warn?: Warn): RecordHeader[] {
  if (isObject(json))
    return Object.entries(json).flatMap(([key, values]) =>
      [values]
        .flat()
        .map((value) => ({ key: unicode(key, 'headers'), value: bytesOf(value, null, `headers.${key}`, warn) })),
    )
  if (!Array.isArray(json)) throw new RecordJsonError('"headers" must be {"a":"b"} or [{"key":"a","value":"b"}]')
  return json.map((header: unknown, index) => {
    const field = `headers[${index}]`
    if (!isObject(header) || typeof header.key !== 'string')
      throw new RecordJsonError(`"${field}" must be an object such as {"key":"a","value":"b"}`)
    checkFields(header, HEADER_FIELDS, `${field}.`)
    return {
      key: unicode(header.key, `${field}.key`),
      value: bytesOf(header.value, header.valueEncoding, `${field}.value`, warn),
    }
  })
}
