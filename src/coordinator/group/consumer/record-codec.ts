import type { ConsumerGroupCurrentMemberAssignmentValue } from '../../../../protocol/group/consumer-group-current-member-assignment.ts'
import type { ConsumerGroupMemberMetadataValue } from '../../../../protocol/group/consumer-group-member-metadata.ts'
import type { GroupRecordInput, GroupRecord as WireRecord } from '../../../../protocol/group/index.ts'
import { ownCopy } from '../../../base/own-copy.ts'
import { ascending, fromList, type OwnedPartitions, ownedFromList, toList } from '../modern/partitions.ts'
import { type CurrentAssignment, type MemberMetadata, sortedNames } from './member.ts'
import { type ConsumerPart, type ConsumerRecord, consumerRecord } from './records.ts'

/** The schema version of the record values. All record types of consumer groups have only version 0. */
const version = 0

export function toWire(record: ConsumerRecord): GroupRecordInput {
  const key = { groupId: record.groupId }
  switch (record.part) {
    case 'group':
      return { type: 'ConsumerGroupMetadata', key, version, value: record.value }
    case 'assignment':
      return { type: 'ConsumerGroupTargetAssignmentMetadata', key, version, value: record.value }
    case 'partitions':
      return { type: 'ConsumerGroupPartitionMetadata', key, version, value: record.value && { topics: [] } }
    case 'regex': {
      const value = record.value && { ...record.value, topics: sortedNames(record.value.topics) }
      return {
        type: 'ConsumerGroupRegularExpression',
        key: { ...key, regularExpression: record.regex },
        version,
        value,
      }
    }
  }
  const member = { key: { ...key, memberId: record.memberId }, version }
  switch (record.part) {
    case 'member':
      return { type: 'ConsumerGroupMemberMetadata', ...member, value: record.value && metadataToWire(record.value) }
    case 'member target': {
      const value = record.value && { topicPartitions: toList(record.value) }
      return { type: 'ConsumerGroupTargetAssignmentMember', ...member, value }
    }
    case 'member assignment': {
      const value = record.value && assignmentToWire(record.value)
      return { type: 'ConsumerGroupCurrentMemberAssignment', ...member, value }
    }
  }
}

/**
 * Converts a decoded `__consumer_offsets` record to the coordinator's own record type. Returns undefined if the record
 * does not belong to a consumer group.
 */
export function fromWire(record: WireRecord): ConsumerRecord | undefined {
  const part = partOf(record)
  return part && 'groupId' in record.key ? consumerRecord(record.key.groupId, part) : undefined
}

function partOf({ type, key, value }: WireRecord): ConsumerPart | undefined {
  switch (type) {
    case 'ConsumerGroupMetadata':
      return { part: 'group', value }
    case 'ConsumerGroupTargetAssignmentMetadata':
      return { part: 'assignment', value }
    case 'ConsumerGroupPartitionMetadata':
      return { part: 'partitions', value: value && true }
    case 'ConsumerGroupRegularExpression':
      return {
        part: 'regex',
        regex: key.regularExpression,
        value: value && { ...value, topics: new Set(value.topics) },
      }
    case 'ConsumerGroupMemberMetadata':
      return { part: 'member', memberId: key.memberId, value: value && metadataFromWire(value) }
    case 'ConsumerGroupTargetAssignmentMember':
      return { part: 'member target', memberId: key.memberId, value: value && fromList(value.topicPartitions) }
    case 'ConsumerGroupCurrentMemberAssignment':
      return { part: 'member assignment', memberId: key.memberId, value: value && assignmentFromWire(value) }
    default:
      return undefined
  }
}

const metadataToWire = ({ topicNames, topicRegex, assignor, classic, ...rest }: MemberMetadata) => ({
  ...rest,
  subscribedTopicNames: [...topicNames],
  subscribedTopicRegex: topicRegex,
  serverAssignor: assignor,
  classicMemberMetadata: classic && {
    sessionTimeoutMs: classic.sessionTimeoutMs,
    supportedProtocols: [...classic.protocols],
  },
})

function metadataFromWire(value: ConsumerGroupMemberMetadataValue): MemberMetadata {
  const { subscribedTopicNames, subscribedTopicRegex, serverAssignor, classicMemberMetadata: classic, ...rest } = value
  return {
    ...rest,
    topicNames: sortedNames(subscribedTopicNames),
    topicRegex: subscribedTopicRegex ?? '',
    assignor: serverAssignor,
    // An empty protocol list means that the member does not use the classic protocol. Checking for null is not enough,
    // because an absent `classicMemberMetadata` field decodes as an empty struct.
    classic: !classic?.supportedProtocols.length
      ? null
      : {
          sessionTimeoutMs: classic.sessionTimeoutMs,
          // `metadata` is a view into the record batch from which it was decoded. Copy the bytes, so that the group
          // does not keep the whole batch in memory.
          protocols: classic.supportedProtocols.map(({ name, metadata }) => ({
            name,
            metadata: ownCopy(metadata),
          })),
        },
  }
}

const assignmentToWire = ({ epoch, previousEpoch, state, assigned, revoking }: CurrentAssignment) => ({
  memberEpoch: epoch,
  previousMemberEpoch: previousEpoch,
  state,
  assignedPartitions: ownedToWire(assigned),
  partitionsPendingRevocation: ownedToWire(revoking),
})

const ownedToWire = (owned: OwnedPartitions) =>
  [...owned].map(([topicId, epochs]) => {
    const partitions = ascending(epochs.keys())
    return { topicId, partitions, assignmentEpochs: partitions.map((partition) => epochs.get(partition)!) }
  })

function assignmentFromWire(value: ConsumerGroupCurrentMemberAssignmentValue): CurrentAssignment {
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: value.state,
    assigned: ownedFromList(value.assignedPartitions, value.memberEpoch),
    revoking: ownedFromList(value.partitionsPendingRevocation, value.memberEpoch),
  }
}
