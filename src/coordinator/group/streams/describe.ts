import type { StreamsGroupDescribeResponse } from '../../../../protocol/api/89-streams-group-describe.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { isRefusal } from '../modern/refusal.ts'
import type { TopicDirectory } from '../ports.ts'
import { assignedTasks, byKey, byRole, NO_TASKS, toTaskList } from './member.ts'
import type { StreamsGroup } from './streams-group.ts'
import type { InternalTopic } from './subtopology.ts'
import { toOffsetList } from './task-offsets.ts'
import type { Topology } from './topology.ts'

export type DescribedStreamsGroup = (typeof StreamsGroupDescribeResponse.Input)['groups'][number]

/**
 * Describes the committed state of a streams group. Tasks that a member is giving up are not listed in its assignment.
 */
export function describeStreamsGroup(topics: TopicDirectory, group: StreamsGroup): DescribedStreamsGroup {
  const members = [...group.members.committedEntries()].map(([memberId, member]) => {
    const { rebalanceTimeoutMs: _, ...metadata } = member.metadata
    const { taskOffsets, taskEndOffsets } = group.offsetsOf(memberId)
    const target = group.targets.getCommitted(memberId) ?? NO_TASKS
    return {
      memberId,
      memberEpoch: member.current.epoch,
      ...metadata,
      taskOffsets: toOffsetList(taskOffsets),
      taskEndOffsets: toOffsetList(taskEndOffsets),
      assignment: assignedTasks(member),
      targetAssignment: byRole((role) => toTaskList(target[role])),
      isClassic: false,
    }
  })
  const { epoch, assignmentEpoch } = group.header.getCommitted()
  const topology = group.committedTopology
  return {
    errorCode: ErrorCode.NONE,
    groupId: group.groupId,
    groupState: group.listed().groupState,
    groupEpoch: epoch,
    assignmentEpoch,
    topology: topology && describeTopology(topics, topology),
    members,
    assignorName: 'sticky',
  }
}

/**
 * Describes a topology. Internal topics are shown with their actual partition counts once all required topics are
 * ready. Until then, they have the counts that the client requested.
 */
function describeTopology(topics: TopicDirectory, topology: Topology) {
  const { layout } = topology.configure(topics)
  const isReady = !isRefusal(layout) && !layout.status
  const described = (internal: readonly InternalTopic[]) =>
    internal
      .map((topic) => (isReady ? { ...topic, partitions: topics.partitionCountOf(topic.name) } : topic))
      .sort((one, other) => (one.name < other.name ? -1 : 1))
  return {
    epoch: topology.epoch,
    subtopologies: [...topology.subtopologies].sort(byKey).map(([subtopologyId, subtopology]) => ({
      subtopologyId,
      sourceTopics: subtopology.sourceTopics.toSorted(),
      repartitionSinkTopics: subtopology.repartitionSinkTopics.toSorted(),
      stateChangelogTopics: described(subtopology.stateChangelogTopics),
      repartitionSourceTopics: described(subtopology.repartitionSourceTopics),
    })),
  }
}
