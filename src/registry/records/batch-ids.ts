// Finds the schema ids in the keys, values and headers of a batch.
import { ProtocolError } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, inflateRecords, readRecords } from '../../../protocol/records/record.ts'
import { Cursor } from '../../../protocol/records/varint.ts'
import { ValueError } from '../formats/schema.ts'
import { type RecordPart, type SchemaName, schemaHeader, unframe } from './framing.ts'

/** A zero byte and the id. */
const PREFIX_BYTES = 5

/**
 * Tells cheaply whether any record has a schema id.
 *
 * @param records the decompressed records of a batch
 * @param isStrict passes over what begins like a schema id, but cannot be one: a small binary integer
 * @throws ProtocolError if a record is malformed
 */
export function hasSchemaId(records: Buffer, part: RecordPart, isStrict: boolean): boolean {
  const cursor = new Cursor(records, 0, records.length)
  const isFramed = () => {
    const length = Math.max(0, cursor.varint())
    const { at } = cursor
    cursor.skip(length)
    if (length === 0 || records[at] !== 0) return false
    return !isStrict || (length >= PREFIX_BYTES && records.readInt32BE(at + 1) > 0)
  }
  let hasHeaders = false
  while (cursor.at < records.length) {
    const end = Math.max(0, cursor.varint()) + cursor.at
    // The attributes, the timestamp and the offset.
    cursor.byte()
    cursor.varlong()
    cursor.varint()
    const inKey = isFramed()
    const inValue = isFramed()
    if (part === 'key' ? inKey : inValue) return true
    // The count of the headers is a single zero if there are none.
    hasHeaders ||= end > cursor.at + 1
    cursor.at = Math.max(end, cursor.at)
  }
  return hasHeaders && records.includes(schemaHeader(part))
}

/** Calls `onName` with each id or GUID that the records seem to carry. Returns false if the batch cannot be decoded. */
export function scanSchemaNames(batch: BatchView, onName: (name: number | string) => void): boolean {
  if (batch.isControl) return true
  try {
    const body = inflateRecords(batch)
    const parts = (['key', 'value'] as const).filter((part) => hasSchemaId(body, part, true))
    for (const record of parts.length > 0 ? readRecords(batch, {}, body) : []) {
      for (const part of parts) {
        const name = nameOf(record, part)
        if (name !== undefined && ('guid' in name || name.id > 0)) onName('id' in name ? name.id : name.guid)
      }
    }
    return true
  } catch (error) {
    if (error instanceof ProtocolError) return false
    throw error
  }
}

function nameOf(record: DecodedRecord, part: RecordPart): SchemaName | undefined {
  const bytes = record[part]
  if (bytes === null) return undefined
  if (record.headers.length === 0)
    return bytes.length >= PREFIX_BYTES && bytes[0] === 0 ? { id: bytes.readInt32BE(1) } : undefined
  try {
    return unframe(bytes, record.headers, part)?.name
  } catch (error) {
    if (error instanceof ValueError) return undefined
    throw error
  }
}
