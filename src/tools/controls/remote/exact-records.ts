// The form in which `connect` gets decoded records: every byte, and integers of any size.
import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { fromRecordJson, type RecordJson, toRecordJson } from '../../../base/json/record-json.ts'
import { withValue } from '../../local-cluster/framed-records.ts'
import type { StoredMessage } from '../controls.ts'
import { messageOf } from '../messages.ts'

export const recordJsonOf = ({ topic, partition, offset, timestamp, bytes }: StoredMessage): RecordJson =>
  toRecordJson(topic, partition, { ...bytes, offset, timestamp: timestamp.getTime() } as DecodedRecord)

export const exactJsonOf = (message: StoredMessage): RecordJson & { decoded: string } => ({
  ...recordJsonOf(message),
  decoded: JSON.stringify([message.key, message.value], (_, value) =>
    typeof value === 'bigint' ? { $bigint: String(value) } : value,
  ),
})

/** Takes the result of either function above. */
export function messageFromJson({ decoded, ...json }: RecordJson & { decoded?: string }): StoredMessage {
  const { topic, partition: index, offset, timestamp } = json
  const message = messageOf({ topic, index }, { ...fromRecordJson(json), offset, timestamp } as DecodedRecord)
  if (decoded === undefined) return message
  const [key, value] = JSON.parse(decoded, (_, one) => (typeof one?.$bigint === 'string' ? BigInt(one.$bigint) : one))
  return withValue(message, key, value) as StoredMessage
}
