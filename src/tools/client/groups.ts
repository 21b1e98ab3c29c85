// Lists, describes and deletes groups of all types.
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Client, type Connection, check } from './client.ts'
import { GROUP_TYPES, type GroupInfo } from './group-types.ts'
import { inParts } from './in-parts.ts'
import { checkAll, type Outcome } from './outcomes.ts'

/**
 * The errors that a coordinator returns if the describe API does not match the group's type, as when ShareGroupDescribe
 * is sent for a classic group.
 */
const NOT_OF_THIS_TYPE: readonly number[] = [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION]
/** With this epoch in its heartbeat, a member leaves a share group. */
const LEAVE_EPOCH = -1

export interface ListedGroup extends Pick<GroupInfo, 'groupId' | 'type' | 'state'> {
  /**
   * The protocol type, such as consumer or connect. It is empty for a group that is used only to store committed
   * offsets.
   */
  readonly protocolType: string
}

/**
 * Returns the groups that one broker coordinates, and the error code of its response. If there is an error, for example
 * because the broker is still loading groups, the list may be incomplete.
 */
export async function tryListGroups(broker: Connection): Promise<{ errorCode: number; groups: ListedGroup[] }> {
  const { errorCode, groups } = await broker.send(API_KEY.LIST_GROUPS, {})
  const listed = groups.map(({ groupId, groupType, groupState: state, protocolType }) => {
    return { groupId, type: groupType.toLowerCase() || 'classic', state, protocolType }
  })
  return { errorCode, groups: listed }
}

/**
 * Returns the groups that one broker coordinates. Throws ClientError if the broker returns any error, including the
 * error that it is still loading its groups.
 */
export async function listGroupsAt(broker: Connection): Promise<ListedGroup[]> {
  const { errorCode, groups } = await tryListGroups(broker)
  check(errorCode, 'Groups')
  return groups
}

/**
 * Lists the groups of all brokers, waiting for any broker that is still loading its groups. Throws ClientError if a
 * broker returns an error for any other reason.
 */
export async function listGroups(client: Client): Promise<ListedGroup[]> {
  // Remove duplicates. While a group is moving between coordinators, both the old and the new coordinator may list the
  // group.
  const byId = new Map<string, ListedGroup>()
  for (const [nodeId, { errorCode, groups }] of await client.everyBroker(tryListGroups)) {
    check(errorCode, `Groups of broker ${nodeId}`)
    for (const group of groups) byId.set(group.groupId, group)
  }
  return [...byId.values()]
}

/**
 * Describes groups that the given coordinator has listed in a ListGroups response, and returns the descriptions by
 * group id. Groups of an unknown type are left out.
 */
export async function describeGroups(
  client: Client,
  coordinator: Connection,
  groups: readonly ListedGroup[],
): Promise<Map<string, GroupInfo>> {
  const described = new Map<string, GroupInfo>()
  for (const [name, ofType] of Map.groupBy(groups, ({ type }) => type)) {
    const type = GROUP_TYPES.get(name)
    if (type === undefined) continue
    const groupIds = ofType.map(({ groupId }) => groupId)
    for await (const part of inParts(client, groupIds))
      for (const group of await type.describe(coordinator, part)) described.set(group.groupId, group)
  }
  return described
}

/**
 * Describes a group of any type. An error is reported in the result instead of being thrown. A group that does not
 * exist has the state Dead and no error. The describe API of each group type is tried in turn, which is cheaper than
 * listing all groups to learn the type.
 */
export async function tryDescribeGroup(coordinator: Connection, groupId: string): Promise<GroupInfo> {
  for (const { apiKey, describe } of GROUP_TYPES.values()) {
    if (!coordinator.versions.has(apiKey)) continue
    const [group] = await describe(coordinator, [groupId])
    if (!NOT_OF_THIS_TYPE.includes(group!.errorCode)) return group!
  }
  const missing = { type: 'classic', state: 'Dead', assignor: '', members: [], topics: [] }
  return { about: `Group ${groupId}`, errorCode: ErrorCode.NONE, groupId, ...missing }
}

/**
 * Describes a group of any type. A group that does not exist has the state Dead. Throws ClientError if the coordinator
 * returns an error.
 */
export async function describeGroup(coordinator: Connection, groupId: string): Promise<GroupInfo> {
  const group = await tryDescribeGroup(coordinator, groupId)
  checkAll([group])
  return group
}

/** Deletes the groups and their offsets. A group can be deleted only if it has no members. */
export async function deleteGroups(
  coordinator: Connection,
  groupIds: readonly string[],
): Promise<(Outcome & { readonly groupId: string })[]> {
  const { results } = await coordinator.send(API_KEY.DELETE_GROUPS, { groupsNames: groupIds })
  return results.map((result) => ({ ...result, about: `Group ${result.groupId}` }))
}

/**
 * Removes members from a classic group or a consumer group. Error codes in the response are ignored, since a member may
 * have left already. Throws PeerError if the connection fails.
 */
export async function removeMembers(
  coordinator: Connection,
  groupId: string,
  memberIds: readonly string[],
  reason: string | null = null,
): Promise<void> {
  await coordinator.send(API_KEY.LEAVE_GROUP, { groupId, members: memberIds.map((memberId) => ({ memberId, reason })) })
}

/** Removes a member from a share group, for which LeaveGroup cannot be used. The response's error code is ignored. */
export async function removeShareMember(coordinator: Connection, groupId: string, memberId: string): Promise<void> {
  await coordinator.send(API_KEY.SHARE_GROUP_HEARTBEAT, { groupId, memberId, memberEpoch: LEAVE_EPOCH })
}
