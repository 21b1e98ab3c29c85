// A key or value that has been decoded, and its forms as text.
import type { Json } from '../../base/json/value.ts'
import { printBounded } from '../../registry/formats/json.ts'
import { type SchemaType, ValueError } from '../../registry/formats/schema.ts'
import type { SchemaName } from '../../registry/records/framing.ts'
import { withLargeDoubles } from './read-parts.ts'
import type { StatedFormat } from './stated-formats.ts'

export interface Reading {
  /** Every number is exact. The format `bytes` gives Base64. */
  readonly json: Json
  /** The format that has decoded it. Undefined if none is stated, and a schema id has led to the schema. */
  readonly format: StatedFormat | undefined
  /** The schema in the registry, if the bytes or a header name one. */
  readonly schema?: SchemaName | undefined
  readonly type?: SchemaType | undefined
  /** The full name of the Protobuf message. With a schema id, undefined stands for the first of the schema. */
  readonly message?: string | undefined
  /** What a reader should know although the bytes were decoded, as a sentence about "it". */
  readonly note?: string | undefined
  /** Describes the first thing in Protobuf that the JSON does not show, such as an unknown field. */
  readonly hidden?: string | undefined
  /** True for Protobuf whose schema id is not followed by the indexes of its message. */
  readonly hasNoIndexes?: boolean | undefined
}

/** Returns the JSON text of a reading. @throws ValueError if it is too long */
export const jsonTextOf = ({ json }: Pick<Reading, 'json'>): string =>
  printBounded(json, (problem) => new ValueError(`the value ${problem}`))

/** Returns the JSON text that a test gets, in which a large double differs from a whole number. */
export function exactTextOf(reading: Reading): string {
  const text = jsonTextOf(reading)
  return /\d{16}/.test(text) ? jsonTextOf({ json: withLargeDoubles(reading.json) }) : text
}

/** Returns a reading as a person sees it and types it: JSON, but text, a UUID and NaN without quotes. */
export function shownTextOf(reading: Pick<Reading, 'json' | 'format'>): string {
  const { json, format } = reading
  const isBare = format === 'text' || format === 'uuid' || format === 'double'
  return isBare && typeof json === 'string' ? json : jsonTextOf(reading)
}
