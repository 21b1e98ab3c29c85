import type { Argv, CommandModule } from 'yargs'
import { type DescribedGroup, describedGroup } from '../../../tools/client/group-lag.ts'
import { deleteGroups, listGroups } from '../../../tools/client/groups.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import { type BootstrapArguments, bootstrapServer, table } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { type ResetArguments, resetOffsets, resetOptions } from './groups-reset.ts'

type GroupsArguments = BootstrapArguments & { groups: string[] }

/**
 * Defines `odradek groups list|describe|reset-offsets|delete`. The table that `describe` prints has the same columns as
 * that of `kafka-consumer-groups --describe`.
 */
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

/**
 * Makes a command require at least one group id, as an argument or with --group. Ids are parsed as strings, so that an
 * id like 007 keeps its zeros.
 */
const groupNames = (yargs: Argv) =>
  yargs
    .positional('groups', { type: 'string', array: true, alias: 'group', describe: 'ids of groups' })
    .check(({ groups }) => groups?.length !== 0 || 'Missing: the id of a group', false)

type DescribeArguments = GroupsArguments & { json: boolean }

const describeOptions = (yargs: Argv) =>
  groupNames(yargs).option('json', { type: 'boolean', default: false, describe: 'print JSON' })

async function list({ bootstrapServer }: BootstrapArguments): Promise<void> {
  const groups = await withClient(bootstrapServer, listGroups)
  const rows = groups.map(({ groupId, state, protocolType }) => [groupId, state, protocolType || '-'])
  process.stdout.write(table(['GROUP', 'STATE', 'PROTOCOL'], rows.sort()))
}

async function describe({ bootstrapServer, groups, json }: DescribeArguments): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    const described = []
    for (const group of groups) described.push(await describedGroup(client, group))
    process.stdout.write(json ? `${JSON.stringify(described)}\n` : described.map(groupText).join(''))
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
  return `Group ${group}: ${state}, ${members} members\n${rows.length > 0 ? table(COLUMNS, rows) : ''}`
}

async function remove({ bootstrapServer, groups }: GroupsArguments): Promise<void> {
  await withClient(bootstrapServer, async (client) => {
    for (const group of groups) checkAll(await deleteGroups(await client.coordinator(group), [group]))
  })
}
