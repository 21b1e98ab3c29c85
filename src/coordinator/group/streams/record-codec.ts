import type { GroupRecordInput, GroupRecord as WireRecord } from '../../../../protocol/group/index.ts'
import type { StreamsGroupCurrentMemberAssignmentValue } from '../../../../protocol/group/streams-group-current-member-assignment.ts'
import { MEMBER_STATE } from '../modern/group-types.ts'
import { type OwnedPartitions, ownedFromList, withoutEpochs } from '../modern/partitions.ts'
import { type ByRole, byRole, type CurrentAssignment, fromTaskList, sortedPairs, toTaskList } from './member.ts'
import { type StreamsPart, type StreamsRecord, streamsRecord } from './records.ts'
import { Topology } from './topology.ts'

/** The schema version of the record values. All record types of streams groups have only version 0. */
const version = 0

/**
 * The states of a member. The records of streams groups store a state as its position in this list, counting from 1.
 */
const STATES: readonly number[] = [MEMBER_STATE.STABLE, MEMBER_STATE.UNREVOKED, MEMBER_STATE.UNRELEASED]
const UNKNOWN_STATE = 127

export function streamsToWire(record: StreamsRecord): GroupRecordInput {
  const key = { groupId: record.groupId }
  switch (record.part) {
    case 'group':
      return { type: 'StreamsGroupMetadata', key, version, value: record.value }
    case 'topology':
      return { type: 'StreamsGroupTopology', key, version, value: record.value?.value ?? null }
    case 'assignment':
      return { type: 'StreamsGroupTargetAssignmentMetadata', key, version, value: record.value }
  }
  const member = { key: { ...key, memberId: record.memberId }, version }
  switch (record.part) {
    case 'member':
      return { type: 'StreamsGroupMemberMetadata', ...member, value: record.value }
    case 'member target': {
      const target = record.value
      const value = target && byRole((role) => toTaskList(target[role]))
      return { type: 'StreamsGroupTargetAssignmentMember', ...member, value }
    }
    case 'member assignment': {
      const value = record.value && assignmentToWire(record.value)
      return { type: 'StreamsGroupCurrentMemberAssignment', ...member, value }
    }
  }
}

/**
 * Converts a decoded `__consumer_offsets` record to the coordinator's own record type. Returns undefined if the record
 * does not belong to a streams group.
 */
export function streamsFromWire(record: WireRecord): StreamsRecord | undefined {
  const part = partOf(record)
  return part && 'groupId' in record.key ? streamsRecord(record.key.groupId, part) : undefined
}

function partOf({ type, key, value }: WireRecord): StreamsPart | undefined {
  switch (type) {
    case 'StreamsGroupMetadata':
      return {
        part: 'group',
        value: value && { ...value, lastAssignmentConfigs: sortedPairs(value.lastAssignmentConfigs ?? []) },
      }
    case 'StreamsGroupTopology':
      return { part: 'topology', value: value && new Topology(value) }
    case 'StreamsGroupTargetAssignmentMetadata':
      return { part: 'assignment', value }
    case 'StreamsGroupMemberMetadata':
      return { part: 'member', memberId: key.memberId, value }
    case 'StreamsGroupTargetAssignmentMember': {
      const target = value && byRole((role) => fromTaskList(value[role]))
      return { part: 'member target', memberId: key.memberId, value: target }
    }
    case 'StreamsGroupCurrentMemberAssignment':
      return { part: 'member assignment', memberId: key.memberId, value: value && assignmentFromWire(value) }
    default:
      return undefined
  }
}

function assignmentToWire({ epoch, previousEpoch, state, assigned, revoking }: CurrentAssignment) {
  const pending = ownedToWire(revoking)
  return {
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    state: STATES.indexOf(state) + 1 || UNKNOWN_STATE,
    ...ownedToWire(assigned),
    activeTasksPendingRevocation: pending.activeTasks,
    standbyTasksPendingRevocation: pending.standbyTasks,
    warmupTasksPendingRevocation: pending.warmupTasks,
  }
}

const ownedToWire = (owned: ByRole<OwnedPartitions>) =>
  byRole((role) =>
    toTaskList(withoutEpochs(owned[role])).map((tasks) => {
      const epochs = owned[role].get(tasks.subtopologyId)!
      const assignmentEpochs = role === 'activeTasks' ? tasks.partitions.map((one) => epochs.get(one)!) : null
      return { ...tasks, assignmentEpochs }
    }),
  )

function assignmentFromWire(value: StreamsGroupCurrentMemberAssignmentValue): CurrentAssignment {
  const owned = (list: typeof value.activeTasks) =>
    ownedFromList(
      list.map((tasks) => ({ ...tasks, topicId: tasks.subtopologyId })),
      value.memberEpoch,
    )
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: STATES[value.state - 1] ?? UNKNOWN_STATE,
    assigned: byRole((role) => owned(value[role])),
    revoking: byRole((role) => owned(value[`${role}PendingRevocation`])),
  }
}
