import { processMemory } from '../../base/system/memory.ts'
import type { Client, Connection } from '../client/client.ts'
import { NotOffered } from '../client/client-error.ts'
import { type CommittedOffset, offsetsInParts } from '../client/group-offsets.ts'
import type { GroupMember } from '../client/group-types.ts'
import { describeGroups, listGroupsAt } from '../client/groups.ts'
import { partitionKey } from '../client/topic-partitions.ts'
import { withCommas } from './words.ts'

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

export interface CoordinatedGroups {
  readonly connection: Connection
  readonly groupIds: readonly string[]
}

/** A process checks one offset for this much of its memory, most of which a broker may have. */
const BYTES_PER_OFFSET = 2048

/** Returns the committed offsets of all groups. @throws NotOffered if this process has no memory for them */
export async function offsetsOf(client: Client, coordinators: readonly CoordinatedGroups[]): Promise<GroupOffset[]> {
  const most = Math.floor(processMemory().household.bytes / BYTES_PER_OFFSET)
  let total = 0
  const ask = async ({ connection, groupIds }: CoordinatedGroups): Promise<GroupOffset[]> => {
    const found: GroupOffset[] = []
    for await (const { groupId, offsets } of offsetsInParts(client, connection, 'classic', groupIds)) {
      total += offsets.length
      if (total > most && client.isBesideBroker)
        throw new NotOffered(
          `The groups have more than ${withCommas(most)} offsets, for which this node has no memory. "odradek doctor" checks them all.`,
        )
      for (const { topic, partition, offset } of offsets) found.push({ groupId, topic, partition, offset })
    }
    return found
  }
  return (await Promise.all(coordinators.map(ask))).flat()
}
