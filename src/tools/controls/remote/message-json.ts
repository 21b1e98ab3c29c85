// The forms in which the HTTP controls return a message.
import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { JsonText } from '../../../base/json/value.ts'
import { decodedMessage, messageOf } from '../../records/messages.ts'
import { jsonForHttp, type ReadPart, type ReadParts } from '../../records/read-parts.ts'
import { fromRecordJson, type RecordJson, toRecordJson } from '../../records/record-json.ts'
import { PARTS } from '../../records/stated-formats.ts'
import type { StoredMessage } from '../controls.ts'

export const recordJsonOf = ({ topic, partition, offset, timestamp, bytes }: StoredMessage): RecordJson =>
  toRecordJson(topic, partition, {
    key: bytes.key,
    value: bytes.value,
    headers: bytes.headers,
    offset,
    timestamp: timestamp.getTime(),
  } as DecodedRecord)

/** Many parsers of JSON refuse half of a surrogate pair, so here binary data has U+FFFD. */
export const textJsonOf = (message: StoredMessage): object => ({
  ...message,
  key: message.key?.toWellFormed() ?? null,
  value: message.value?.toWellFormed() ?? null,
  headers: Object.fromEntries(
    Object.entries(message.headers).map(([name, text]) => [name, text?.toWellFormed() ?? null]),
  ),
})

/** The message with JSON in place of the parts that have been decoded. */
export function decodedJsonOf(message: StoredMessage, parts: ReadParts): object {
  const [key, value] = PARTS.map((part) => (parts[part] ? new JsonText(jsonForHttp(parts[part])) : message[part]))
  return { ...message, key, value }
}

/** Every byte, and the decoded parts for `connect`. */
export const partsJsonOf = (message: StoredMessage, parts: ReadParts) => ({ ...recordJsonOf(message), parts })

/** The same for the packages of other languages, with the JSON of `decodedJsonOf`. */
export function httpPartsJsonOf(message: StoredMessage, { key, value }: ReadParts) {
  const forHttp = (part: ReadPart | undefined) => part && { ...part, json: jsonForHttp(part) }
  return partsJsonOf(message, { key: forHttp(key), value: forHttp(value) })
}

/** Takes the result of `recordJsonOf` or `partsJsonOf`. */
export function messageFromJson({ parts, ...json }: RecordJson & { parts?: ReadParts }): StoredMessage {
  const { topic, partition: index, offset, timestamp } = json
  const message = messageOf({ topic, index }, { ...fromRecordJson(json), offset, timestamp } as DecodedRecord)
  return parts === undefined ? message : (decodedMessage(message, parts) as StoredMessage)
}
