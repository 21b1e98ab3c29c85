// Decodes the keys and values of a search, within the budget of one request.
import { headersOf, type LazyRecord } from '../../../../../protocol/records/lazy-record.ts'
import type { RecordHeader } from '../../../../../protocol/records/record.ts'
import type { Clock } from '../../../../base/time.ts'
import { ValueError } from '../../../../registry/formats/schema.ts'
import { hasSchemaId } from '../../../../registry/records/batch-ids.ts'
import { type RecordPart, type SchemaName, unframe } from '../../../../registry/records/framing.ts'
import { doubtOf, isPlainInteger, mayFitByChance } from '../../../records/guesses.ts'
import type { Serdes } from '../../../records/serdes.ts'
import { isSubject, type StatedFormat } from '../../../records/stated-formats.ts'
import { type Content, contentsBy, contentsBySchema, isAsStored, MAX_DECODED_BYTES, TOO_LARGE } from '../content.ts'
import { MAX_HEADERS } from '../kept.ts'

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

type Decoder = (bytes: Buffer, payload: Buffer) => Content

/** Reads the keys, or the values, of the records in one batch. */
export interface PartReader {
  /** False if all of them are searched as they are stored. */
  readonly mayDecode: boolean
  read(record: LazyRecord): Steps<Content> | Content
}

/**
 * Decodes keys and values for one search request. Each schema is fetched from the registry only once, and later records
 * with that schema are decoded synchronously.
 */
export class Contents {
  readonly #serdes: Serdes
  readonly #clock: Clock
  #checkedMs: number
  #spentMs = 0
  #loadedSchemas = 0
  /** Maps each schema id or GUID to its decoder, or to the reason why the schema cannot be used. */
  readonly #decoders = new Map<number | string, Decoder | string>()
  readonly #subjects = new Map<number | string, readonly string[]>()
  readonly #lookups = new Map<number | string, Promise<unknown>>()

  readonly #onSchemaId: ((topic: string) => void) | undefined

  /** @param onSchemaId gets the topic of each batch that was searched as bytes, although it has schema ids */
  constructor(serdes: Serdes, clock: Clock, onSchemaId?: (topic: string) => void) {
    this.#onSchemaId = onSchemaId
    this.#serdes = serdes
    this.#clock = clock
    this.#checkedMs = clock.monotonicMs()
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

  /** @param records the decompressed records of the batch */
  readerOf(topic: string, records: Buffer, part: RecordPart): PartReader {
    const format = this.#serdes.formatOf(topic, part)
    const asStored = { mayDecode: false, read: (record: LazyRecord) => ({ bytes: record[part], format }) }
    if (isAsStored(format)) return asStored
    if (format !== undefined && !isSubject(format)) {
      const [decode, contentOf] = [this.#serdes.decoderOf(format), contentsBy(format)]
      const decoder = (bytes: Buffer) => contentOf(bytes, decode(bytes))
      return { mayDecode: true, read: (record) => this.#byFormat(record[part], format, decoder) }
    }
    if (format !== undefined || (this.#serdes.lookup && hasSchemaId(records, part, false)))
      return { mayDecode: true, read: (record) => this.#bySchemaId(record, topic, part, format) }
    if (!this.#serdes.lookup && this.#onSchemaId && hasSchemaId(records, part, true)) this.#onSchemaId(topic)
    return asStored
  }

  #byFormat(bytes: Buffer | null, format: StatedFormat, decoder: (bytes: Buffer) => Content): Content {
    if (bytes === null) return { bytes }
    if (bytes.length > MAX_DECODED_BYTES) return { bytes, format, problem: TOO_LARGE }
    this.countTime()
    try {
      return decoder(bytes)
    } catch (error) {
      if (error instanceof ValueError) return { bytes, format, problem: error.message }
      throw error
    }
  }

  *#bySchemaId(record: LazyRecord, topic: string, part: RecordPart, format: StatedFormat | undefined): Steps<Content> {
    const bytes = record[part]
    if (bytes === null) return { bytes }
    try {
      const framed = unframe(bytes, schemaHeadersOf(record), part)
      if (framed === undefined) return format ? { bytes, format, problem: 'it has no schema id' } : { bytes }
      if (bytes.length > MAX_DECODED_BYTES) return { bytes, problem: TOO_LARGE }
      this.countTime()
      const { name, payload } = framed
      const id = 'id' in name ? name.id : name.guid
      if (!this.#decoders.has(id)) yield this.#lookUp(id, name)
      const decoder = this.#decoders.get(id)!
      if (typeof decoder === 'string') return failed(bytes, part, format, decoder)
      const content = decoder(bytes, payload)
      if (format !== undefined || !mayFitByChance(bytes, payload, part)) return content
      if (!this.#subjects.has(id)) yield this.#serdes.subjectsOf(name).then((all) => this.#subjects.set(id, all))
      const doubt = doubtOf(this.#subjects.get(id)!, topic, part, bytes)
      return doubt === undefined ? content : failed(bytes, part, format, doubt)
    } catch (error) {
      if (error instanceof ValueError) return failed(bytes, part, format, error.message)
      throw error
    }
  }

  #lookUp(id: number | string, name: SchemaName): Promise<unknown> {
    if (!this.#lookups.has(id)) {
      if (this.#lookups.size - this.#loadedSchemas === MAX_SCHEMAS)
        throw new ValueError(`the records around it name more than ${MAX_SCHEMAS} unknown schemas`)
      const found = decoderOf(this.#serdes, name).catch((error: Error) => error.message)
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

async function decoderOf(serdes: Serdes, name: SchemaName): Promise<Decoder> {
  const decode = await serdes.codec.decoderOf(name)
  const contentOf = await contentsBySchema(serdes, name)
  return (bytes, payload) => contentOf(bytes, decode(payload))
}

const failed = (bytes: Buffer, part: RecordPart, format: StatedFormat | undefined, problem: string): Content =>
  format === undefined && isPlainInteger(bytes, part) ? { bytes } : { bytes, format, problem }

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
