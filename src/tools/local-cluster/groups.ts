// Looks up and deletes consumer groups through the brokers of this process. Each broker knows only the groups that it
// coordinates.
import { ErrorCode } from '../../../protocol/errors.ts'
import type { BrokerPart } from '../../node/broker/broker-part.ts'
import type { Connection } from '../client/client.ts'
import { type CommittedOffset, committedOffsets } from '../client/group-offsets.ts'
import type { GroupInfo } from '../client/group-types.ts'
import { deleteGroups, type ListedGroup, listGroupsAt, tryDescribeGroup, tryListGroups } from '../client/groups.ts'
import { hasSucceeded } from '../client/outcomes.ts'
import { type ClusterView, expectNone } from './cluster-view.ts'
import { connectionTo } from './local-connection.ts'

const RESET = 'the broker was reset'
/**
 * The DeleteGroups errors that are ignored when a test calls `reset()`, which removes all members, groups and topics:
 * - GROUP_ID_NOT_FOUND: the group had no offsets, and so disappeared with its last member.
 * - NON_EMPTY_GROUP: a running client has rejoined. Deleting the topics clears the group's offsets anyway.
 */
const HARMLESS: readonly number[] = [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.NON_EMPTY_GROUP]

const askCoordinators = <T>(view: ClusterView, ask: (connection: Connection) => Promise<T>): Promise<T[]> =>
  view.despiteKills(() => Promise.all(view.coordinators.map((broker) => ask(connectionTo(broker)))))

/** Returns the coordinator's description of a group, or undefined if the group currently has no coordinator. */
export async function findGroup(view: ClusterView, groupId: string): Promise<GroupInfo | undefined> {
  const answers = await askCoordinators(view, (connection) => tryDescribeGroup(connection, groupId))
  return answers.find(hasSucceeded)
}

/** Returns the groups that the running brokers coordinate, or undefined while one of them is loading. */
export async function findGroups(view: ClusterView): Promise<ListedGroup[] | undefined> {
  const answers = await askCoordinators(view, (connection) => tryListGroups(connection))
  return answers.some(({ errorCode }) => errorCode) ? undefined : answers.flatMap(({ groups }) => groups)
}

export async function groupsWithMembers(view: ClusterView): Promise<string[] | undefined> {
  return (await findGroups(view))?.flatMap(({ groupId, state }) => (['Empty', 'Dead'].includes(state) ? [] : groupId))
}

/**
 * Returns the committed offsets of a group, or undefined if it currently has no coordinator. Offsets for topics that no
 * longer exist are left out.
 */
export async function findOffsets(view: ClusterView, groupId: string): Promise<CommittedOffset[] | undefined> {
  const answers = await askCoordinators(view, (connection) => committedOffsets(connection, [groupId]))
  return answers
    .flat()
    .find(hasSucceeded)
    ?.offsets.filter(({ topic }) => view.findTopic(topic) !== undefined)
}

/** Deletes the groups that a broker coordinates. */
export async function deleteAllGroups(broker: BrokerPart): Promise<void> {
  const groupIds = (await listGroupsAt(connectionTo(broker))).map(({ groupId }) => groupId)
  if (groupIds.length === 0) return
  await Promise.all(groupIds.map((groupId) => removeMembersAt(broker, groupId, RESET)))
  for (const { groupId, errorCode } of await deleteGroups(connectionTo(broker), groupIds))
    if (!HARMLESS.includes(errorCode)) expectNone(errorCode, `group ${groupId} could not be deleted`)
}

/** Removes one member from a group, or all members if `memberId` is not given. */
export async function evictMembers(
  view: ClusterView,
  groupId: string,
  reason: string,
  memberId?: string,
): Promise<void> {
  await view.despiteKills(() =>
    Promise.all(view.brokers.map((broker) => removeMembersAt(broker, groupId, reason, memberId))),
  )
}

async function removeMembersAt(broker: BrokerPart, groupId: string, reason: string, onlyId?: string): Promise<void> {
  const { members } = await tryDescribeGroup(connectionTo(broker), groupId)
  const memberIds = members.map(({ memberId }) => memberId).filter((id) => id === (onlyId ?? id))
  await Promise.all(
    memberIds.map((id) => broker.groups.departures.remove(groupId, id, reason, `left: member ${id} (${reason})`)),
  )
}
