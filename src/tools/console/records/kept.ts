import { headersOf } from '../../../../protocol/records/lazy-record.ts'
import type { Mark, ShownRecord } from '../answers.ts'
import { MAX_DECODED_BYTES } from './content.ts'
import type { FoundRecord } from './lookup.ts'

/** A search holds the matches of many partitions. Of a larger key or value it holds only the start. */
export const MAX_HELD_BYTES = 512 * 1024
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

export interface KeptPart {
  readonly bytes: number
  readonly head: Buffer
}

/**
 * A copy of a record, truncated to a size limit. It shares no memory with the Fetch response, so the response can be
 * freed.
 */
export interface KeptRecord extends Omit<ShownRecord, 'key' | 'value' | 'headers' | 'cells' | 'origins'> {
  readonly producerId: number | undefined
  readonly leaderEpoch: number | undefined
  readonly key: KeptPart | null
  readonly value: KeptPart | null
  readonly headers: readonly { readonly key: string; readonly value: KeptPart | null }[]
}

const partOf = (whole: Buffer | null, maxBytes: number): KeptPart | null =>
  whole && { bytes: whole.length, head: Buffer.from(whole.subarray(0, maxBytes)) }

export function kept(
  { partition, record, transaction, batch }: FoundRecord,
  view: View,
  marks: readonly Mark[] = [],
  maxWholeBytes = MAX_DECODED_BYTES,
): KeptRecord {
  const { offset, timestamp, headerCount } = record
  const [key = null, value = null] = [record.key, record.value].map((whole) =>
    partOf(whole, (whole?.length ?? 0) > maxWholeBytes ? view.bytes : maxWholeBytes),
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

/** Returns whether a key or value that could be decoded was too large to be held. */
export const lacksDecodable = ({ key, value }: KeptRecord): boolean =>
  [key, value].some((part) => part !== null && part.head.length < part.bytes && part.bytes <= MAX_DECODED_BYTES)
