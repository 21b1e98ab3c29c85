import type { ShareGroupStatePartitionMetadataValue } from '../../../../protocol/group/share-group-state-partition-metadata.ts'
import type { GroupShard } from '../group-shard.ts'
import { ascending, fromList, NO_PARTITIONS, type Partitions, toList } from '../modern/partitions.ts'
import type { TopicDirectory } from '../ports.ts'
import { type ShareGroupRecord, shareRecord } from './records.ts'

/**
 * Tracks which partitions of a share group have state in the share coordinator. When the group coordinator creates or
 * deletes that state, it records both the start and the end of the job, so that a new coordinator can finish the job
 * after a failover.
 */
export interface StatePartitions {
  readonly initializing: Partitions
  /**
   * Partitions for which the share coordinator has created this group's share state, such as the start offset. Only
   * these partitions are assigned to members.
   */
  readonly initialized: Partitions
  /** Ids of the topics whose state is being deleted. */
  readonly deleting: readonly string[]
}

export const NO_STATE_PARTITIONS: StatePartitions = {
  initializing: NO_PARTITIONS,
  initialized: NO_PARTITIONS,
  deleting: [],
}

export const statePartitionsOf = (value: ShareGroupStatePartitionMetadataValue): StatePartitions => ({
  initializing: fromList(value.initializingTopics),
  initialized: fromList(value.initializedTopics),
  deleting: value.deletingTopics.map(({ topicId }) => topicId),
})

export function statePartitionsRecord(
  topics: TopicDirectory,
  groupId: string,
  state: StatePartitions,
): ShareGroupRecord {
  const named = (topicId: string) => ({ topicId, topicName: topics.topicNameOf(topicId) ?? '<UNKNOWN>' })
  const listed = (partitions: Partitions) => toList(partitions).map((topic) => ({ ...topic, ...named(topic.topicId) }))
  const value = {
    initializingTopics: listed(state.initializing),
    initializedTopics: listed(state.initialized),
    deletingTopics: state.deleting.map(named),
  }
  return shareRecord(groupId, { part: 'state', value })
}

function union(one: Partitions, other: Partitions): Partitions {
  const both = new Map(one)
  for (const [topicId, numbers] of other)
    both.set(topicId, ascending(new Set([...(one.get(topicId) ?? []), ...numbers])))
  return both
}

export const difference = (one: Partitions, other: Partitions): Partitions =>
  fromList(
    toList(one).map(({ topicId, partitions }) => {
      const unwanted = new Set(other.get(topicId))
      return { topicId, partitions: partitions.filter((partition) => !unwanted.has(partition)) }
    }),
  )

export const ofTopics = (partitions: Partitions, keep: (topicId: string) => boolean): Partitions =>
  new Map([...partitions].filter(([topicId]) => keep(topicId)))

/** Returns all partitions of the named topics. Topics that do not exist are left out. */
export const allPartitions = (topics: TopicDirectory, names: Iterable<string>): Partitions =>
  fromList(
    [...names].map((name) => ({
      topicId: topics.topicIdOf(name) ?? '',
      partitions: Array.from({ length: topics.partitionCountOf(name) }, (_, partition) => partition),
    })),
  )

export const beginInitializing = (state: StatePartitions, partitions: Partitions): StatePartitions => ({
  ...state,
  initializing: union(state.initializing, partitions),
  deleting: state.deleting.filter((topicId) => !partitions.has(topicId)),
})

export const endInitializing = (state: StatePartitions, partitions: Partitions): StatePartitions => ({
  ...state,
  initializing: difference(state.initializing, partitions),
  initialized: union(state.initialized, partitions),
})

export const withoutTopics = (state: StatePartitions, topicIds: ReadonlySet<string>): StatePartitions => ({
  initializing: ofTopics(state.initializing, (topicId) => !topicIds.has(topicId)),
  initialized: ofTopics(state.initialized, (topicId) => !topicIds.has(topicId)),
  deleting: state.deleting.filter((topicId) => !topicIds.has(topicId)),
})

export function beginDeleting(state: StatePartitions, topicIds: ReadonlySet<string>): StatePartitions {
  const rest = withoutTopics(state, topicIds)
  return { ...rest, deleting: [...rest.deleting, ...topicIds] }
}

export const topicIdsOf = ({ initializing, initialized, deleting }: StatePartitions): Set<string> =>
  new Set([...initialized.keys(), ...initializing.keys(), ...deleting])

/**
 * Returns the records that remove the deleted topics from each share group's list of partitions. The partitions'
 * delivery state is deleted separately, by the share coordinator.
 */
export function dropShareTopics(shard: GroupShard, topicIds: ReadonlySet<string>): ShareGroupRecord[] {
  return shard
    .shareGroups()
    .filter(({ state }) => [...topicIdsOf(state.get())].some((topicId) => topicIds.has(topicId)))
    .map(({ groupId, state }) => statePartitionsRecord(shard.env.topics, groupId, withoutTopics(state.get(), topicIds)))
}
