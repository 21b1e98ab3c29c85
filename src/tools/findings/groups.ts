import type { Client, Connection } from '../client/client.ts'
import { type CommittedOffset, committedOffsets } from '../client/group-offsets.ts'
import type { GroupMember } from '../client/group-types.ts'
import { describeGroups, listGroupsAt } from '../client/groups.ts'
import { inParts } from '../client/in-parts.ts'
import { partitionKey } from '../client/topic-partitions.ts'

export interface Group {
  readonly groupId: string
  readonly isStable: boolean
  /**
   * Whether the group assigns each partition to exactly one member, as an ordinary consumer group does. This is false
   * for Kafka Streams, which assigns tasks, and for share groups.
   */
  readonly isPlain: boolean
  /** The group's members. The list is filled only for consumer, share and streams groups. */
  readonly members: readonly GroupMember[]
}

export const topicsOf = ({ members }: Group): Set<string> => new Set(members.flatMap(({ topics }) => topics))

/** Returns all groups that a broker coordinates. */
export async function groupsOf(client: Client, coordinator: Connection): Promise<Group[]> {
  const listed = await listGroupsAt(coordinator)
  const active = listed.filter(
    ({ protocolType, state }) => ['consumer', 'share', 'streams'].includes(protocolType) && state !== 'Empty',
  )
  const described = await describeGroups(client, coordinator, active)
  return listed.map(({ groupId }) => {
    const { type, state, assignor, members = [] } = described.get(groupId) ?? {}
    const isPlain = type === 'consumer' || (type === 'classic' && assignor !== 'stream')
    if (state !== 'NotReady') return { groupId, isStable: state === 'Stable', isPlain, members }
    // Do not report this streams group's repartition topics as missing. They are not created until all source topics
    // exist, so a missing source topic would be the real problem.
    const isSource = (topic: string) => !(topic.startsWith(`${groupId}-`) && topic.endsWith('-repartition'))
    const waiting = members.map((member) => ({ ...member, topics: member.topics.filter(isSource) }))
    return { groupId, isStable: true, isPlain, members: waiting }
  })
}

export type GroupOffset = CommittedOffset & { readonly groupId: string }

export const offsetKey = (one: GroupOffset): string => `${partitionKey(one)} ${one.offset} ${one.groupId}`

/** Returns the committed offsets of the given groups, which must all have the same coordinator. */
export async function offsetsOf(
  client: Client,
  coordinator: Connection,
  groupIds: readonly string[],
): Promise<GroupOffset[]> {
  const found: GroupOffset[] = []
  for await (const ids of inParts(client, groupIds))
    for (const { groupId, offsets } of await committedOffsets(coordinator, ids))
      for (const { topic, partition, offset } of offsets) found.push({ groupId, topic, partition, offset })
  return found
}
