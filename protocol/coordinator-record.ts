import { DecodeError } from './errors.ts'
import type { AnyMessage } from './schema/message.ts'
import { Reader } from './wire/reader.ts'
import { Writer } from './wire/writer.ts'

/**
 * Defines one type of record in the internal topic of a group, transaction or share coordinator. The record's key
 * begins with the record type as an int16. The record's value begins with a version as an int16. A record with a null
 * value is a tombstone.
 */

interface CoordinatorRecordType {
  /** The schema of the record's key. This schema also holds the number that identifies the record type. */
  readonly key: AnyMessage
  readonly value: AnyMessage
}

export type CoordinatorRecordTypes = { readonly [type: string]: CoordinatorRecordType }

/** A decoded record. `version` is the version of the record's value, or 0 for a tombstone. */
export type CoordinatorRecordOf<Types extends CoordinatorRecordTypes> = {
  [Type in keyof Types]: {
    readonly type: Type
    readonly key: Types[Type]['key']['T']
    readonly version: number
    readonly value: Types[Type]['value']['T'] | null
  }
}[keyof Types]

/** The TypeScript type of the records that `encode` accepts. */
export type CoordinatorRecordInputOf<Types extends CoordinatorRecordTypes> = {
  [Type in keyof Types]: {
    readonly type: Type
    readonly key: Types[Type]['key']['Input']
    readonly version: number
    readonly value: Types[Type]['value']['Input'] | null
  }
}[keyof Types]

export interface KeyAndValue {
  readonly key: Buffer
  readonly value: Buffer | null
}

/** Encodes and decodes the records of one coordinator topic, such as `__consumer_offsets`. */
export class CoordinatorRecords<Types extends CoordinatorRecordTypes> {
  readonly #types: Types
  readonly #typeByPrefix: Map<number, keyof Types & string>

  constructor(types: Types) {
    this.#types = types
    this.#typeByPrefix = new Map(Object.entries(types).map(([type, { key }]) => [key.key, type]))
  }

  encode(record: CoordinatorRecordInputOf<Types>): KeyAndValue {
    const { key, value } = this.#types[record.type]!
    return {
      key: encodePrefixed(key, key.key, 0, record.key),
      value: record.value === null ? null : encodePrefixed(value, record.version, record.version, record.value),
    }
  }

  /**
   * Decodes a record from its key and value. Returns undefined for an unknown record type, which readers skip.
   *
   * @throws DecodeError if the key or the value is malformed, or if the value's version is unknown
   */
  decode(key: Buffer, value: Buffer | null): CoordinatorRecordOf<Types> | undefined {
    const keyReader = new Reader(key)
    const type = this.#typeByPrefix.get(keyReader.int16())
    if (type === undefined) return undefined
    const messages = this.#types[type]!
    const decodedKey = decodeToEnd(messages.key, keyReader, 0)
    if (value === null) return { type, key: decodedKey, version: 0, value: null }
    const valueReader = new Reader(value)
    const version = valueReader.int16()
    return { type, key: decodedKey, version, value: decodeToEnd(messages.value, valueReader, version) }
  }
}

function encodePrefixed(message: AnyMessage, prefix: number, version: number, body: AnyMessage['Input']): Buffer {
  const writer = new Writer()
  writer.int16(prefix)
  message.encode(writer, version, body)
  return writer.finishContiguous()
}

function decodeToEnd(message: AnyMessage, reader: Reader, version: number): AnyMessage['T'] {
  const body = message.decode(reader, version)
  if (reader.remaining > 0) throw new DecodeError(`${reader.remaining} unexpected bytes after ${message.name}`)
  return body
}
