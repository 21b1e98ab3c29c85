// Guesses what bytes mean if the user has stated no format.
import { isUtf8 } from 'node:buffer'
import type { RecordPart } from '../../registry/records/framing.ts'
import { hasControls, integerOf } from './appearance.ts'

export const isBinary = (bytes: Buffer): boolean => !isUtf8(bytes) || hasControls(bytes.toString('latin1'))

/** Returns the integer that is shown for binary data of 4 or 8 bytes. Returns undefined for any other data. */
export const shownInteger = (bytes: Buffer): bigint | undefined =>
  (bytes.length === 4 || bytes.length === 8) && isBinary(bytes) ? integerOf(bytes) : undefined

/**
 * Guesses whether a key or value that failed to decode is just a binary int32 or int64. Small integers get mistaken for
 * schema-encoded data, because both begin with a zero byte. The guess is normally based on the length alone. An 8-byte
 * record value must also have zeros where the schema id would be, since no schema has the id 0.
 */
export const isPlainInteger = (bytes: Buffer, part: RecordPart): boolean =>
  bytes.length === 4 || (bytes.length === 8 && (part === 'key' || bytes.readInt32BE(1) === 0))
