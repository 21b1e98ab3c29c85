// Decides which keys and values a test gets decoded, and refuses those that cannot be.
import type { DecodedRecord } from '../../../protocol/records/record.ts'
import type { RecordPart } from '../../registry/records/framing.ts'
import type { StoredMessage } from './message-types.ts'
import { placeOf } from './messages.ts'
import { GuessedPart, type ReadPart, type ReadParts } from './read-parts.ts'
import type { Serdes } from './serdes.ts'

/**
 * All three decode by the topic's formats, or else by schema ids. They differ in a value that has neither: `schemas` leaves
 * it as text, `typed` demands JSON, and `schemas-or-json` demands JSON unless there is a registry.
 */
export type Decoding = 'schemas' | 'schemas-or-json' | TypedDecoding

/** The last three leave the value, the key or both to the definition of a topic. */
export type TypedDecoding = 'typed' | 'typed-key' | 'typed-value' | 'typed-none'

/**
 * @param serdes undefined if the topic has no formats, and there is no registry
 * @throws RangeError that names the first record that does not fit
 */
export async function decodeParts(
  serdes: Serdes | undefined,
  decoding: Decoding,
  messages: readonly StoredMessage[],
): Promise<ReadParts[]> {
  const hasKeys = decoding !== 'typed-value' && decoding !== 'typed-none'
  const hasValues = decoding !== 'typed-key' && decoding !== 'typed-none'
  const isTyped = hasValues && decoding.startsWith('typed')
  const subject = isTyped && messages[0] ? await serdes?.usualSubject(messages[0].topic, 'value') : undefined
  const readValue = (from: Serdes, message: StoredMessage) =>
    partOf(from, message, 'value').catch((error) => {
      // A service may have passed on the header with the schema id of its input.
      if (isTyped && !subject && !from.formatOf(message.topic, 'value') && guessed(message, true)) return undefined
      throw error
    })
  const orGuessed = (message: StoredMessage, value: ReadPart | undefined): ReadPart | undefined => {
    if (value !== undefined || message.value === null || decoding === 'schemas') return value
    if (subject)
      throw new RangeError(
        `${placeOf(message, 'value')} has no schema id, although the registry has the subject ${subject.subject}`,
      )
    return guessed(message, decoding === 'schemas-or-json' && serdes?.lookup !== undefined)
  }
  const decoded: ReadParts[] = []
  for (const message of messages) {
    const key = serdes && hasKeys ? await partOf(serdes, message, 'key') : undefined
    decoded.push({
      key,
      value: hasValues ? orGuessed(message, serdes && (await readValue(serdes, message))) : undefined,
    })
  }
  return decoded
}

export async function partOf(serdes: Serdes, message: StoredMessage, part: RecordPart): Promise<ReadPart | undefined> {
  const bytes = message.bytes as Pick<DecodedRecord, 'key' | 'value' | 'headers'>
  const read = await serdes
    .readPart(message.topic, part, bytes[part], bytes.headers)
    .catch(asRangeError(`${placeOf(message, part)} cannot be decoded: `))
  if (read?.json === 'null') throw storedNull(message, part)
  return read
}

/** The error for bytes that decode to null, which a test could not tell from no bytes. */
export const storedNull = (message: Parameters<typeof placeOf>[0], part: RecordPart): RangeError =>
  new RangeError(
    `${placeOf(message, part)} has bytes that stand for null, ${
      part === 'key' ? 'which is not the same as no key' : 'which is no tombstone, and deletes no key'
    }: its producer must send no ${part} at all. If it is meant, read the topic without decoding`,
  )

export const asRangeError = (prefix: string) => (cause: Error) =>
  Promise.reject(cause.name === 'ValueError' ? new RangeError(prefix + cause.message, { cause }) : cause)

/** @param mayBeText whether only an object or a list counts as JSON, and any other value stays text */
function guessed(message: StoredMessage, mayBeText: boolean): ReadPart | undefined {
  const text = message.value!
  let data: unknown
  try {
    data = JSON.parse(text)
  } catch {
    if (mayBeText) return undefined
    const problem = text.startsWith('\0')
      ? "is not JSON, and may have a schema id or be a number: start with a schema registry, or state the topic's format"
      : `is not JSON: ${JSON.stringify(text.slice(0, 40))}${text.length > 40 ? '…' : ''}`
    throw new RangeError(`${placeOf(message, 'value')} ${problem}`)
  }
  if (data === null && !mayBeText) throw storedNull(message, 'value')
  return mayBeText && (typeof data !== 'object' || data === null) ? undefined : new GuessedPart(text, data)
}
