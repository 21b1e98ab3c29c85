// Writes and reads records as a definition says. That happens in the test's process, since the broker need not know the
// definition. Only what needs the broker's registry or formats is left to it.

import { warnOnce } from '../../base/system/warn-once.ts'
import type { RecordPart } from '../../registry/records/framing.ts'
import { loadSerdes } from '../local-cluster/cluster-records.ts'
import { beforeConversion, originOf } from '../records/copies.ts'
import { asRangeError, partOf, storedNull, type TypedDecoding } from '../records/decode-parts.ts'
import type { Format, SubjectFormat } from '../records/format-types.ts'
import { recordsToWrite } from '../records/given-records.ts'
import type { DecodedMessage } from '../records/message-types.ts'
import { convertedMessage, decodedMessage, placeOf, withPart } from '../records/messages.ts'
import { dataOf } from '../records/read-parts.ts'
import type { Serdes } from '../records/serdes.ts'
import { PARTS, type StatedTopic } from '../records/stated-formats.ts'
import type { StoredMessage } from './controls.ts'
import { isCodec, isStandardSchema } from './define-topic.ts'
import type { Codec, TopicDefinition } from './topic-definition.ts'
import type { StandardSchema } from './topic-types.ts'
import { fitted, recordsWithValues } from './typed-records.ts'

type Fields = Record<string, unknown>

const isFormat = (part: unknown): part is Format => part !== undefined && !isCodec(part) && !isStandardSchema(part)
const isSubject = (part: unknown): part is SubjectFormat =>
  isFormat(part) && typeof part === 'object' && 'subject' in part

const known = new WeakMap<TopicDefinition, Promise<DefinedRecords>>()

/** @throws ConfigError for a wrong format */
export function definedRecords(definition: TopicDefinition): Promise<DefinedRecords> {
  const create = async () => new DefinedRecords(definition, await serdesOf(definition))
  if (!known.has(definition)) known.set(definition, create())
  return known.get(definition)!
}

/** A definition with only codecs and Standard Schemas loads no code for formats. */
async function serdesOf({ name, key, value, partitioner }: TopicDefinition): Promise<Serdes | undefined> {
  const formats = { ...(isFormat(key) && { key }), ...(isFormat(value) && { value }), partitioner }
  if ((formats.key ?? formats.value ?? partitioner) === undefined) return undefined
  const { loadFormats } = await import('../initial-data/load-formats.ts')
  const stated = loadFormats({ [name]: formats }, 'defineTopic', (message) => warnOnce(message, message))
  return loadSerdes(stated, undefined)
}

class DefinedRecords {
  /** Tells the broker which parts it must decode. */
  readonly decoding: TypedDecoding
  readonly #definition: TopicDefinition
  readonly #serdes: Serdes | undefined
  /** The parts with a plain format or a file. */
  readonly #formatted: readonly RecordPart[]

  constructor(definition: TopicDefinition, serdes: Serdes | undefined) {
    this.#definition = definition
    this.#serdes = serdes
    this.#formatted = PARTS.filter((part) => isFormat(definition[part]) && !isSubject(definition[part]))
    const [key, value] = PARTS.map((part) => !this.#formatted.includes(part) && !isCodec(definition[part]))
    this.decoding = key ? (value ? 'typed' : 'typed-key') : value ? 'typed-value' : 'typed-none'
  }

  /** What the definition says in the terms of the option `formats`. */
  get stated(): StatedTopic {
    return this.#serdes?.formats.get(this.#definition.name) ?? {}
  }

  /** Returns records for the broker's `produce`. @param source names the records in errors */
  async toWrite(given: unknown, source: string): Promise<Fields[]> {
    const { name, partitioner } = this.#definition
    const records: Fields[] = []
    for (const [index, one] of recordsWithValues(given, source).entries()) {
      let record: Fields = { ...one, typed: true, partitioner }
      for (const part of PARTS)
        record = await this.#withPart(record, part, `${source}, record ${index + 1} for ${name}`)
      records.push(record)
    }
    return this.#formatted.length === 0 ? records : this.#withFormats(records, source)
  }

  async #withPart(record: Fields, part: RecordPart, place: string): Promise<Fields> {
    const [how, data] = [this.#definition[part], record[part]]
    if (data === undefined || data === null) return record
    if (isCodec(how)) return { ...record, [part]: await encoded(how, data, `${place}: the codec of the ${part}`) }
    if (isStandardSchema(how)) {
      const input = beforeConversion(record, part, how)
      // An unchanged key is the text that was read, which has fitted already.
      if (input === record || part === 'value' || typeof input.key !== 'string')
        await fitted(how, input[part], `${place}: the ${part}`)
      return input
    }
    if (!isSubject(how) || ArrayBuffer.isView(data) || isCopyIn(this.#definition.name, record)) return record
    const { subject, version, message } = how
    return { [`${part}Subject`]: subject, [`${part}Version`]: version, [`${part}Message`]: message, ...record }
  }

  async #withFormats(records: readonly Fields[], source: string): Promise<Fields[]> {
    const others = PARTS.filter((part) => !this.#formatted.includes(part)).map((part) => [part, null])
    const plain = recordsToWrite(
      records.map((record) => ({ ...record, ...Object.fromEntries(others) })),
      source,
    )
    const written = await this.#serdes!.encodeRecords(plain, this.#definition.name).catch(asRangeError(''))
    return written.map(({ place, loss, headers, ...bytes }, at) => {
      if (loss !== undefined) warnOnce(loss, `${place}: ${loss}`)
      const record = { ...records[at], ...(headers.length < plain[at]!.headers.length && { headers }) }
      return this.#formatted.reduce((fields, part) => withBytes(fields, part, bytes[part]), record as Fields)
    })
  }

  /** Takes messages of which the broker has decoded what `decoding` names. */
  async read(messages: readonly StoredMessage[]): Promise<StoredMessage[]> {
    const read: StoredMessage[] = []
    for (const stored of messages) {
      if (stored.bytes.value === null && !this.#definition.tombstones)
        throw new RangeError(
          `${placeOf(stored, 'value')} is null: if the topic has tombstones, give defineTopic the option tombstones: true`,
        )
      let message = await this.#decoded(stored)
      for (const part of PARTS) if (stored.bytes[part] !== null) message = await this.#converted(message, part)
      read.push(message as StoredMessage)
    }
    return read
  }

  async #decoded(message: StoredMessage): Promise<DecodedMessage> {
    if (this.#formatted.length === 0) return message
    const parts = { ...originOf(message)!.parts }
    for (const part of this.#formatted) parts[part] = await partOf(this.#serdes!, message, part)
    return decodedMessage(message, parts)
  }

  async #converted(message: DecodedMessage, part: RecordPart): Promise<DecodedMessage> {
    const [how, place] = [this.#definition[part], placeOf(message, part)]
    const by = originOf(message)!.parts?.[part]?.by
    if (isCodec(how)) {
      const data = await decoded(how, message.bytes[part]!, place)
      if (data === null) throw storedNull(message, part)
      return withPart(message, part, data)
    }
    if (isStandardSchema(how)) {
      const data =
        by === undefined
          ? await fittedText(how, message[part] as string, place)
          : await fitted(how, message[part], place)
      return convertedMessage(message, part, data, how)
    }
    if (isSubject(how) && by !== 'schema' && by !== 'format')
      throw new RangeError(
        `${place} has no schema id of the broker's registry, although its definition names ${how.subject}`,
      )
    if (how === undefined && part === 'key' && !(typeof message.key === 'string' && message.key.isWellFormed()))
      throw new RangeError(`${place} is not text: give defineTopic the option key`)
    return message
  }
}

/** Such a copy keeps the schema version of its original, unless the record names a subject. */
function isCopyIn(topic: string, record: Fields): boolean {
  const origin = originOf(record)
  return origin?.topic === topic && origin.offset === record.offset
}

const ENCODING_FIELDS = ['Encoding', 'Subject', 'Version', 'Message', 'Format']

const withBytes = (record: Fields, part: RecordPart, bytes: Buffer | null): Fields => ({
  ...record,
  ...Object.fromEntries(ENCODING_FIELDS.map((field) => [part + field, undefined])),
  [part]: bytes,
})

/** A key that nothing has decoded is text, or else the JSON of data that is no string. */
const fittedText = (schema: StandardSchema, text: string, place: string): Promise<unknown> =>
  fitted(schema, text, place).catch((error) => {
    let data: unknown
    try {
      data = dataOf({ json: text, by: 'guess' })
    } catch {
      throw error
    }
    // A string is written without quotes, so a key with quotes is another key, and may be in another partition.
    if (typeof data === 'string') throw error
    return fitted(schema, data, place)
  })

const reasonOf = (cause: unknown): string => String((cause as Error | undefined)?.message ?? cause)

async function encoded(codec: Codec, data: unknown, place: string): Promise<Buffer> {
  let bytes: unknown
  try {
    const result = codec.encode(data)
    bytes = ArrayBuffer.isView(result) ? result : await result
  } catch (cause) {
    throw new TypeError(`${place} has failed: ${reasonOf(cause)}`, { cause })
  }
  // The copy lets an encoder use its buffer again.
  if (ArrayBuffer.isView(bytes)) return Buffer.from(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength))
  throw new TypeError(`${place} must return a Uint8Array from encode, got ${bytes?.constructor?.name ?? bytes}`)
}

async function decoded(codec: Codec, bytes: Uint8Array, place: string): Promise<unknown> {
  try {
    // A decoder may return or change a part of its input, which `message.bytes` must not share.
    return await codec.decode(Buffer.from(bytes))
  } catch (cause) {
    throw new RangeError(`${place} cannot be decoded by its codec: ${reasonOf(cause)}`, { cause })
  }
}
