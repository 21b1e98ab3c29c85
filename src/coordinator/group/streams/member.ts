import type { StreamsGroupMemberMetadataValue } from '../../../../protocol/group/streams-group-member-metadata.ts'
import {
  EPOCH,
  type GroupEpoch,
  MEMBER_STATE,
  type MemberOf,
  type Progress,
  type TargetEpoch,
} from '../modern/group-types.ts'
import {
  fromList,
  NO_PARTITIONS,
  type OwnedPartitions,
  type Partitions,
  samePartitions,
  withoutEpochs,
} from '../modern/partitions.ts'

/**
 * The roles in which a member can hold a task. A member holds each of its tasks in only one role. Like Apache Kafka
 * 4.4, this coordinator assigns no warm-up tasks.
 */
export const ROLES = ['activeTasks', 'standbyTasks', 'warmupTasks'] as const
export type Role = (typeof ROLES)[number]
export type ByRole<T> = Readonly<Record<Role, T>>

export const byRole = <T>(of: (role: Role) => T): ByRole<T> => ({
  activeTasks: of('activeTasks'),
  standbyTasks: of('standbyTasks'),
  warmupTasks: of('warmupTasks'),
})

/**
 * A list of Kafka Streams tasks in the format that requests, responses and stored records use. A task is identified by
 * a subtopology and a partition number.
 */
export type TaskList = readonly { readonly subtopologyId: string; readonly partitions: readonly number[] }[]

export const NO_TASKS = byRole(() => NO_PARTITIONS)

export const byKey = <T>([one]: readonly [string, T], [other]: readonly [string, T]): number => (one < other ? -1 : 1)

export const toTaskList = (tasks: Partitions) =>
  [...tasks].sort(byKey).map(([subtopologyId, partitions]) => ({ subtopologyId, partitions: [...partitions] }))

export const fromTaskList = (list: TaskList): Partitions =>
  fromList(list.map(({ subtopologyId, partitions }) => ({ topicId: subtopologyId, partitions })))

export interface KeyValue {
  readonly key: string
  readonly value: string
}

/** Sorts pairs by key. If a key occurs several times, its last value is kept. */
export const sortedPairs = (pairs: readonly KeyValue[]): KeyValue[] =>
  [...new Map(pairs.map(({ key, value }) => [key, value]))].sort(byKey).map(([key, value]) => ({ key, value }))

export const samePairs = (one: readonly KeyValue[], other: readonly KeyValue[]): boolean =>
  one === other ||
  (one.length === other.length && one.every(({ key, value }, i) => key === other[i]!.key && value === other[i]!.value))

/**
 * The metadata that a member of a streams group reports about itself. Each member is one thread of an application.
 * Members in the same process share that process's local disk.
 */
export type MemberMetadata = StreamsGroupMemberMetadataValue

/**
 * A member's current active, standby and warm-up tasks, each grouped by subtopology id. Every task carries the epoch at
 * which it was assigned, but that epoch is persisted only for active tasks.
 */
export interface CurrentAssignment extends Progress {
  readonly assigned: ByRole<OwnedPartitions>
  /**
   * The tasks that the member was told to give up. The member owns these tasks until it confirms their release in a
   * heartbeat.
   */
  readonly revoking: ByRole<OwnedPartitions>
}

export interface StreamsEpoch extends GroupEpoch {
  /**
   * The epoch of the group's topology, if its topics have passed validation. -1 means that a topic is missing or has
   * the wrong number of partitions.
   */
  readonly validatedTopologyEpoch: number
  /**
   * The configs that the assignor had when this group epoch began, sorted by key. A new group epoch starts when one of
   * these configs changes.
   */
  readonly lastAssignmentConfigs: KeyValue[]
  /**
   * The epoch of the topology description that Apache Kafka can store for a group (KIP-1331). Odradek does not use this
   * field, and only preserves its value.
   */
  readonly storedDescriptionTopologyEpoch: number
  readonly failedDescriptionTopologyEpoch: number
}

export interface StreamsTypes {
  readonly header: StreamsEpoch & TargetEpoch
  readonly metadata: MemberMetadata
  readonly current: CurrentAssignment
  readonly target: ByRole<Partitions>
}

export type Member = MemberOf<StreamsTypes>

export const NEW_MEMBER: Omit<Member, 'memberId'> = {
  metadata: {
    instanceId: null,
    rackId: null,
    clientId: '',
    clientHost: '',
    rebalanceTimeoutMs: -1,
    topologyEpoch: -1,
    processId: '',
    userEndpoint: null,
    clientTags: [],
  },
  current: { epoch: EPOCH.JOIN, previousEpoch: 0, state: MEMBER_STATE.STABLE, assigned: NO_TASKS, revoking: NO_TASKS },
}

export const assignedTasks = ({ current }: Member) =>
  byRole((role) => toTaskList(withoutEpochs(current.assigned[role])))

export const sameTasks = (one: ByRole<OwnedPartitions>, other: ByRole<OwnedPartitions>): boolean =>
  ROLES.every(
    (role) => one[role] === other[role] || samePartitions(withoutEpochs(one[role]), withoutEpochs(other[role])),
  )

export const sameEndpoint = ({ userEndpoint: one }: MemberMetadata, { userEndpoint: other }: MemberMetadata): boolean =>
  one?.host === other?.host && one?.port === other?.port

/** Returns whether two versions of a member's metadata agree in all fields that an assignor may use. */
export const samePlacement = (one: MemberMetadata, other: MemberMetadata): boolean =>
  one.topologyEpoch === other.topologyEpoch &&
  one.rackId === other.rackId &&
  one.processId === other.processId &&
  samePairs(one.clientTags, other.clientTags)

const CLIENT_FIELDS = ['instanceId', 'clientId', 'clientHost', 'rebalanceTimeoutMs'] as const

export const sameMetadata = (one: MemberMetadata, other: MemberMetadata): boolean =>
  samePlacement(one, other) && sameEndpoint(one, other) && CLIENT_FIELDS.every((field) => one[field] === other[field])
