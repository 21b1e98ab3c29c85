import { isUtf8 } from 'node:buffer'
import { PARTITIONERS } from '../../../protocol/records/partitioner.ts'
import type { DecodedRecord, RecordHeader } from '../../../protocol/records/record.ts'
import { parseExactJson } from '../../base/json/parse.ts'
import { isObject, JsonText } from '../../base/json/value.ts'
import { nearestName } from '../../base/nearest-name.ts'
import type { RecordPart } from '../../registry/records/framing.ts'
import type { Partitioner, PlainFormat } from './format-types.ts'
import { jsonText, RecordJsonError, refuseOpaque, shown } from './json-text.ts'
import { PARTS, PLAIN_FORMATS } from './stated-formats.ts'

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
  /** That of a topic's definition, which overrules the broker's formats. */
  readonly partitioner?: Partitioner
  /**
   * The key and the value that a format may still encode. Without a format, the bytes above are written. A part that is
   * not named here is final.
   */
  readonly given?: { readonly [Part in RecordPart]?: Given | undefined } | undefined
}

/** What a record says itself of how its key or value is encoded. It overrules the format of the topic. */
export interface Encoding {
  readonly subject?: string | undefined
  /** The default is the latest version. */
  readonly version?: number | undefined
  /** The name of the Protobuf message type. The default is the first message type in the schema. */
  readonly message?: string | undefined
  /** `file` stands for the file that the formats name for the topic. */
  readonly format?: PlainFormat | 'file' | undefined
}

export type Encodings = { readonly [Part in RecordPart]?: Encoding | undefined }

/** The stored key or value from which a test has read what it writes. */
export interface Original {
  readonly topic: string
  readonly bytes: Buffer
  readonly isChanged: boolean
}

export interface Given extends Encoding {
  /** The bytes are finished JSON, the content of a string, or text that is JSON if that fits, and otherwise a string. */
  readonly form: 'json' | 'string' | 'text'
  /** Whether the subject `TOPIC-key` or `TOPIC-value` applies if the topic has no format. */
  readonly isTyped?: boolean | undefined
  readonly original?: Original | undefined
  /** The strings in the JSON that are the Base64 of bytes, as Java and Go print those. */
  readonly base64s?: ReadonlySet<unknown> | undefined
}

export const AS_TEXT: Given = { form: 'text' }
export const MAX_JSON_DEPTH = 1000

/** Whether a record asks for more than the format of its topic. */
export const namesEncoding = ({ given }: NewRecord): boolean =>
  PARTS.some((part) => {
    const { subject, version, message, format, original } = given?.[part] ?? AS_TEXT
    return (subject ?? version ?? message ?? format ?? original) !== undefined
  })

export function toRecordJson(
  topic: string,
  partition: number,
  record: DecodedRecord & { readonly encodings?: Encodings },
): RecordJson {
  const { offset, timestamp, key, value, headers, encodings } = record
  // Spreads would take ten times as long.
  const json: Record<string, unknown> = { topic, partition, offset, timestamp }
  addBytes(json, 'key', key)
  addEncoding(json, 'key', encodings?.key)
  addBytes(json, 'value', value)
  addEncoding(json, 'value', encodings?.value)
  json.headers = headers.map((header) => addBytes({ key: header.key }, 'value', header.value))
  return json as unknown as RecordJson
}

function addBytes(json: Record<string, unknown>, name: string, bytes: Buffer | null): object {
  const text = bytes?.toString() ?? null
  // Only a text with the replacement character can stem from bytes that are not UTF-8.
  const isText = text === null || !text.includes('\ufffd') || isUtf8(bytes!)
  json[name] = isText ? text : bytes!.toString('base64')
  if (!isText) json[`${name}Encoding`] = 'base64'
  return json
}

function addEncoding(json: Record<string, unknown>, part: RecordPart, given: Encoding | undefined): void {
  if (given === undefined) return
  json[`${part}Subject`] = given.subject
  json[`${part}Version`] = given.version
  json[`${part}Message`] = given.message
  json[`${part}Format`] = given.format
}

export const bytesJson = <Name extends string>(name: Name, bytes: Buffer | null) =>
  addBytes({}, name, bytes) as Record<Name, string | null>

type Fields = Readonly<Record<string, unknown>>

const RECORD_FIELDS = [
  ...['key', 'value', 'headers', 'partition', 'timestamp', 'topic', 'offset'],
  ...['Encoding', 'Subject', 'Version', 'Message', 'Format'].flatMap((name) => [`key${name}`, `value${name}`]),
]
/** The packages for tests send these, and no message proposes them. */
const PACKAGE_FIELDS = ['typed', 'partitioner', 'keyOriginal', 'valueOriginal', 'keyBase64s', 'valueBase64s']
const HEADER_FIELDS = ['key', 'value', 'valueEncoding']
const MAX_INT32 = 2 ** 31 - 1
const ISO_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(?:Z|([+-]\d\d):?(\d\d))$/

/**
 * Converts parsed JSON into a record. The JSON may be the output of `toRecordJson`, or a shorter hand-written form in
 * which only `value` is required. A key or value that is not a string is stored as its JSON text. `headers` may be an
 * object, `timestamp` may be an ISO 8601 time, and `offset` marks an export. If a field is invalid, throws a RecordJsonError
 * that names the field but does not identify the record.
 */
export function fromRecordJson(json: unknown): NewRecord {
  if (!isObject(json)) throw new RecordJsonError('a record is an object such as {"key":"a","value":"b"}')
  if (isPlainDocument(json))
    throw new RecordJsonError('this is not a record; put the document under "value", as in {"value":{"id":1}}')
  checkFields(json, RECORD_FIELDS, '', PACKAGE_FIELDS)
  if (json.value === undefined) throw new RecordJsonError('"value" is missing; write "value":null for a tombstone')
  const { topic = null, partition = null } = json
  if (topic !== null && typeof topic !== 'string') throw new RecordJsonError('"topic" must be a string')
  if (partition !== null && !isWhole(partition, 0, MAX_INT32))
    throw new RecordJsonError(`"partition" must be a whole number from 0, got ${shown(partition)}`)
  const key = partOf(json, 'key')
  const value = partOf(json, 'value')
  const record: { -readonly [Name in keyof NewRecord]: NewRecord[Name] } = {
    topic: topic ?? undefined,
    partition: partition ?? undefined,
    timestamp: timestampOf(json.timestamp ?? undefined),
    key: key.bytes,
    value: value.bytes,
    headers: headersOf(json.headers ?? []),
  }
  if (json.partitioner !== undefined) record.partitioner = partitionerOf(json.partitioner)
  if (key.given || value.given) record.given = { key: key.given, value: value.given }
  return record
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

/** Returns the bytes of a key or value that no format encodes, and how a format must take them. */
function partOf(json: Fields, part: RecordPart): { bytes: Buffer | null; given: Given | undefined } {
  const data = (part === 'key' ? json.key : json.value) ?? null
  const mark = (part === 'key' ? json.keyEncoding : json.valueEncoding) ?? undefined
  refuseOpaque(data, part)
  const encoding = encodingOf(json, part)
  const original = originalOf(part === 'key' ? json.keyOriginal : json.valueOriginal, part)
  const isTyped = json.typed === true
  if (mark !== 'json' && mark !== undefined) {
    const name = Object.keys(encoding ?? {})[0]?.replace(/^./, (first) => first.toUpperCase())
    if (name) throw new RecordJsonError(`"${part}${name}" encodes JSON, but "${part}" has bytes`)
    return { bytes: bytesOf(data, mark, part), given: undefined }
  }
  if (data === null) return { bytes: null, given: undefined }
  if (mark === 'json' && typeof data !== 'string')
    throw new RecordJsonError(`"${part}" must be a string with JSON, as "${part}Encoding" says`)
  const { bytes, form } = textAndForm(mark === 'json' ? new JsonText(data as string) : data, part, isTyped)
  const base64s = base64sOf(json, part)
  if (encoding || original || isTyped || base64s)
    return { bytes, given: { form, ...encoding, isTyped, original, ...(base64s && { base64s }) } }
  // An export has the stored bytes, which are text if they happen to be UTF-8.
  if (form === 'text') return { bytes, given: json.offset === undefined ? AS_TEXT : undefined }
  return { bytes, given: { form } }
}

function base64sOf(json: Fields, part: RecordPart): ReadonlySet<unknown> | undefined {
  const listed = part === 'key' ? json.keyBase64s : json.valueBase64s
  return Array.isArray(listed) && listed.length > 0 ? new Set(listed) : undefined
}

/** A string that is no finished JSON stays text as a key, and is quoted as a value. */
function textAndForm(data: unknown, part: RecordPart, isTyped: boolean): Pick<Given, 'form'> & { bytes: Buffer } {
  const as = (form: Given['form'], text: string) => ({ form, bytes: Buffer.from(unicode(text, part)) })
  if (typeof data === 'string') {
    if (!isTyped) return as('text', data)
    return part === 'key' ? as('string', data) : as('json', JSON.stringify(data))
  }
  if (!(data instanceof JsonText)) return as('json', jsonText(data, part))
  if (part === 'value' || !data.text.startsWith('"')) return as('json', data.text)
  const fail = (problem: string) => new RecordJsonError(`"key" ${problem}`)
  return as('string', parseExactJson(data.text, { maxDepth: 0, fail }) as string)
}

/** Whether a record's JSON says how a part is encoded. The names are spelled out, since each record is asked. */
export const hasEncodingField = (json: Fields, part: RecordPart): boolean =>
  ((part === 'key'
    ? (json.keySubject ?? json.keyVersion ?? json.keyMessage ?? json.keyFormat)
    : (json.valueSubject ?? json.valueVersion ?? json.valueMessage ?? json.valueFormat)) ?? undefined) !== undefined

function encodingOf(json: Fields, part: RecordPart): Encoding | undefined {
  if (!hasEncodingField(json, part)) return undefined
  const [subject, message, format] = ['Subject', 'Message', 'Format'].map((name) => {
    const text = json[part + name] ?? undefined
    if (text !== undefined && typeof text !== 'string') throw new RecordJsonError(`"${part}${name}" must be a string`)
    return text
  })
  const version = json[`${part}Version`] ?? undefined
  if (version !== undefined && !isWhole(version, 1, MAX_INT32))
    throw new RecordJsonError(`"${part}Version" must be a whole number from 1, got ${shown(version)}`)
  if (format !== undefined && ![...PLAIN_FORMATS, 'file'].includes(format))
    throw new RecordJsonError(`"${part}Format" must be one of ${PLAIN_FORMATS.join(', ')}, got ${shown(format)}`)
  if (format !== undefined && subject !== undefined)
    throw new RecordJsonError(`give either "${part}Format" or "${part}Subject"`)
  return Object.fromEntries(
    Object.entries({ subject, version, message, format }).filter(([, one]) => one !== undefined),
  )
}

function partitionerOf(json: unknown): Partitioner {
  if (typeof json === 'string' && Object.hasOwn(PARTITIONERS, json)) return json as Partitioner
  throw new RecordJsonError(`"partitioner" must be one of ${Object.keys(PARTITIONERS).join(', ')}, got ${shown(json)}`)
}

function originalOf(json: unknown, part: RecordPart): Original | undefined {
  if (json === undefined || json === null) return undefined
  const { topic, base64, isChanged } = json as Fields
  const bytes = fromBase64(base64)
  if (typeof topic === 'string' && bytes && typeof isChanged === 'boolean') return { topic, bytes, isChanged }
  throw new RecordJsonError(`"${part}Original" must have topic, base64 and isChanged`)
}

const isWhole = (json: unknown, least: number, most: number): json is number =>
  typeof json === 'number' && Number.isInteger(json) && json >= least && json <= most

/** Refuses unknown fields. If they were ignored, a misspelt `key` would give a record without a key. */
function checkFields(json: Fields, known: readonly string[], prefix: string, hidden: readonly string[] = []): void {
  const unknown = Object.keys(json).find((name) => !known.includes(name) && !hidden.includes(name))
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

function bytesOf(json: unknown, encoding: unknown, field: string): Buffer | null {
  if (encoding !== undefined && encoding !== null && encoding !== 'base64')
    throw new RecordJsonError(`"${field}Encoding" must be "base64" or left out, got ${shown(encoding)}`)
  if (json === undefined || json === null) return null
  if (typeof json === 'string' && !encoding) return Buffer.from(unicode(json, field))
  if (!encoding) return Buffer.from(json instanceof JsonText ? json.text : jsonText(json, field))
  const bytes = fromBase64(json)
  if (bytes !== undefined) return bytes
  throw new RecordJsonError(`"${field}" is not base64, as "${field}Encoding" says`)
}

/** Returns undefined for anything but a string with Base64. */
export function fromBase64(json: unknown): Buffer | undefined {
  if (typeof json !== 'string') return undefined
  // Buffer.from silently skips invalid characters, so the result is encoded again and compared with the input.
  const bytes = Buffer.from(json, 'base64')
  const unpadded = (text: string) => text.replace(/={1,2}$/, '')
  return unpadded(bytes.toString('base64')) === unpadded(json) ? bytes : undefined
}

function unicode(text: string, field: string): string {
  if (text.isWellFormed()) return text
  const hint = /[\udc80-\udcff]/u.test(text) ? '; if it is binary data that was read as text, give its bytes' : ''
  throw new RecordJsonError(`"${field}" has half of a surrogate pair, which UTF-8 cannot hold${hint}`)
}

function headersOf(json: unknown): RecordHeader[] {
  if (isObject(json))
    return Object.entries(json).flatMap(([key, values]) =>
      [values].flat().map((value) => ({ key: unicode(key, 'headers'), value: bytesOf(value, null, `headers.${key}`) })),
    )
  if (!Array.isArray(json)) throw new RecordJsonError('"headers" must be {"a":"b"} or [{"key":"a","value":"b"}]')
  return json.map((header: unknown, index) => {
    const field = `headers[${index}]`
    if (!isObject(header) || typeof header.key !== 'string')
      throw new RecordJsonError(`"${field}" must be an object such as {"key":"a","value":"b"}`)
    checkFields(header, HEADER_FIELDS, `${field}.`)
    return {
      key: unicode(header.key, `${field}.key`),
      value: bytesOf(header.value, header.valueEncoding, `${field}.value`),
    }
  })
}
