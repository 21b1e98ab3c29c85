// Reads the keys, values and headers of records in the form in which the page shows them.
import { isUtf8 } from 'node:buffer'
import { headersOf, type LazyRecord } from '../../../../../protocol/records/lazy-record.ts'
import type { RecordHeader } from '../../../../../protocol/records/record.ts'
import type { Json } from '../../../../base/json/value.ts'
import type { Clock } from '../../../../base/time.ts'
import { parseJson, printBounded } from '../../../../registry/formats/json.ts'
import { ValueError } from '../../../../registry/formats/schema.ts'
import type { RecordCodec } from '../../../../registry/records/codec.ts'
import { type RecordPart, type SchemaName, unframe } from '../../../../registry/records/framing.ts'
import { hasControls, integerOf } from '../../binary.ts'
import { isPlainInteger, MAX_DECODED_BYTES, MAX_HEADERS, TOO_LARGE } from '../kept.ts'

/**
 * A search request ends after it has decoded for this many milliseconds. With a costly schema, even a few bytes can take
 * a tenth of a second to decode.
 */
const MAX_DECODING_MS = 10_000
/** One record counts for at most this long. The rest was a wait for the processor, a broker or the registry. */
const MAX_RECORD_MS = 200
/**
 * A search request ends when it has loaded this many schemas, and looks up no more after this many failed lookups. Any
 * binary data that begins with a zero byte looks as if it had a schema id, so without a limit such data could cause a
 * registry lookup for every record.
 */
const MAX_SCHEMAS = 200
const SCHEMA_HEADER_END = Buffer.from('_schema_id')
const NO_HEADERS: readonly RecordHeader[] = []

/**
 * A computation written as a generator, so that it can be interrupted. Whenever the generator yields a promise, the
 * caller must await that promise. The caller may also pause at any yield.
 */
export type Steps<T> = Generator<Promise<unknown> | undefined, T, void>

/** A key, a value, or the value of a header. */
export interface Content {
  readonly bytes: Buffer | null
  /** The decoded value. It is set if the bytes carry a schema id and were decoded with that schema. */
  readonly decoded?: Json
  /** The reason why the bytes could not be decoded, although they carry a schema id. */
  readonly problem?: string
}

type Decoder = (payload: Buffer) => Json

const invalid = (problem: string) => new ValueError(`it ${problem}`)

export const isBinary = (bytes: Buffer): boolean => !isUtf8(bytes) || hasControls(bytes.toString('latin1'))

/**
 * Returns the integer that the web console displays for binary data of 4 or 8 bytes. Returns undefined for any other
 * data.
 */
export const shownInteger = (bytes: Buffer): bigint | undefined =>
  (bytes.length === 4 || bytes.length === 8) && isBinary(bytes) ? integerOf(bytes) : undefined

/**
 * Returns a key, value or header as searchable text. Decoded data and binary integers are formatted as the page shows
 * them. Any other bytes are read as UTF-8.
 */
export function textOf({ bytes, decoded }: Content): string {
  if (decoded !== undefined) return printBounded(decoded, invalid)
  return bytes === null ? 'null' : String(shownInteger(bytes) ?? bytes)
}

/**
 * Converts a record's key, value or header value into something that a filter can compare. Data with a schema is
 * already decoded. For other data, the result depends on the filter:
 * - A filter on a field (`hasFields`) gets the data parsed as JSON.
 * - Other filters get a string, or an integer for 4 or 8 bytes of binary data.
 * @throws ValueError if the data is too large, or if decoding or parsing fails
 */
export function jsonOf({ bytes, decoded, problem }: Content, hasFields: boolean): Json {
  if (problem !== undefined) throw new ValueError(problem)
  if (decoded !== undefined || bytes === null) return decoded ?? null
  if (bytes.length > MAX_DECODED_BYTES) throw new ValueError(TOO_LARGE)
  if (!hasFields) return shownInteger(bytes) ?? bytes.toString()
  if (!isUtf8(bytes) || bytes[0] === 0) throw invalid('is binary data without a known schema')
  return parseJson(bytes.toString().replace(/^\ufeff/, ''), invalid)
}

/**
 * Decodes keys and values for one search request. Each schema is fetched from the registry only once, and later records
 * with that schema are decoded synchronously.
 */
export class Contents {
  readonly #codec: RecordCodec | undefined
  readonly #clock: Clock
  #checkedMs: number
  #spentMs = 0
  #loadedSchemas = 0
  /** Maps each schema id or GUID to its decoder, or to the reason why the schema cannot be used. */
  readonly #decoders = new Map<number | string, Decoder | string>()
  readonly #lookups = new Map<number | string, Promise<unknown>>()

  constructor(codec: RecordCodec | undefined, clock: Clock) {
    this.#codec = codec
    this.#clock = clock
    this.#checkedMs = clock.monotonicMs()
  }

  get hasSchemas(): boolean {
    return this.#codec !== undefined
  }

  get isSpent(): boolean {
    return this.#spentMs > MAX_DECODING_MS || this.#loadedSchemas >= MAX_SCHEMAS
  }

  /** Counts the time since the last call as time spent on decoding. */
  countTime(): void {
    const nowMs = this.#clock.monotonicMs()
    this.#spentMs += Math.min(nowMs - this.#checkedMs, MAX_RECORD_MS)
    this.#checkedMs = nowMs
  }

  *read(record: LazyRecord, part: RecordPart): Steps<Content> {
    const bytes = record[part]
    if (bytes === null || this.#codec === undefined) return { bytes }
    try {
      const framed = unframe(bytes, schemaHeadersOf(record), part)
      if (framed === undefined) return { bytes }
      if (bytes.length > MAX_DECODED_BYTES) return { bytes, problem: TOO_LARGE }
      this.countTime()
      const { name, payload } = framed
      const id = 'id' in name ? name.id : name.guid
      if (!this.#decoders.has(id)) yield this.#lookUp(this.#codec, id, name)
      const decoder = this.#decoders.get(id)!
      return typeof decoder === 'string' ? failed(bytes, part, decoder) : { bytes, decoded: decoder(payload) }
    } catch (error) {
      if (error instanceof ValueError) return failed(bytes, part, error.message)
      throw error
    }
  }

  #lookUp(codec: RecordCodec, id: number | string, name: SchemaName): Promise<unknown> {
    if (!this.#lookups.has(id)) {
      if (this.#lookups.size - this.#loadedSchemas === MAX_SCHEMAS)
        throw new ValueError(`the records around it name more than ${MAX_SCHEMAS} unknown schemas`)
      const found = codec.decoderOf(name).catch((error: Error) => error.message)
      this.#lookups.set(
        id,
        found.then((decoder) => {
          this.#decoders.set(id, decoder)
          if (typeof decoder !== 'string') this.#loadedSchemas++
        }),
      )
    }
    return this.#lookups.get(id)!
  }
}

const failed = (bytes: Buffer, part: RecordPart, problem: string): Content =>
  isPlainInteger(bytes, part) ? { bytes } : { bytes, problem }

/**
 * Decodes up to MAX_HEADERS of a record's headers, so that the caller can look for a header that carries a schema id.
 * If a quick scan of the raw bytes finds no such header, returns an empty list without decoding anything.
 */
function schemaHeadersOf(record: LazyRecord): readonly RecordHeader[] {
  if (record.headerCount === 0 || !record.headerBytes.includes(SCHEMA_HEADER_END)) return NO_HEADERS
  const headers: RecordHeader[] = []
  for (const { key, value } of headersOf(record))
    if (headers.push({ key: key.toString('latin1', 0, 100), value }) === MAX_HEADERS) break
  return headers
}
