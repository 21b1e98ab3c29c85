import { headersOf } from '../../../../protocol/records/lazy-record.ts'
import type { RecordHeader } from '../../../../protocol/records/record.ts'
import type { RecordPart } from '../../../registry/records/framing.ts'
import type { Data, Mark, ShownRecord } from '../answers.ts'
import type { Registry } from '../registry.ts'
import type { Source, Sources } from './cells.ts'
import type { FoundRecord } from './lookup.ts'

/** A key or value above this size is neither decoded with its schema nor parsed as JSON. */
export const MAX_DECODED_BYTES = 512 * 1024
export const TOO_LARGE = `it has more than ${MAX_DECODED_BYTES / 1024} KiB`
export const MAX_HEADERS = 100
export const MAX_HEADER_BYTES = 1024

export interface View {
  /** The maximum number of bytes to show for each key or value. */
  readonly bytes: number
  readonly headerBytes: number
  readonly headers: number
}

/**
 * The limits on how much of a record is shown. `line` applies to a record in a list, `record` to a record that the user
 * has opened, and `all` to a record that the user has asked to see in full.
 */
export const VIEWS = {
  line: { bytes: 300, headerBytes: MAX_HEADER_BYTES, headers: MAX_HEADERS },
  record: { bytes: 64 * 1024, headerBytes: MAX_HEADER_BYTES, headers: MAX_HEADERS },
  all: { bytes: 1024 * 1024, headerBytes: 1024 * 1024, headers: 1000 },
} as const satisfies Record<string, View>

interface Part {
  readonly bytes: number
  readonly head: Buffer
}

/**
 * A copy of a record, truncated to a size limit. It shares no memory with the Fetch response, so the response can be
 * freed.
 */
export interface KeptRecord extends Omit<ShownRecord, 'key' | 'value' | 'headers' | 'cells'> {
  readonly producerId: number | undefined
  readonly leaderEpoch: number | undefined
  readonly key: Part | null
  readonly value: Part | null
  readonly headers: readonly { readonly key: string; readonly value: Part | null }[]
}

/**
 * Guesses whether a key or value that failed to decode is just a binary int32 or int64. Small integers get mistaken for
 * schema-encoded data, because both begin with a zero byte. The guess is normally based on the length alone. An 8-byte
 * record value must also have zeros where the schema id would be, since no schema has the id 0.
 */
export const isPlainInteger = (bytes: Buffer, part: RecordPart): boolean =>
  bytes.length === 4 || (bytes.length === 8 && (part === 'key' || bytes.readInt32BE(1) === 0))

const partOf = (whole: Buffer | null, maxBytes: number): Part | null =>
  whole && { bytes: whole.length, head: Buffer.from(whole.subarray(0, maxBytes)) }

export function kept(
  { partition, record, transaction, batch }: FoundRecord,
  view: View,
  marks: readonly Mark[] = [],
): KeptRecord {
  const { offset, timestamp, headerCount } = record
  const [key = null, value = null] = [record.key, record.value].map((whole) =>
    partOf(whole, (whole?.length ?? 0) > MAX_DECODED_BYTES ? view.bytes : MAX_DECODED_BYTES),
  )
  const headers: KeptRecord['headers'][number][] = []
  for (const header of headersOf(record)) {
    const name = header.key.toString('utf8', 0, view.headerBytes)
    if (headers.push({ key: name, value: partOf(header.value, view.headerBytes) }) === view.headers) break
  }
  const producerId = batch.producerId < 0 ? undefined : batch.producerId
  const leaderEpoch = batch.partitionLeaderEpoch < 0 ? undefined : batch.partitionLeaderEpoch
  return { partition, offset, timestamp, transaction, producerId, leaderEpoch, key, value, headerCount, headers, marks }
}

const undecoded = ({ bytes, head }: Part, maxBytes: number): Data => ({
  bytes,
  base64: head.toString('base64', 0, maxBytes),
  decoded: null,
  problem: null,
})

async function decoding(
  { codec, lookup }: Registry,
  { head, bytes }: Part,
  which: RecordPart,
  headers: readonly RecordHeader[],
  view: View,
): Promise<Partial<Data> & { readonly text?: string }> {
  if (bytes > MAX_DECODED_BYTES) return head[0] === 0 ? { problem: TOO_LARGE } : {}
  try {
    const decoded = await codec.decode(head, headers, which)
    if (decoded === undefined) return {}
    const { id, guid, type, text, message = null } = decoded
    const name = id === undefined ? { guid: guid! } : { id }
    const subjects = view === VIEWS.line ? [] : ((await lookup.subjectsOf(name)) ?? [])
    const json = text.slice(0, view.bytes)
    return { decoded: { schemaId: id ?? null, type, json, isCut: json !== text, subjects, message }, text }
  } catch (error) {
    return isPlainInteger(head, which) ? {} : { problem: (error as Error).message }
  }
}

/** What a list shows of each record, besides its key and its value. */
export interface Choice {
  /** If a name occurs more than once in the record, the last header wins. Default: all headers. */
  readonly headerNames?: readonly string[]
  readonly cellsOf?: ((sources: Sources) => ShownRecord['cells']) | undefined
}

/** Prepares a record for display in the web console, decoding its key and value with their schemas. */
export async function shown(
  { producerId, leaderEpoch, ...record }: KeptRecord,
  registry: Registry | undefined,
  view: View,
  { headerNames, cellsOf }: Choice = {},
): Promise<ShownRecord> {
  const headers = record.headers.map(({ key, value }): RecordHeader => ({ key, value: value?.head ?? null }))
  const read = async (which: RecordPart): Promise<{ data: Data | null; source(): Source }> => {
    const part = record[which]
    if (part === null) return { data: null, source: () => ({ bytes: null, isDecoded: false }) }
    const { text, ...decoded } = registry ? await decoding(registry, part, which, headers, view) : {}
    const data = { ...undecoded(part, view.bytes), ...decoded }
    if (text !== undefined) return { data, source: () => ({ bytes: Buffer.from(text), isDecoded: true }) }
    const isReadable = data.problem === null && part.head.length === part.bytes
    return { data, source: () => (isReadable ? { bytes: part.head, isDecoded: false } : undefined) }
  }
  const [key, value] = [await read('key'), await read('value')]
  const header = (name: string) => headers.findLast(({ key }) => key === name)?.value
  const shownHeaders =
    headerNames?.flatMap((name) => record.headers.findLast(({ key }) => key === name) ?? []) ?? record.headers
  return {
    ...record,
    key: key.data,
    value: value.data,
    headers: shownHeaders.map(({ key, value }) => ({ key, value: value && undecoded(value, view.bytes) })),
    cells: cellsOf?.({ key: key.source(), value: value.source(), header }) ?? [],
  }
}
