// Finds out what a test has changed in a message that it writes again, so that the rest keeps its bytes.
import { isUtf8 } from 'node:buffer'
import { isObject, JsonText } from '../../base/json/value.ts'
import { inputOfEdit, printOf } from './converted-edit.ts'
import { exactText } from './exact-text.ts'
import { jsonText, refuseOpaque } from './json-text.ts'
import type { Message, StoredMessage } from './message-types.ts'
import { dataOf, exactJsonOf, type ReadPart, type ReadParts } from './read-parts.ts'
import { hasEncodingField } from './record-json.ts'
import { PARTS } from './stated-formats.ts'

type Fields = Record<string, unknown>
type Part = (typeof PARTS)[number]

interface Origin extends Pick<StoredMessage, 'topic' | 'offset' | 'bytes' | 'key' | 'value'> {
  parts?: ReadParts
  /** Tells what a Standard Schema has made of the key or the value. */
  converted?: { readonly [One in Part]?: { readonly schema: object; readonly print: string | undefined } }
}

class Existing {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: a subclass adds its private field to this object
    return object
  }
}

/** Hides an origin in an existing object. A WeakMap would cost more than all the rest of reading a record. */
class WithOrigin extends Existing {
  readonly #origin: Origin

  constructor(object: object, origin: Origin) {
    super(object)
    this.#origin = origin
  }

  static of(object: unknown): Origin | undefined {
    return typeof object === 'object' && object !== null && #origin in object ? object.#origin : undefined
  }
}

/** `{ ...message }` loses the bytes, but has the same objects for the headers and the timestamp. */
export function keepOrigin({ topic, offset, bytes, key, value, headers, timestamp }: StoredMessage): void {
  const origin = { topic, offset, bytes, key, value }
  new WithOrigin(headers, origin)
  new WithOrigin(timestamp, origin)
}

export const originOf = ({ headers, timestamp }: Partial<Pick<Message, 'headers' | 'timestamp'>>): Origin | undefined =>
  WithOrigin.of(headers) ?? WithOrigin.of(timestamp)

function isUnchanged(origin: Origin, part: Part, data: unknown): boolean {
  const read = origin.parts?.[part]
  if (read === undefined) return data === origin[part]
  // Most values are printed as they were read, which spares a second parse.
  const print = printOf(data)
  return print === read.json || print === printOf(dataOf(read))
}

/**
 * Undoes the conversion by a Standard Schema, whose output need not be valid input, in what has not been changed since.
 * @param schema undoes only a conversion by this schema
 */
export function beforeConversion(record: Fields, part: Part, schema?: object): Fields {
  const origin = originOf(record)
  const converted = origin?.converted?.[part]
  if (!converted || record.offset !== origin.offset || (schema ?? converted.schema) !== converted.schema) return record
  const [print, read] = [printOf(record[part]), origin.parts?.[part]]
  if (print === undefined || converted.print === undefined) return record
  if (print === converted.print) return { ...record, [part]: read ? dataOf(read) : origin[part] }
  // A key may be JSON that nothing but its schema has parsed.
  const source = read ?? ({ json: origin[part]!, by: 'guess' } as const)
  if (read === undefined && exactJsonOf(source) === undefined) return record
  return { ...record, [part]: inputOfEdit(record[part], JSON.parse(converted.print), dataOf(source), part) }
}

/** Returns the fields of a record. If it is a message or a copy of one, they have the bytes of what is unchanged. */
export function withOriginals(given: Fields): Fields {
  const origin = originOf(given)
  if (origin === undefined || (given.bytes ?? origin.bytes) !== origin.bytes)
    return given.bytes === undefined ? given : { ...given, ...(given.bytes as object) }
  const record = given.bytes === undefined ? given : beforeConversion(beforeConversion(given, 'key'), 'value')
  const { offset: _, ...fields } = record
  const [key, value] = PARTS.map((part) => partOf(origin, part, record))
  const hasItsHeaders = record.offset === origin.offset || WithOrigin.of(record.headers as object)
  return { ...fields, ...key, ...value, headers: hasItsHeaders ? headersOf(origin, record.headers) : record.headers }
}

function partOf(origin: Origin, part: Part, record: Fields): Fields {
  const [data, bytes, read] = [record[part], origin.bytes[part], origin.parts?.[part]]
  if (bytes === null || data === undefined || data === null) return {}
  // A new record may have taken no more than the time or the headers of a message.
  const isCopy = record.offset === origin.offset
  const isChanged = !isUnchanged(origin, part, data)
  const isTyped = record.typed === true
  const isKept = !isChanged && !hasEncodingField(record, part)
  if (isKept && isFinal(bytes, read, part, isCopy, isTyped)) return { [part]: bytes }
  const original = () => ({
    [`${part}Original`]: { topic: origin.topic, base64: Buffer.from(bytes).toString('base64'), isChanged },
  })
  if (read === undefined) return isKept && isCopy ? original() : {}
  if (ArrayBuffer.isView(data) || (typeof data === 'string' && !isTyped && (isChanged || !isCopy))) return {}
  refuseOpaque(data, part)
  const json = new JsonText(isCopy && !isChanged ? read.json : jsonText(data, part, exactJsonOf(read)))
  // Plain JSON is its own original.
  return { [part]: json, ...(isCopy && read.by !== 'guess' && original()) }
}

/** Whether an unchanged part is written as its bytes, whatever the topic holds. Only `topic()` converts between formats. */
function isFinal(
  bytes: Uint8Array,
  read: ReadPart | undefined,
  part: Part,
  isCopy: boolean,
  isTyped: boolean,
): boolean {
  // Reading binary data as text has garbled it.
  if (read === undefined) return isGarbledAsText(bytes) || (isCopy && !(isTyped && part === 'key'))
  return isCopy && (!isTyped || read.by === 'bytes' || (read.by === 'guess' && !isUtf8(bytes)))
}

/** This decides which bytes are written, so it does not follow the rule for display. */
const isGarbledAsText = (bytes: Uint8Array): boolean => !isUtf8(bytes) || bytes.some((byte) => byte < 9)

/** Keeps the order and the repetitions of the original. A header that has changed takes the place of its last value. */
function headersOf({ bytes: { headers: stored } }: Origin, given: unknown): unknown {
  if (!isObject(given) || Symbol.iterator in given) return given
  const last = new Map(stored.map((header) => [header.key, header]))
  const entries = (key: string) => [given[key]].flat().map((value) => ({ key, value }))
  const kept = stored.flatMap((header): object[] => {
    const { key } = header
    if (!Object.hasOwn(given, key)) return []
    if (given[key] === exactText(last.get(key)!.value)) return [header]
    return header === last.get(key) ? entries(key) : []
  })
  return [...kept, ...Object.keys(given).flatMap((key) => (last.has(key) ? [] : entries(key)))]
}
