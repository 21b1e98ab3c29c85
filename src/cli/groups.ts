import type { Argv, CommandModule } from 'yargs'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Client, check, withClient } from './client.ts'
import { committedOffsets, describeGroup } from './group-info.ts'
import { type ResetArguments, resetOffsets, resetOptions } from './groups-reset.ts'
import { OFFSET_OF, tryOffsetsAt } from './offsets.ts'
import { type BootstrapArguments, bootstrapServer, table } from './options.ts'
import { byTopicAndPartition, ledPartitions, partitionKey } from './topic-partitions.ts'

type GroupsArguments = BootstrapArguments & { groups: string[] }

/** `odradek groups list|describe|reset-offsets|delete`, with the columns of kafka-consumer-groups. */
export const groupsCommand: CommandModule = {
  command: 'groups',
  describe: 'list, describe and delete consumer groups, and reset their offsets',
  builder: (yargs) =>
    yargs
      .options(bootstrapServer)
      .command('list', 'list all groups and their states', {}, (args) => list(args as unknown as BootstrapArguments))
      .command('describe [groups..]', 'show offsets, lag and members', describeOptions, (args) =>
        describe(args as unknown as DescribeArguments),
      )
      .command(
        'reset-offsets [groups..]',
        'change the committed offsets of groups without members',
        (yargs) => resetOptions(groupNames(yargs)),
        (args) => resetOffsets(args as unknown as ResetArguments),
      )
      .command('delete [groups..]', 'delete groups without members, and their offsets', groupNames, (args) =>
        remove(args as unknown as GroupsArguments),
      )
      .demandCommand(1, 'Missing command: groups list, describe, reset-offsets or delete.'),
  handler: () => {},
}

/** Requires at least one group, as an argument or with --group. Ids stay text, as a group may be called 007. */
const groupNames = (yargs: Argv) =>
  yargs
    .positional('groups', { type: 'string', array: true, alias: 'group', describe: 'ids of groups' })
    .check(({ groups }) => groups?.length !== 0 || 'Missing: the id of a group', false)

type DescribeArguments = GroupsArguments & { json: boolean }

const describeOptions = (yargs: Argv) =>
  groupNames(yargs).option('json', { type: 'boolean', default: false, describe: 'print JSON' })

async function list({ bootstrapServer }: BootstrapArguments): Promise<void> {
  const { errorCode, groups } = await withClient(bootstrapServer, (client) => client.send(API_KEY.LIST_GROUPS, {}))
  check(errorCode, 'Groups')
  const rows = groups.map(({ groupId, groupState, protocolType }) => [groupId, groupState, protocolType || '-'])
  process.stdout.write(table(['GROUP', 'STATE', 'PROTOCOL'], rows.sort()))
}

async function describe({ bootstrapServer, groups, json }: DescribeArguments): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const described = []
    for (const group of groups) described.push(await describedGroup(client, group))
    process.stdout.write(json ? `${JSON.stringify(described)}\n` : described.map(groupText).join(''))
  })
}

interface GroupRow {
  readonly topic: string | null
  readonly partition: number | null
  /** Null if the group has committed no offset. */
  readonly currentOffset: number | null
  /** Null for a topic that was deleted, or a partition without a leader. */
  readonly logEndOffset: number | null
  readonly lag: number | null
  readonly consumerId: string | null
  readonly host: string | null
  readonly clientId: string | null
}

interface DescribedGroup {
  readonly group: string
  readonly state: string
  readonly members: number
  readonly partitions: readonly GroupRow[]
}

/** Returns a row for each partition with an offset or a member, and one for each member without partitions. */
async function describedGroup(client: Client, group: string): Promise<DescribedGroup> {
  const coordinator = await client.coordinator(group)
  const { state, members } = await describeGroup(coordinator, group)
  const committed = await committedOffsets(coordinator, group)
  if (state === 'Dead' && committed.length === 0) check(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${group}`)
  const assigned = members.flatMap((member) => member.partitions.map((partition) => ({ ...partition, member })))
  const owners = new Map(assigned.map((one) => [partitionKey(one), one.member]))
  const offsets = new Map(committed.map((one) => [partitionKey(one), one.offset]))
  const shown = new Map([...committed, ...assigned].map((one) => [partitionKey(one), one]))
  const led = ledPartitions(await client.topics(null)).filter((partition) => shown.has(partitionKey(partition)))
  const { found: ends } = await tryOffsetsAt(client, led, OFFSET_OF.LATEST)
  const rows = [...shown.values()].sort(byTopicAndPartition).map((one): GroupRow => {
    const key = partitionKey(one)
    const currentOffset = offsets.get(key) ?? null
    const logEndOffset = ends.get(key)?.offset ?? null
    const lag = currentOffset === null || logEndOffset === null ? null : Math.max(0, logEndOffset - currentOffset)
    const { topic, partition } = one
    return { topic, partition, currentOffset, logEndOffset, lag, ...ownerOf(owners.get(key)) }
  })
  const idle = members.filter((member) => member.partitions.length === 0)
  const nothing = { topic: null, partition: null, currentOffset: null, logEndOffset: null, lag: null }
  const partitions = [...rows, ...idle.map((member) => ({ ...nothing, ...ownerOf(member) }))]
  return { group, state, members: members.length, partitions }
}

const ownerOf = (member?: { memberId: string; clientHost: string; clientId: string }) => ({
  consumerId: member?.memberId ?? null,
  host: member?.clientHost ?? null,
  clientId: member?.clientId ?? null,
})

const COLUMNS = [
  'GROUP',
  'TOPIC',
  'PARTITION',
  'CURRENT-OFFSET',
  'LOG-END-OFFSET',
  'LAG',
  'CONSUMER-ID',
  'HOST',
].concat('CLIENT-ID')

function groupText({ group, state, members, partitions }: DescribedGroup): string {
  const rows = partitions.map((row) => [group, ...Object.values(row).map((value) => value ?? '-')])
  return `Group ${group}: ${state}, ${members} members\n${rows.length > 0 ? table(COLUMNS, rows) : ''}`
}

async function remove({ bootstrapServer, groups }: GroupsArguments): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    for (const group of groups) {
      const coordinator = await client.coordinator(group)
      const { results } = await coordinator.send(API_KEY.DELETE_GROUPS, { groupsNames: [group] })
      for (const { groupId, errorCode } of results) check(errorCode, `Group ${groupId}`)
    }
  })
}
