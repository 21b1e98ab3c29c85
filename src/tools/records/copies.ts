// Finds out what a test has changed in a message that it writes again, so that the rest keeps its bytes.
import { isUtf8 } from 'node:buffer'
import { isObject, JsonText } from '../../base/json/value.ts'
import { jsonText, refuseOpaque, type Warn } from './json-text.ts'
import type { Message, StoredMessage } from './message-types.ts'
import { dataOf, exactJsonOf, type ReadParts } from './read-parts.ts'
import { PARTS } from './stated-formats.ts'

type Fields = Record<string, unknown>
type Part = (typeof PARTS)[number]

interface Origin extends Pick<StoredMessage, 'topic' | 'offset' | 'bytes'> {
  parts?: ReadParts
  /** Tells what a Standard Schema has made of the value. */
  converted?: { readonly print: string | undefined }
}

/** `{ ...message }` loses the bytes, but has the same objects for the headers and the timestamp. */
const origins = new WeakMap<object, Origin>()

export function keepOrigin({ topic, offset, bytes, headers, timestamp }: StoredMessage): void {
  const origin = { topic, offset, bytes }
  origins.set(headers, origin).set(timestamp, origin)
}

export const originOf = ({ headers, timestamp }: Partial<Pick<Message, 'headers' | 'timestamp'>>): Origin | undefined =>
  origins.get(headers!) ?? origins.get(timestamp!)

/** Returns text by which a change of the data can be noticed, or undefined if there is none. */
export function printOf(data: unknown): string | undefined {
  try {
    return JSON.stringify(data, (_, one) =>
      typeof one === 'bigint' ? `${one}n` : one instanceof Map || one instanceof Set ? [...one] : one,
    )
  } catch {
    return undefined
  }
}

const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString()

function isUnchanged({ bytes, parts, converted }: Origin, part: Part, data: unknown): boolean {
  const read = parts?.[part]
  if (read === undefined) return data === textOf(bytes[part])
  const print = printOf(data)
  return print !== undefined && print === (part === 'value' && converted ? converted.print : printOf(dataOf(read)))
}

/** Returns the value that a Standard Schema must accept: for an unchanged copy, what it had before the conversion. */
export function valueToValidate(record: Fields): unknown {
  const origin = originOf(record)
  const read = origin?.converted && origin.parts?.value
  return read && isUnchanged(origin!, 'value', record.value) ? dataOf(read) : record.value
}

/** Returns the fields of a record. If it is a message or a copy of one, they have the bytes of what is unchanged. */
export function withOriginals(record: Fields, warn: Warn): Fields {
  const origin = originOf(record)
  if (origin === undefined) return { ...record, ...(record.bytes as object) }
  const { offset, ...fields } = record
  // A new record may have taken no more than the time or the headers of a message.
  const isCopy = offset === origin.offset
  return {
    ...fields,
    ...Object.assign({}, ...PARTS.map((part) => partOf(origin, part, record, isCopy, warn))),
    headers: headersOf(origin, record.headers),
  }
}

function partOf(origin: Origin, part: Part, record: Fields, isCopy: boolean, warn: Warn): Fields {
  const [data, bytes, read] = [record[part], origin.bytes[part], origin.parts?.[part]]
  const namesSchema = ['Subject', 'Version', 'Message', 'Format'].some((name) => record[part + name] !== undefined)
  if (bytes === null || data === undefined || data === null) return {}
  const isChanged = !isUnchanged(origin, part, data)
  const isTyped = record.typed === true
  if (!isChanged && !namesSchema && (!isTyped || read?.by === 'bytes'))
    return isCopy || read === undefined ? { [part]: bytes } : {}
  // Text may be meant for the format of the topic, but binary data has been garbled by reading it as text.
  if (read === undefined) return !isChanged && !namesSchema && isBinary(bytes) ? { [part]: bytes } : {}
  if (ArrayBuffer.isView(data) || (typeof data === 'string' && !isTyped && isChanged)) return {}
  refuseOpaque(data, part)
  const json = new JsonText(isChanged ? jsonText(data, part, warn, exactJsonOf(read)) : read.json)
  const original = { topic: origin.topic, base64: Buffer.from(bytes).toString('base64'), isChanged }
  return { [part]: json, ...(isCopy && { [`${part}Original`]: original }) }
}

const isBinary = (bytes: Uint8Array): boolean => !isUtf8(bytes) || bytes.some((byte) => byte < 9)

/** Keeps the order and the repetitions of the original. A header that has changed takes the place of its last value. */
function headersOf({ bytes: { headers: stored } }: Origin, given: unknown): unknown {
  if (!isObject(given) || Symbol.iterator in given) return given
  const last = new Map(stored.map((header) => [header.key, header]))
  const entries = (key: string) => [given[key]].flat().map((value) => ({ key, value }))
  const kept = stored.flatMap((header): object[] => {
    const { key } = header
    if (!Object.hasOwn(given, key)) return []
    if (given[key] === textOf(last.get(key)!.value)) return [header]
    return header === last.get(key) ? entries(key) : []
  })
  return [...kept, ...Object.keys(given).flatMap((key) => (last.has(key) ? [] : entries(key)))]
}
