import { count, printable } from '../../../base/words.ts'
import { type DescribedGroup, describedGroups, findGroups } from '../../../tools/client/group-lag.ts'
import { deleteGroups, listGroups } from '../../../tools/client/groups.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import {
  type ArgumentsOf,
  type ClusterArgv,
  command,
  commandGroup,
  type JsonArguments,
  onlyJson,
} from '../common/command.ts'
import { jsonLine, jsonOption } from '../common/json.ts'
import { bootstrapServer, table } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { groupNames } from './group-names.ts'
import { resetOffsets, resetOptions } from './groups-reset.ts'

const describeOptions = (yargs: ClusterArgv) => groupNames(yargs).options(jsonOption)

async function list({ bootstrapServer, json }: JsonArguments): Promise<void> {
  const groups = await withClient(bootstrapServer, listGroups)
  const listed = groups
    .map(({ groupId, state, protocolType }) => ({ group: groupId, state, protocol: protocolType || null }))
    .sort((one, other) => (one.group < other.group ? -1 : 1))
  const rows = listed.map(({ group, state, protocol }) => [group, state, protocol ?? '-'])
  process.stdout.write(json ? jsonLine(listed) : table(['GROUP', 'STATE', 'PROTOCOL'], rows))
}

async function describe({ bootstrapServer, groups, json }: ArgumentsOf<typeof describeOptions>): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const described = await describedGroups(client, await findGroups(client, groups), 'all')
    process.stdout.write(json ? jsonLine(described) : described.map(groupText).join(''))
  })
}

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
  const unknown = partitions.filter(({ lag, logEndOffset }) => lag === null && logEndOffset).length
  const note = unknown > 0 ? `The lag is unknown in ${count(unknown, 'partition')} without a commit.\n` : ''
  return `Group ${printable(group)}: ${state}, ${members} members\n${rows.length > 0 ? table(COLUMNS, rows) : ''}${note}`
}

async function remove({ bootstrapServer, groups }: ArgumentsOf<typeof groupNames>): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    for (const group of groups) checkAll(await deleteGroups(await client.coordinator(group), [group]))
  })
}

/**
 * Defines `odradek groups list|describe|reset-offsets|delete`. The table that `describe` prints has the same columns as
 * that of `kafka-consumer-groups --describe`.
 */
export const groupsCommand = commandGroup(
  'groups',
  'list, describe and delete consumer groups, and reset their offsets',
  bootstrapServer,
  [
    command('list', 'list all groups and their states', onlyJson, list),
    command('describe [groups..]', 'show offsets, lag and members', describeOptions, describe),
    command(
      'reset-offsets [groups..]',
      'change the committed offsets of groups without members',
      resetOptions,
      resetOffsets,
    ),
    command('delete [groups..]', 'delete groups without members, and their offsets', groupNames, remove),
  ],
)
