import { decodeGroupRecord, encodeGroupRecord } from '../../../protocol/group/index.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { ownCopy } from '../../base/own-copy.ts'
import type { EncodedRecord, RecordCodec } from '../runtime/ports.ts'
import { fromWire, toWire } from './consumer/record-codec.ts'
import type { GroupRecord, StoredGroup } from './records.ts'
import { shareFromWire, shareToWire } from './share/record-codec.ts'
import { streamsFromWire, streamsToWire } from './streams/record-codec.ts'

/**
 * The schema versions with which record values are written. They are the versions that Apache Kafka 4.1 and later
 * write.
 */
const GROUP_VALUE_VERSION = 3
const OFFSET_VALUE_VERSION = 4
/**
 * An offset that was committed with an explicit retention time is stored in this record version. No other version has a
 * field for the expiry time.
 */
const EXPIRING_OFFSET_VALUE_VERSION = 1

/** Codec for the records of `__consumer_offsets`. */
export const groupRecordCodec: RecordCodec<GroupRecord> = { encode, decode }

function encode(record: GroupRecord): EncodedRecord {
  switch (record.type) {
    case 'group': {
      const { groupId, value } = record
      const members = value?.members ?? []
      return encodeGroupRecord({
        type: 'GroupMetadata',
        key: { group: groupId },
        version: GROUP_VALUE_VERSION,
        value: value && { ...value, members: [...members] },
      })
    }
    case 'offset': {
      const { groupId, topic, partition, value } = record
      const expires = value !== null && value.expireTimestamp !== -1
      return encodeGroupRecord({
        type: 'OffsetCommit',
        key: { group: groupId, topic, partition },
        version: expires ? EXPIRING_OFFSET_VALUE_VERSION : OFFSET_VALUE_VERSION,
        value,
      })
    }
    case 'share':
      return encodeGroupRecord(shareToWire(record))
    case 'streams':
      return encodeGroupRecord(streamsToWire(record))
    case 'consumer':
      return encodeGroupRecord(toWire(record))
  }
}

/**
 * Decodes a record, or returns undefined for an unknown record type.
 * @throws DecodeError for a damaged record, or a value version that is too new
 */
function decode(key: Buffer, value: Buffer | null): GroupRecord | undefined {
  const record = decodeGroupRecord(key, value)
  switch (record?.type) {
    case 'LegacyOffsetCommit':
    case 'OffsetCommit': {
      const { group: groupId, topic, partition } = record.key
      const fields = record.value && { leaderEpoch: -1, expireTimestamp: -1, topicId: ZERO_UUID, ...record.value }
      return { type: 'offset', groupId, topic, partition, value: fields }
    }
    case 'GroupMetadata':
      return { type: 'group', groupId: record.key.group, value: record.value && ownBytes(record.value) }
    default:
      return record && (fromWire(record) ?? shareFromWire(record) ?? streamsFromWire(record))
  }
}

/**
 * Returns the group with a copy of each member's subscription and assignment. The decoded buffers are views of the
 * record batch, so they would keep the whole batch in memory.
 */
function ownBytes(value: StoredGroup): StoredGroup {
  const members = value.members.map((member) => ({
    ...member,
    subscription: ownCopy(member.subscription),
    assignment: ownCopy(member.assignment),
  }))
  return { ...value, members }
}
