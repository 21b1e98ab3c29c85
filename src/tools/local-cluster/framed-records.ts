import type { RecordHeader } from '../../../protocol/records/record.ts'
import type { PlacedRecord } from '../../base/json/record-file.ts'
import type { RecordCodec } from '../../registry/records/codec.ts'
import type { SchemaLookup } from '../../registry/records/lookup.ts'
import type { ClusterView } from './cluster-view.ts'
import type { DecodedMessage, StoredMessage } from './types.ts'

const codecs = new WeakMap<SchemaLookup, RecordCodec>()

export const lookupOf = (view: ClusterView): SchemaLookup | undefined =>
  view.nodes().find(({ registry }) => registry !== undefined)?.registry?.lookup

/** Returns a copy of a record with a decoded key and value, and the same bytes. */
export const withValue = (message: DecodedMessage, key: unknown, value: unknown): DecodedMessage =>
  Object.defineProperty({ ...message, key, value }, 'bytes', { value: message.bytes })

/**
 * Returns the codec that encodes and decodes records by their schemas. Throws a RangeError if no schema registry is
 * running.
 */
async function codecOf(view: ClusterView, user: string): Promise<RecordCodec> {
  const lookup = lookupOf(view)
  if (lookup === undefined)
    throw new RangeError(`${user} needs a schema registry: start with schemaRegistry: true, or with --schema-registry`)
  if (!codecs.has(lookup)) codecs.set(lookup, new (await import('../../registry/records/codec.ts')).RecordCodec(lookup))
  return codecs.get(lookup)!
}

export const asRangeError = (prefix: string) => (cause: Error) =>
  Promise.reject(cause.name === 'ValueError' ? new RangeError(prefix + cause.message, { cause }) : cause)

/**
 * Encodes keys and values with schemas from the schema registry. A record's optional `subjects` field selects the
 * schemas. If encoding fails, throws a RangeError that identifies the record.
 */
export async function encodedRecords(
  view: ClusterView,
  records: readonly PlacedRecord[],
): Promise<readonly PlacedRecord[]> {
  const first = records.find(({ subjects }) => subjects !== undefined)
  if (first === undefined) return records
  return (await codecOf(view, `${first.place}: a subject`)).encodeRecords(records).catch(asRangeError(''))
}

/**
 * Decodes each key or value that carries a schema id, using the schema from the registry. If a value cannot be decoded,
 * throws a RangeError that identifies the record.
 */
export async function decodedMessages(
  view: ClusterView,
  messages: readonly StoredMessage[],
): Promise<DecodedMessage[]> {
  const codec = await codecOf(view, 'decoding')
  const decoded: DecodedMessage[] = []
  for (const message of messages) {
    const { topic, partition, offset } = message
    const bytes = message.bytes as { key: Buffer | null; value: Buffer | null; headers: readonly RecordHeader[] }
    const key = (await codec.decodeKey(bytes.key, bytes.headers)) ?? { value: message.key }
    const failed = asRangeError(`the value at offset ${offset} of ${topic}-${partition} cannot be decoded: `)
    const { value } = (await codec.decode(bytes.value, bytes.headers, 'value').catch(failed)) ?? message
    decoded.push(withValue(message, key.value, value))
  }
  return decoded
}
