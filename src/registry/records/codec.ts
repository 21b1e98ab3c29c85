import { isUtf8 } from 'node:buffer'
import type { RecordHeader } from '../../../protocol/records/record.ts'
import type { PlacedRecord } from '../../base/json/record-file.ts'
import { fitCache, meteredCache } from '../../base/system/memory.ts'
import { type Json, parseJson, printBounded, withNumbers } from '../formats/json.ts'
import { MAX_REFERENCES } from '../formats/limits.ts'
import { forJavaScript } from '../formats/numbers.ts'
import { memoryWhenParsed, parseTexts, textsOf } from '../formats/parse.ts'
import { type Schema, SchemaError, type SchemaSource, type SchemaType, ValueError } from '../formats/schema.ts'
import { memoryOf } from '../memory.ts'
import { describeName, frame, type RecordPart, type SchemaName, schemaHeader, unframe } from './framing.ts'
import type { RegisteredSchema, SchemaLookup, StoredSchema } from './lookup.ts'

/** The maximum amount of memory that a codec may use to cache parsed schemas. */
const MAX_PARSED_BYTES = 16 * 1024 * 1024

export interface Decoded {
  /**
   * The decoded value as JavaScript data. A number that would lose precision as a double is given as a bigint or a
   * string.
   */
  readonly value: Json
  /** The decoded value as JSON text, in which every number keeps its exact digits. */
  readonly text: string
  readonly type: SchemaType
  readonly id?: number
  readonly guid?: string
  /**
   * For Protobuf only: the name of the value's message type. Undefined stands for the first message type in the schema.
   */
  readonly message: string | undefined
}

const invalidValue = (problem: string) => new ValueError(`the value ${problem}`)

function textOf(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw new ValueError('it is not UTF-8; save the input as UTF-8')
  return bytes.toString()
}

/**
 * Decodes and encodes record keys and values in the wire format of Confluent's serializers. On failure, the methods of
 * this class reject with a ValueError.
 */
export class RecordCodec {
  readonly #lookup: SchemaLookup
  readonly #timesAsText: boolean
  /**
   * Caches parsed schemas, keyed by the object that the schema lookup has returned. The schema id cannot be the key,
   * because ids are reused after a test resets the broker.
   */
  readonly #parsed = meteredCache<SchemaSource, Schema | SchemaError>(fitCache(MAX_PARSED_BYTES))

  /** @param options `timesAsText` decodes Avro's dates, times and timestamps to ISO 8601 text */
  constructor(lookup: SchemaLookup, { timesAsText = false } = {}) {
    this.#timesAsText = timesAsText
    this.#lookup = lookup
  }

  /** Decodes a key or value. Returns undefined if neither the bytes nor a header carry a schema id. */
  async decode(bytes: Buffer | null, headers: readonly RecordHeader[], part: RecordPart): Promise<Decoded | undefined> {
    const framed = bytes === null ? undefined : unframe(bytes, headers, part)
    if (framed === undefined) return undefined
    const { name, payload } = framed
    const source = await this.#source(name)
    const schema = await this.#parse(source)
    const options = { counting: source.messageIndexes, timesAsText: this.#timesAsText }
    const value = schema.decode(payload, options)
    return {
      ...name,
      value: withNumbers(value, forJavaScript),
      text: printBounded(value, invalidValue),
      type: schema.type,
      message: schema.messageOf?.(payload, options),
    }
  }

  /**
   * Returns a synchronous function that decodes payloads of one schema. This method is meant for callers that decode
   * many records.
   */
  async decoderOf(name: SchemaName): Promise<(payload: Buffer) => Json> {
    const source = await this.#source(name)
    const schema = await this.#parse(source)
    const options = { counting: source.messageIndexes, timesAsText: this.#timesAsText }
    return (payload) => schema.decode(payload, options)
  }

  /** Returns the JSON text of an example value for the latest version of a subject. */
  async sample(subject: string): Promise<string> {
    return printBounded((await this.#parse(await this.#latest(subject))).sample(), invalidValue)
  }

  /**
   * Decodes a key with its schema, or returns undefined if that fails. Failures are expected, because plain keys can
   * look schema-encoded. For example, a small binary integer begins with 0, which is also the magic byte.
   */
  decodeKey(bytes: Buffer | null, headers: readonly RecordHeader[]): Promise<Decoded | undefined> {
    return this.decode(bytes, headers, 'key').catch((error) =>
      error instanceof ValueError ? undefined : Promise.reject(error),
    )
  }

  /**
   * Encodes a key or value with the latest schema of a subject.
   *
   * @param text the key or value as JSON. A string may also be given without the surrounding quotes.
   */
  async encode(subject: string, text: string, message?: string): Promise<Buffer> {
    return this.#encode(await this.#latest(subject), text, message)
  }

  /**
   * Encodes keys and values with schemas from the registry. If a record names a subject for its key or value, that
   * subject's latest schema is used. Otherwise the key or value is left unchanged. If a record cannot be encoded, the
   * error message begins with the record's position in the input.
   */
  async encodeRecords(records: readonly PlacedRecord[]): Promise<PlacedRecord[]> {
    const latest = new Map<string, RegisteredSchema>()
    const encoded: PlacedRecord[] = []
    for (const { subjects, ...given } of records) {
      let record: PlacedRecord = given
      for (const part of ['key', 'value'] as const) {
        const { subject, message } = subjects?.[part] ?? {}
        if (subject === undefined || record[part] === null) continue
        try {
          if (!latest.has(subject)) latest.set(subject, await this.#latest(subject))
          const bytes = await this.#encode(latest.get(subject)!, textOf(record[part]), message)
          // The encoded bytes start with the schema id, so drop any schema id header. A consumer that saw such a header
          // would assume that the bytes contain no id, and would misread them.
          record = { ...record, [part]: bytes, headers: record.headers.filter(({ key }) => key !== schemaHeader(part)) }
        } catch (cause) {
          if (!(cause instanceof ValueError)) throw cause
          throw new ValueError(`${record.place}: the ${part} cannot be encoded by ${subject}: ${cause.message}`, {
            cause,
          })
        }
      }
      encoded.push(record)
    }
    return encoded
  }

  async schema(name: SchemaName): Promise<Schema> {
    return this.#parse(await this.#source(name))
  }

  async #source(name: SchemaName): Promise<StoredSchema> {
    const source = await ('id' in name ? this.#lookup.byId(name.id) : this.#lookup.byGuid(name.guid))
    if (source === undefined) throw new ValueError(`the schema registry has no schema with the ${describeName(name)}`)
    return source
  }

  async #latest(subject: string): Promise<RegisteredSchema> {
    const latest = await this.#lookup.byVersion(subject, 'latest')
    if (latest === undefined) throw new ValueError(`the schema registry has no subject ${subject}`)
    return latest
  }

  async #encode(source: RegisteredSchema, text: string, message: string | undefined): Promise<Buffer> {
    const schema = await this.#parse(source)
    const encode = (value: Json) => frame(source.id, schema.encode(value, { message, counting: source.messageIndexes }))
    const mayBeString = !/^\s*["[{]/.test(text)
    let json: Json | undefined
    try {
      json = parseJson(text, invalidValue)
      return encode(json)
    } catch (error) {
      if (!(error instanceof ValueError) || !mayBeString) throw error
      try {
        return encode(text)
      } catch (errorOfString) {
        // Encoding has failed twice: with the text taken as JSON, and taken as a plain string. If the text parses as
        // JSON, the user probably meant JSON, so report the first error.
        throw json === undefined ? errorOfString : error
      }
    }
  }

  async #parse(source: SchemaSource): Promise<Schema> {
    const parsed = this.#parsed.get(source) ?? (await this.#withReferences(source))
    if (parsed instanceof SchemaError) throw new ValueError(`the schema cannot be used: ${parsed.message}`)
    return parsed
  }

  async #withReferences(source: SchemaSource): Promise<Schema | SchemaError> {
    const found = new Map<string, SchemaSource | undefined>()
    const wanted = [...(source.references ?? [])]
    for (const { subject, version } of wanted) {
      if (found.has(`${version} ${subject}`) || found.size > MAX_REFERENCES) continue
      const referred = await this.#lookup.byVersion(subject, version)
      found.set(`${version} ${subject}`, referred)
      wanted.push(...(referred?.references ?? []))
    }
    let bytes = memoryOf(source)
    try {
      const texts = textsOf(source, ({ subject, version }) => found.get(`${version} ${subject}`))
      bytes += memoryWhenParsed(texts)
      return this.#parsed.set(source, parseTexts(texts), bytes)
    } catch (error) {
      if (error instanceof SchemaError) return this.#parsed.set(source, error, bytes)
      throw error
    }
  }
}
