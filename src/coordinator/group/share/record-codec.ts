import type { GroupRecordInput, GroupRecord as WireRecord } from '../../../../protocol/group/index.ts'
import { sortedNames } from '../consumer/member.ts'
import { fromList, toList } from '../modern/partitions.ts'
import { type ShareGroupRecord, type SharePart, shareRecord } from './records.ts'

/** The schema version of the record values. All record types of share groups have only version 0. */
const version = 0

export function shareToWire(record: ShareGroupRecord): GroupRecordInput {
  const key = { groupId: record.groupId }
  switch (record.part) {
    case 'group':
      return { type: 'ShareGroupMetadata', key, version, value: record.value }
    case 'assignment':
      return { type: 'ShareGroupTargetAssignmentMetadata', key, version, value: record.value }
    case 'state':
      return { type: 'ShareGroupStatePartitionMetadata', key, version, value: record.value }
  }
  const member = { key: { ...key, memberId: record.memberId }, version }
  switch (record.part) {
    case 'member':
      return { type: 'ShareGroupMemberMetadata', ...member, value: record.value }
    case 'member target': {
      const value = record.value && { topicPartitions: toList(record.value) }
      return { type: 'ShareGroupTargetAssignmentMember', ...member, value }
    }
    case 'member assignment': {
      const current = record.value
      const value = current && {
        memberEpoch: current.epoch,
        previousMemberEpoch: current.previousEpoch,
        state: current.state,
        assignedPartitions: toList(current.assigned),
      }
      return { type: 'ShareGroupCurrentMemberAssignment', ...member, value }
    }
  }
}

/**
 * Converts a decoded `__consumer_offsets` record to the coordinator's own record type. Returns undefined if the record
 * does not belong to a share group.
 */
export function shareFromWire(record: WireRecord): ShareGroupRecord | undefined {
  const part = partOf(record)
  return part && 'groupId' in record.key ? shareRecord(record.key.groupId, part) : undefined
}

function partOf({ type, key, value }: WireRecord): SharePart | undefined {
  switch (type) {
    case 'ShareGroupMetadata':
      return { part: 'group', value }
    case 'ShareGroupTargetAssignmentMetadata':
      return { part: 'assignment', value }
    case 'ShareGroupStatePartitionMetadata':
      return { part: 'state', value }
    case 'ShareGroupMemberMetadata': {
      const metadata = value && { ...value, subscribedTopicNames: sortedNames(value.subscribedTopicNames) }
      return { part: 'member', memberId: key.memberId, value: metadata }
    }
    case 'ShareGroupTargetAssignmentMember':
      return { part: 'member target', memberId: key.memberId, value: value && fromList(value.topicPartitions) }
    case 'ShareGroupCurrentMemberAssignment': {
      const current = value && {
        epoch: value.memberEpoch,
        previousEpoch: value.previousMemberEpoch,
        state: value.state,
        assigned: fromList(value.assignedPartitions),
      }
      return { part: 'member assignment', memberId: key.memberId, value: current }
    }
    default:
      return undefined
  }
}
