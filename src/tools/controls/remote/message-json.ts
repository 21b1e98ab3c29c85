// The forms in which the HTTP controls return a message.
import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { JsonText } from '../../../base/json/value.ts'
import { decodedMessage, messageOf } from '../../records/messages.ts'
import { jsonForHttp, type ReadPart, type ReadParts } from '../../records/read-parts.ts'
import { fromRecordJson, type RecordJson, toRecordJson } from '../../records/record-json.ts'
import { PARTS } from '../../records/stated-formats.ts'
import type { StoredMessage } from '../controls.ts'
import type { LoggedRecord } from '../messages.ts'

export const recordJsonOf = ({ partition, record }: LoggedRecord): RecordJson =>
  toRecordJson(partition.topic, partition.index, record)

/** Many parsers of JSON refuse half of a surrogate pair, so here binary data has U+FFFD. */
export function textJsonOf({ partition, record }: LoggedRecord): object {
  const message = messageOf(partition, record)
  return {
    ...message,
    key: message.key?.toWellFormed() ?? null,
    value: message.value?.toWellFormed() ?? null,
    headers: Object.fromEntries(
      Object.entries(message.headers).map(([name, text]) => [name, text?.toWellFormed() ?? null]),
    ),
  }
}

/** The message with JSON in place of the parts that have been decoded. */
export function decodedJsonOf({ partition, record }: LoggedRecord, parts: ReadParts): object {
  const message = messageOf(partition, record)
  const [key, value] = PARTS.map((part) => (parts[part] ? new JsonText(jsonForHttp(parts[part])) : message[part]))
  return { ...message, key, value }
}

/** Every byte, and the decoded parts for `connect`. */
export const partsJsonOf = (logged: LoggedRecord, parts: ReadParts) => ({ ...recordJsonOf(logged), parts })

const forHttp = (part: ReadPart | undefined) => part && { ...part, json: jsonForHttp(part) }
const httpPartsOf = ({ key, value }: ReadParts): ReadParts => ({ key: forHttp(key), value: forHttp(value) })

/** One object for many records, since an object for each takes Python several times as long. See the schema `Columns`. */
export function columnsJsonOf(records: readonly LoggedRecord[], parts: readonly ReadParts[] | undefined): object {
  const pieces: Buffer[] = []
  const sizeOf = (bytes: Buffer | null): number => {
    if (bytes !== null) pieces.push(bytes)
    return bytes?.length ?? -1
  }
  const head = JSON.stringify({
    topic: records[0]!.partition.topic,
    partitions: records.map(({ partition }) => partition.index),
    offsets: records.map(({ record }) => record.offset),
    timestamps: records.map(({ record }) => record.timestamp),
    keySizes: records.map(({ record }) => sizeOf(record.key)),
    valueSizes: records.map(({ record }) => sizeOf(record.value)),
    headers: records.flatMap(({ record }, at) => record.headers.map(({ key, value }) => [at, key, sizeOf(value)])),
    parts: parts?.map(httpPartsOf),
  })
  // Base64 needs no escapes.
  return new JsonText(`${head.slice(0, -1)},"base64":"${Buffer.concat(pieces).toString('base64')}"}`)
}

/** Takes the result of `recordJsonOf` or `partsJsonOf`. */
export function messageFromJson({ parts, ...json }: RecordJson & { parts?: ReadParts }): StoredMessage {
  const { topic, partition: index, offset, timestamp } = json
  const message = messageOf({ topic, index }, { ...fromRecordJson(json), offset, timestamp } as DecodedRecord)
  return parts === undefined ? message : (decodedMessage(message, parts) as StoredMessage)
}
