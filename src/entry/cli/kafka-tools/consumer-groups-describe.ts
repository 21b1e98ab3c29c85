import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Client, check } from '../../../tools/client/client.ts'
import { type DescribedGroup, describedGroups, findGroups } from '../../../tools/client/group-lag.ts'
import type { GroupInfo } from '../../../tools/client/group-types.ts'
import type { CommandLine } from './command-line.ts'
import { columns, widest } from './java.ts'
import { print, printError } from './tool.ts'

const MISSING = '-'
/** Marks a column that is as wide as its widest cell, but at least 15 characters wide. */
const FIT = -1

type Row = readonly (string | number)[]

/** Implements `kafka-consumer-groups --describe`: prints the description of each group. */
export async function describe(client: Client, line: CommandLine, groupIds: readonly string[]): Promise<void> {
  const groups = await findGroups(client, groupIds.toSorted())
  for (const { group } of groups)
    if (group.state === 'Dead') check(ErrorCode.GROUP_ID_NOT_FOUND, group.about, `Group ${group.groupId} not found.`)
  const tables = line.has('members') || line.has('state') ? [] : await describedGroups(client, groups)
  for (const [at, { group, nodeId }] of groups.entries()) {
    if (group.state === 'Empty') printError(`\nConsumer group '${group.groupId}' has no active members.`)
    else if (group.state !== 'Stable') printError(`\nWarning: Consumer group '${group.groupId}' is rebalancing.`)
    if (line.has('members')) printMembers(group)
    else if (line.has('state')) printState(client, group, nodeId)
    else printOffsets(group, tables[at]!)
  }
}

function printTable(header: Readonly<Record<string, number>>, rows: readonly Row[]): void {
  const widths = Object.values(header).map((width, index) =>
    width === FIT ? widest(rows.map((row) => row[index]!)) : width,
  )
  print('', [Object.keys(header), ...rows].map(columns(widths)).join('\n'))
}

function printOffsets({ groupId, members }: GroupInfo, { partitions }: DescribedGroup): void {
  // The rows are grouped by member, starting with the member that has the most partitions. Rows of unassigned
  // partitions come last.
  const busiest = members.toSorted((one, other) => other.partitions.length - one.partitions.length)
  const ranks = new Map<string | null, number>(busiest.map(({ memberId }, index) => [memberId, index]))
  const rankOf = ({ consumerId }: { consumerId: string | null }) => ranks.get(consumerId) ?? ranks.size
  const rows = partitions
    .filter(({ topic }) => topic !== null)
    .sort((one, other) => rankOf(one) - rankOf(other))
    .map(({ topic, partition, currentOffset, logEndOffset, lag, consumerId, host, clientId }) =>
      [groupId, topic, partition, currentOffset, logEndOffset, lag, consumerId, host, clientId].map(
        (cell) => cell ?? MISSING,
      ),
    )
  const offsets = { PARTITION: 10, 'CURRENT-OFFSET': 15, 'LOG-END-OFFSET': 15, LAG: 15 }
  if (rows.length > 0)
    printTable({ GROUP: FIT, TOPIC: FIT, ...offsets, 'CONSUMER-ID': FIT, HOST: FIT, 'CLIENT-ID': 0 }, rows)
}

function printMembers({ groupId, members }: GroupInfo): void {
  const instanceIds = members.flatMap(({ instanceId }) => instanceId ?? [])
  const hasStatic = instanceIds.length > 0
  const rows = members.map(({ memberId, instanceId = '', clientHost, clientId, partitions }) => {
    return [groupId, memberId, ...(hasStatic ? [instanceId] : []), clientHost, clientId, partitions.length]
  })
  const instance = hasStatic ? { 'GROUP-INSTANCE-ID': widest(instanceIds, 17) } : {}
  printTable({ GROUP: FIT, 'CONSUMER-ID': FIT, ...instance, HOST: FIT, 'CLIENT-ID': FIT, '#PARTITIONS': 16 }, rows)
}

function printState(client: Client, { groupId, assignor, state, members }: GroupInfo, nodeId: number): void {
  const { host, port } = client.brokers.get(nodeId)!
  const coordinator = `${host}:${port}  (${nodeId})`
  printTable(
    { GROUP: FIT, 'COORDINATOR (ID)': widest([coordinator], 25), 'ASSIGNMENT-STRATEGY': 20, STATE: 20, '#MEMBERS': 0 },
    [[groupId, coordinator, assignor || MISSING, state, members.length]],
  )
}
