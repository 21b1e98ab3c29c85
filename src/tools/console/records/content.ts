// A key, a value or a header in the form in which the page shows it. Searches and columns work on this form.
import { isUtf8 } from 'node:buffer'
import type { Json } from '../../../base/json/value.ts'
import { parseJson } from '../../../registry/formats/json.ts'
import { ValueError } from '../../../registry/formats/schema.ts'
import type { SchemaName } from '../../../registry/records/framing.ts'
import { hex, shownText } from '../../records/appearance.ts'
import { isBinary, shownInteger } from '../../records/guesses.ts'
import { hasVariableDecimals, withVariableDecimals } from '../../records/kafka-connect.ts'
import { shownTextOf } from '../../records/readings.ts'
import type { Serdes } from '../../records/serdes.ts'
import { isFile, type StatedFormat } from '../../records/stated-formats.ts'

/**
 * A key or value above this size is neither decoded nor parsed as JSON. A topic takes no larger one with the default of
 * `max.message.bytes`, unless it is compressed.
 */
export const MAX_DECODED_BYTES = 1024 * 1024
export const TOO_LARGE = `it has more than ${MAX_DECODED_BYTES / 1024 / 1024} MiB`

export interface Content {
  readonly bytes: Buffer | null
  /** With a format, nothing is guessed from the bytes. */
  readonly format?: StatedFormat | undefined
  /** Set if a format or a schema has decoded the bytes. */
  readonly decoded?: Json
  /** The times in decoded Avro are text, but stand for numbers. */
  readonly isAvro?: boolean
  /** The reason why the bytes could not be decoded, although they have a format or a schema id. */
  readonly problem?: string
}

export const invalid = (problem: string) => new ValueError(`it ${problem}`)

/** These formats are shown and searched as they are stored. */
export const isAsStored = (format: StatedFormat | undefined): format is 'text' | 'json' | 'bytes' =>
  format === 'text' || format === 'json' || format === 'bytes'

type ContentMaker = (bytes: Buffer, json: Json) => Content

/** Returns a function that makes the content of what this format has decoded. */
export function contentsBy(format: StatedFormat | undefined): ContentMaker {
  return contentsOf(format, isFile(format) && format.texts.type === 'AVRO' ? format.texts.text : undefined)
}

/** Does the same for what a schema of the registry has decoded. */
export async function contentsBySchema({ codec }: Serdes, name: SchemaName): Promise<ContentMaker> {
  const { schemaType = 'AVRO', schema } = await codec.source(name)
  return contentsOf(undefined, schemaType === 'AVRO' ? schema : undefined)
}

function contentsOf(format: StatedFormat | undefined, avroSchema: string | undefined): ContentMaker {
  const isAvro = avroSchema !== undefined
  const hasDecimals = isAvro && hasVariableDecimals(avroSchema)
  return (bytes, json) => ({ bytes, format, decoded: hasDecimals ? withVariableDecimals(json) : json, isAvro })
}

/** Returns the integer that the page shows for bytes without a format. */
export const integerIn = ({ bytes, format }: Content): bigint | undefined =>
  bytes === null || format !== undefined ? undefined : shownInteger(bytes)

export const isShownAsHex = ({ bytes, format }: Content): boolean =>
  format === 'bytes' || (bytes !== null && isBinary(bytes))

/** Returns a content as searchable text. */
export function textOf(content: Content): string {
  const { bytes, format, decoded } = content
  if (decoded !== undefined) return shownTextOf({ json: decoded, format })
  if (bytes === null) return 'null'
  return format === 'bytes' ? hex(bytes) : shownText(String(integerIn(content) ?? bytes))
}

/**
 * Converts a content into something that a filter can compare. For data that is not decoded, the result depends on the
 * filter:
 * - A filter on a field (`hasFields`) gets the data parsed as JSON.
 * - Other filters get a string, or an integer for 4 or 8 bytes of binary data.
 * @throws ValueError if the data is too large, or if decoding or parsing fails
 */
export function jsonOf(content: Content, hasFields: boolean): Json {
  const { bytes, format, decoded, problem } = content
  if (problem !== undefined) throw new ValueError(problem)
  if (decoded !== undefined || bytes === null) return decoded ?? null
  if (bytes.length > MAX_DECODED_BYTES) throw new ValueError(TOO_LARGE)
  if (!hasFields) return format === 'bytes' ? hex(bytes) : (integerIn(content) ?? bytes.toString())
  if (!isUtf8(bytes) || bytes[0] === 0) throw invalid('is binary data without a known schema')
  return parseJson(bytes.toString().replace(/^\ufeff/, ''), invalid)
}
