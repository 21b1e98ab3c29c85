// Makes the messages that a test in Node gets, in this process and through `connect`.
import type { DecodedRecord } from '../../../protocol/records/record.ts'
import { warnOnce } from '../../base/system/warn-once.ts'
import type { RecordPart } from '../../registry/records/framing.ts'
import { printOf } from './converted-edit.ts'
import { keepOrigin, originOf } from './copies.ts'
import { exactText } from './exact-text.ts'
import type { DecodedMessage, Message, StoredMessage } from './message-types.ts'
import { dataOf, type ReadParts } from './read-parts.ts'
import { PARTS } from './stated-formats.ts'

/** The property `bytes` is not enumerable, so that tests can compare and print a whole message without its raw bytes. */
const withBytes = <T extends object>(message: T, bytes: StoredMessage['bytes']) =>
  Object.defineProperty(message, 'bytes', { value: bytes }) as T & Pick<StoredMessage, 'bytes'>

export function messageOf(
  { topic, index }: { readonly topic: string; readonly index: number },
  { offset, timestamp, key, value, headers }: DecodedRecord,
): StoredMessage {
  const message: Message = {
    offset,
    timestamp: new Date(timestamp),
    key: exactText(key),
    value: exactText(value),
    headers:
      headers.length === 0 ? {} : Object.fromEntries(headers.map((header) => [header.key, exactText(header.value)])),
    topic,
    partition: index,
  }
  const stored = withBytes(message, { key, value, headers })
  keepOrigin(stored)
  return stored
}

export const placeOf = ({ topic, partition, offset }: Pick<Message, 'topic' | 'partition' | 'offset'>, part: string) =>
  `the ${part} at offset ${offset} of ${topic}-${partition}`

/** Puts the parts that have been decoded into a new message of `messageOf`, and returns it. */
export function decodedMessage(message: StoredMessage, parts: ReadParts): DecodedMessage {
  for (const part of PARTS) {
    const read = parts[part]
    if (read?.note) warnOnce(`${message.topic} ${read.note}`, `${placeOf(message, part)}: ${read.note}`)
  }
  originOf(message)!.parts = parts
  const decoded: { key: unknown; value: unknown } = message
  if (parts.key) decoded.key = dataOf(parts.key)
  if (parts.value) decoded.value = dataOf(parts.value)
  return message
}

export const withPart = (message: DecodedMessage, part: RecordPart, data: unknown): DecodedMessage =>
  withBytes({ ...message, [part]: data }, message.bytes)

/** Returns a message whose key or value a Standard Schema has converted. */
export function convertedMessage(
  message: DecodedMessage,
  part: RecordPart,
  data: unknown,
  schema: object,
): DecodedMessage {
  const origin = originOf(message)!
  origin.converted = { ...origin.converted, [part]: { schema, print: printOf(data) } }
  return withPart(message, part, data)
}
