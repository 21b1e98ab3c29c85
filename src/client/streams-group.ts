import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Connection, check } from './client.ts'
import type { GroupInfo } from './group-info.ts'

/**
 * Describes a streams group (KIP-1071); undefined if there is none of this id. A member has the partitions that its
 * active tasks read.
 */
export async function describeStreamsGroup(coordinator: Connection, groupId: string): Promise<GroupInfo | undefined> {
  if (!coordinator.versions.has(API_KEY.STREAMS_GROUP_DESCRIBE)) return undefined
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const { groups } = await coordinator.send(API_KEY.STREAMS_GROUP_DESCRIBE, request)
  const { errorCode, errorMessage, groupState: state, topology, members } = groups[0]!
  if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND || errorCode === ErrorCode.UNSUPPORTED_VERSION) return undefined
  check(errorCode, `Group ${groupId}`, errorMessage)
  const inputs = new Map(
    topology?.subtopologies?.map(({ subtopologyId, sourceTopics, repartitionSourceTopics }) => [
      subtopologyId,
      [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)],
    ]),
  )
  // A subtopology may read topics with fewer partitions than it has tasks.
  const names = [...new Set([...inputs.values()].flat())].map((name) => ({ name }))
  const { topics } = await coordinator.send(API_KEY.METADATA, { topics: names, allowAutoTopicCreation: false })
  const counts = new Map(topics.map(({ name, partitions }) => [name, partitions.length]))
  const readBy = (tasks: { subtopologyId: string; partitions: readonly number[] }) =>
    (inputs.get(tasks.subtopologyId) ?? []).flatMap((topic) =>
      tasks.partitions.flatMap((partition) => (partition < (counts.get(topic) ?? 0) ? { topic, partition } : [])),
    )
  return {
    state,
    members: members.map((member) => ({ ...member, partitions: member.assignment.activeTasks.flatMap(readBy) })),
  }
}
