import { ErrorCode } from '../../../protocol/errors.ts'
import { type Client, type Coordinator, check } from './client.ts'
import { offsetsOfGroup } from './group-offsets.ts'
import type { GroupInfo } from './group-types.ts'
import { describeGroup } from './groups.ts'
import { askAll } from './in-parts.ts'
import { type FoundOffset, OFFSET_OF, tryOffsetsAt } from './offsets.ts'
import { byTopicAndPartition, ledPartitions, partitionKey, type TopicPartition } from './topic-partitions.ts'

interface GroupRow {
  readonly topic: string | null
  readonly partition: number | null
  /** The group's committed offset, or null if it has none. */
  readonly currentOffset: number | null
  /** The partition's end offset, or null if the topic was deleted or the partition has no leader. */
  readonly logEndOffset: number | null
  readonly lag: number | null
  readonly consumerId: string | null
  readonly host: string | null
  readonly clientId: string | null
}

export interface DescribedGroup {
  readonly group: string
  readonly state: string
  readonly members: number
  readonly partitions: readonly GroupRow[]
}

export interface FoundGroup extends Coordinator {
  readonly group: GroupInfo
}

/** Asks the coordinators about groups of any type. A group that does not exist has the state Dead. */
export const findGroups = (client: Client, groupIds: readonly string[]): Promise<FoundGroup[]> =>
  askAll(groupIds, async (groupId) => {
    const coordinator = await client.findCoordinator('group', groupId)
    return { ...coordinator, group: await describeGroup(coordinator.connection, groupId) }
  })

type Committed = Awaited<ReturnType<typeof offsetsOfGroup>>

/**
 * Describes each group as a table. Each partition has a row with its offsets and its owner. A member without partitions
 * gets a row with no offsets. In a share group a partition can have several owners: each gets a row, but the offsets
 * are shown only once.
 *
 * @param scope `own` has only the assigned and committed partitions, as in Kafka's tool, and `all` each partition of the
 *   topics that the group reads or has committed
 */
export async function describedGroups(
  client: Client,
  found: readonly FoundGroup[],
  scope: 'own' | 'all' = 'own',
): Promise<DescribedGroup[]> {
  const committed = await askAll(found, ({ connection, group }) => offsetsOfGroup(connection, group))
  const existing = ledPartitions(await client.topics(null))
  const byTopic = Map.groupBy(scope === 'all' ? existing : [], ({ topic }) => topic)
  const listed = found.map(({ group }, at): TopicPartition[] => {
    const own = [...committed[at]!, ...group.members.flatMap(({ partitions }) => partitions)]
    const topics = new Set([...own.map(({ topic }) => topic), ...group.topics])
    return [...own, ...[...topics].flatMap((topic) => byTopic.get(topic) ?? [])]
  })
  const shown = new Set(listed.flat().map(partitionKey))
  const led = existing.filter((partition) => shown.has(partitionKey(partition)))
  const { found: ends } = await tryOffsetsAt(client, led, OFFSET_OF.LATEST)
  const written = scope === 'all' ? led.filter((one) => ends.get(partitionKey(one))?.offset) : []
  const { found: starts } = await tryOffsetsAt(client, written, OFFSET_OF.EARLIEST)
  return found.map(({ group }, at) => tableOf(group, listed[at]!, committed[at]!, ends, starts))
}

function tableOf(
  { groupId: group, state, members, type }: GroupInfo,
  listed: readonly TopicPartition[],
  committed: Committed,
  ends: ReadonlyMap<string, FoundOffset>,
  starts: ReadonlyMap<string, FoundOffset>,
): DescribedGroup {
  const shareLags = type === 'share' && new Map(committed.map((one) => [partitionKey(one), one.lag]))
  if (state === 'Dead' && committed.length === 0) check(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${group}`)
  const assigned = members.flatMap((member) => member.partitions.map((partition) => ({ ...partition, member })))
  const owners = new Map(assigned.map((one) => [partitionKey(one), one.member]))
  const offsets = new Map(committed.map((one) => [partitionKey(one), one.offset]))
  const shown = new Map(listed.map((one) => [partitionKey(one), one]))
  const rows = [...shown.values()].sort(byTopicAndPartition).map((one): GroupRow => {
    const key = partitionKey(one)
    const currentOffset = offsets.get(key) ?? null
    const logEndOffset = ends.get(key)?.offset ?? null
    const behind = currentOffset === null || logEndOffset === null ? null : Math.max(0, logEndOffset - currentOffset)
    // Nothing waits in a partition whose records are all deleted, also without a commit.
    const isEmptied = starts.get(key)?.offset === logEndOffset
    const lag = (shareLags ? shareLags.get(key) : behind) ?? (isEmptied ? 0 : null)
    const { topic, partition } = one
    return { topic, partition, currentOffset, logEndOffset, lag, ...ownerOf(owners.get(key)) }
  })
  const idle = members.filter((member) => member.partitions.length === 0)
  const nothing = { topic: null, partition: null, currentOffset: null, logEndOffset: null, lag: null }
  const sharing = assigned
    .filter((one) => owners.get(partitionKey(one)) !== one.member)
    .map(({ topic, partition, member }) => ({ ...nothing, topic, partition, ...ownerOf(member) }))
  const partitions = [...rows, ...sharing, ...idle.map((member) => ({ ...nothing, ...ownerOf(member) }))]
  return { group, state, members: members.length, partitions }
}

const ownerOf = (member?: { memberId: string; clientHost: string; clientId: string }) => ({
  consumerId: member?.memberId ?? null,
  host: member?.clientHost ?? null,
  clientId: member?.clientId ?? null,
})
