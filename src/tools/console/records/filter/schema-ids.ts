// Tells cheaply whether a batch has a key or value with a schema id, so that a search can pass the other batches.
import { Cursor } from '../../../../../protocol/records/varint.ts'
import { type RecordPart, schemaHeader } from '../../../../registry/records/framing.ts'

/** A zero byte and the id. */
const PREFIX_BYTES = 5

/**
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
