// Guesses what bytes mean if the user has stated no format.
import { isUtf8 } from 'node:buffer'
import { count } from '../../base/words.ts'
import type { RecordPart } from '../../registry/records/framing.ts'
import { hasControls, integerOf } from './appearance.ts'

/** The one rule by which the console, the reports and the findings tell binary data from text. */
export const isBinary = (bytes: Buffer): boolean => !isUtf8(bytes) || hasControls(bytes.toString('latin1'))

/** Returns the integer that is shown for binary data of 4 or 8 bytes. Returns undefined for any other data. */
export const shownInteger = (bytes: Buffer): bigint | undefined =>
  (bytes.length === 4 || bytes.length === 8) && isBinary(bytes) ? integerOf(bytes) : undefined

const SHOWN_HEX_BYTES = 16

/** Shows binary data in a line of text, as the console does: as an integer, or else in hex. Returns undefined for text. */
export function binaryText(bytes: Buffer): string | undefined {
  if (!isBinary(bytes)) return undefined
  const integer = integerOf(bytes)
  if (integer !== undefined) return `${integer} (int${8 * bytes.length})`
  const rest = bytes.length > SHOWN_HEX_BYTES ? '...' : ''
  return `0x${bytes.toString('hex', 0, SHOWN_HEX_BYTES)}${rest} (${count(bytes.length, 'byte')})`
}

/**
 * Guesses whether a key or value that failed to decode is just a binary int32 or int64. Small integers get mistaken for
 * schema-encoded data, because both begin with a zero byte. The guess is normally based on the length alone. An 8-byte
 * record value must also have zeros where the schema id would be, since no schema has the id 0.
 */
export const isPlainInteger = (bytes: Buffer, part: RecordPart): boolean =>
  bytes.length === 4 || (bytes.length === 8 && (part === 'key' || bytes.readInt32BE(1) === 0))

/** Whether the bytes before a payload may be something else than a schema id: a part of a Long, or of any binary key. */
export const mayFitByChance = (bytes: Buffer, payload: Buffer, part: RecordPart): boolean =>
  payload.length < bytes.length && (part === 'key' || bytes.length === 8)

const FAILED_RECORDS = /(?:^|[._-])(?:dl[tq]|dead[._-]?letters?|retry)(?:[._-]|$)|^error\./i

/** Whether a topic is `source`, or is named like its mirror, or like a topic for its dead letters or retries. */
function holdsRecordsOf(topic: string, source: string): boolean {
  const words = (name: string) => `.${name.replace(/[_-]/g, '.')}.`
  return `.${topic}`.endsWith(`.${source}`) || (FAILED_RECORDS.test(topic) && words(topic).includes(words(source)))
}

/**
 * Decides on bytes for which `mayFitByChance` holds, by the subjects of the schema that they seem to name. Returns the
 * reason not to trust the schema, if there is one.
 */
export function doubtOf(
  subjects: readonly string[],
  topic: string,
  part: RecordPart,
  bytes: Buffer,
): string | undefined {
  const isPlausible = (subject: string): boolean => {
    const name = subject.replace(/^:\.[^:]*:/, '')
    if (bytes.length !== 8) return !name.endsWith('-value')
    const [, source, ofPart] = /^(.*)-(key|value)$/.exec(name) ?? []
    if (source !== undefined) return ofPart === part && holdsRecordsOf(topic, source)
    // A subject that is named after its record may serve any topic, but far more keys of this size are a Long.
    return part === 'value' || name.startsWith(`${topic}-`)
  }
  if (subjects.length === 0 || subjects.some(isPlausible)) return undefined
  return `it fits a schema of ${subjects[0]}, but perhaps by chance; if it has that schema, state that subject`
}
