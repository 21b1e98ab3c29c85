// Decodes a kept record into the answer that the page, `trace` and `watch` show.
import type { RecordHeader } from '../../../../protocol/records/record.ts'
import type { RecordPart } from '../../../registry/records/framing.ts'
import { isPlainInteger } from '../../records/guesses.ts'
import { connectPayloadOf } from '../../records/kafka-connect.ts'
import { jsonTextOf, type Reading, shownTextOf } from '../../records/readings.ts'
import type { Serdes } from '../../records/serdes.ts'
import { formatName, isFile, isSubject, type StatedFormat } from '../../records/stated-formats.ts'
import type { Data, ShownRecord } from '../answers.ts'
import { originsOf } from '../dead-letters.ts'
import { cellsOf } from './cells.ts'
import { type Content, contentsBy, contentsBySchema, isAsStored, MAX_DECODED_BYTES, TOO_LARGE } from './content.ts'
import type { Field } from './filter/parse.ts'
import { type KeptPart, type KeptRecord, VIEWS, type View } from './kept.ts'

/** What a list shows of each record, besides its key and its value. */
export interface Choice {
  /** If a name occurs more than once in the record, the last header wins. Default: all headers. */
  readonly headerNames?: readonly string[]
  readonly columns?: readonly Field[]
}

interface Source {
  readonly serdes: Serdes
  readonly topic: string
  readonly headers: readonly RecordHeader[]
  readonly view: View
}

interface Read {
  readonly data: Data | null
  readonly content: Content
}

export async function shown(
  { producerId, leaderEpoch, ...record }: KeptRecord,
  serdes: Serdes,
  topic: string,
  view: View,
  { headerNames, columns = [] }: Choice = {},
): Promise<ShownRecord> {
  const headers = record.headers.map(({ key, value }): RecordHeader => ({ key, value: value?.head ?? null }))
  const source = { serdes, topic, headers, view }
  const [key, value] = [await read(source, 'key', record.key), await read(source, 'value', record.value)]
  const header = (name: string) => headers.findLast(({ key }) => key === name)?.value
  const shownHeaders =
    headerNames?.flatMap((name) => record.headers.findLast(({ key }) => key === name) ?? []) ?? record.headers
  return {
    ...record,
    key: key.data,
    value: value.data,
    headers: shownHeaders.map(({ key, value }) => ({ key, value: value && undecoded(value, view) })),
    origins: originsOf(headers),
    cells: cellsOf(columns, { key: key.content, value: value.content, header }),
  }
}

export const kindOf = (format: StatedFormat): NonNullable<Data['format']> =>
  isFile(format) ? 'file' : isSubject(format) ? 'subject' : format

const undecoded = ({ bytes, head }: KeptPart, view: View, format?: StatedFormat): Data => ({
  bytes,
  base64: head.toString('base64', 0, view.bytes),
  format: format === undefined ? null : kindOf(format),
  decoded: null,
  plainer: null,
  problem: null,
})

/** The start is copied, since a slice would keep the whole text in memory. */
const startOf = (text: string, { bytes }: View) =>
  text.length > bytes
    ? { json: Buffer.from(text.slice(0, bytes)).toString(), isCut: true }
    : { json: text, isCut: false }

async function read(source: Source, which: RecordPart, part: KeptPart | null): Promise<Read> {
  if (part === null) return { data: null, content: { bytes: null } }
  const { serdes, topic, headers, view } = source
  const { head: bytes } = part
  const format = serdes.formatOf(topic, which)
  const data = undecoded(part, view, format)
  const failed = (problem: string) => ({ data: { ...data, problem }, content: { bytes, problem } })
  if (bytes.length < part.bytes) {
    const problem = part.bytes > MAX_DECODED_BYTES ? TOO_LARGE : 'it could not be read a second time'
    const needsDecoding = format === undefined ? serdes.lookup && bytes[0] === 0 : !isAsStored(format)
    return needsDecoding ? failed(problem) : { data, content: { bytes, problem } }
  }
  try {
    const reading = format === 'bytes' ? undefined : await serdes.decode(topic, which, bytes, headers)
    if (reading !== undefined && !isAsStored(format)) return await decoded(source, reading, bytes, data)
    const payload = view === VIEWS.line && format !== 'text' && format !== 'bytes' ? connectPayloadOf(bytes) : undefined
    const plainer =
      payload === undefined ? null : { kind: 'payload' as const, ...startOf(jsonTextOf({ json: payload }), view) }
    return { data: { ...data, plainer }, content: { bytes, format } }
  } catch (error) {
    if (format === undefined && isPlainInteger(bytes, which)) return { data, content: { bytes } }
    return failed((error as Error).message)
  }
}

async function decoded({ serdes, view }: Source, reading: Reading, bytes: Buffer, data: Data): Promise<Read> {
  const { json, format, schema, type, message = null, note = null, hasNoIndexes = false } = reading
  const content = (schema ? await contentsBySchema(serdes, schema) : contentsBy(format))(bytes, json)
  const text = shownTextOf(reading)
  const plainerText = content.decoded === json ? text : jsonTextOf({ json: content.decoded! })
  const isNamed = schema !== undefined && view !== VIEWS.line
  const details = {
    schemaId: schema && 'id' in schema ? schema.id : null,
    type: type ?? formatName(format!),
    ...startOf(text, view),
    subjects: (isNamed && (await serdes.lookup!.subjectsOf(schema))) || [],
    versions: (isNamed && (await serdes.lookup!.versionsOf(schema))) || [],
    file: isFile(format) ? format.file : null,
    message,
    hasNoIndexes,
    hidesData: reading.hidden !== undefined,
    note,
  }
  const plainer = plainerText === text ? null : { kind: 'decimals' as const, ...startOf(plainerText, view) }
  return { data: { ...data, decoded: details, plainer }, content }
}
