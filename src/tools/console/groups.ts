import { groupBy } from '../../base/group-by.ts'
import type { Client, Connection } from '../client/client.ts'
import { type CommittedOffset, offsetsOfGroups } from '../client/group-offsets.ts'
import { GROUP_TYPES, type GroupInfo } from '../client/group-types.ts'
import { describeGroups, listGroupsAt } from '../client/groups.ts'
import { inParts } from '../client/in-parts.ts'
import { hasSucceeded } from '../client/outcomes.ts'
import { fromCoordinators } from './coordinators.ts'

export interface FoundGroup extends Pick<GroupInfo, 'groupId' | 'type' | 'state' | 'assignor' | 'members'> {
  /** False if the group is known only from ListGroups. Its members are then unknown. */
  readonly isDescribed: boolean
  /** False if the coordinator has not returned the offsets of the group. */
  readonly hasOffsets: boolean
  readonly offsets: readonly CommittedOffset[]
}

async function groupsAt(client: Client, broker: Connection): Promise<FoundGroup[]> {
  const listed = await listGroupsAt(broker)
  const active = listed.filter(({ state }) => state !== 'Empty')
  const described = await describeGroups(client, broker, active)
  const offsets = new Map<string, CommittedOffset[]>()
  for (const [type, ofType] of groupBy(listed, (group) => group.type)) {
    const groupIds = GROUP_TYPES.has(type) ? ofType.map(({ groupId }) => groupId) : []
    for await (const part of inParts(client, groupIds))
      for (const group of await offsetsOfGroups(broker, type, part))
        if (hasSucceeded(group)) offsets.set(group.groupId, group.offsets)
  }
  return listed.map((group) => {
    const info = described.get(group.groupId)
    const { assignor = '', members = [] } = info ?? {}
    const isDescribed = info === undefined ? group.state === 'Empty' : hasSucceeded(info)
    const hasOffsets = offsets.has(group.groupId) || !GROUP_TYPES.has(group.type)
    return { ...group, assignor, members, isDescribed, hasOffsets, offsets: offsets.get(group.groupId) ?? [] }
  })
}

/** Returns all groups with their members and offsets, and warnings if some may be missing. */
export async function allGroups(client: Client): Promise<{ items: FoundGroup[]; unchecked: string[] }> {
  const { items, unchecked } = await fromCoordinators(client, 'groups', (broker) => groupsAt(client, broker))
  // Removes duplicates, because two brokers may list the same group while its coordinator moves.
  return { items: [...new Map(items.map((group) => [group.groupId, group])).values()], unchecked }
}
