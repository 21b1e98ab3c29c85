import { inHashOrder, javaHash } from '../../../base/hash.ts'
import { printable } from '../../../base/words.ts'
import type { Client } from '../../../tools/client/client.ts'
import { ClientError } from '../../../tools/client/client-error.ts'
import { deleteOffsets } from '../../../tools/client/group-offsets.ts'
import { deleteGroups, type ListedGroup, listGroups } from '../../../tools/client/groups.ts'
import { askAll } from '../../../tools/client/in-parts.ts'
import { hasSucceeded } from '../../../tools/client/outcomes.ts'
import { namedPartitions } from '../../../tools/client/topic-partitions.ts'
import { type CommandLine, UsageError } from './command-line.ts'
import { CONNECTION_OPTIONS, connected } from './connection.ts'
import { describe } from './consumer-groups-describe.ts'
import { checkReset, RESET_OPTIONS, reset } from './consumer-groups-reset.ts'
import { columns, exceptionMessage, exceptionText, javaText, pascalCase, widest } from './java.ts'
import { print, printError, type Tool } from './tool.ts'

type Action = (client: Client, line: CommandLine, groups: readonly string[]) => Promise<void>

const ACTIONS: Readonly<Record<string, Action>> = {
  list,
  describe,
  delete: remove,
  'reset-offsets': reset,
  'delete-offsets': removeOffsets,
}
const STATES = ['PreparingRebalance', 'CompletingRebalance', 'Stable', 'Dead', 'Empty', 'Assigning', 'Reconciling']
const TYPES = ['Consumer', 'Classic']

export const tool: Tool = {
  about: 'This tool helps to list, describe, delete and manage the offsets of consumer groups.',
  options: {
    ...CONNECTION_OPTIONS,
    list: 'print the ids of consumer groups',
    describe: 'print the offsets and the lag of groups',
    delete: 'delete groups without members',
    'reset-offsets': 'change the offsets of groups without members',
    'delete-offsets': 'delete the offsets of a group in some topics',
    'group ID': 'a group; may be repeated',
    'all-groups': 'all consumer groups',
    'topic TOPIC': 'a topic, or some of its partitions such as orders:0,2; may be repeated',
    'state [STATES]': 'with --list: show states, or only groups in these; with --describe: show the state',
    'type [TYPES]': 'with --list: show types, or only groups of these',
    offsets: 'with --describe: show the offsets, which is the default',
    members: 'with --describe: show the members',
    'timeout MS': 'how long to wait for a broker',
    ...RESET_OPTIONS,
  },
  refused: {
    verbose: 'Leave it out: --describe shows the partitions of each member.',
    'validate-regex': 'A broker checks the expression when a consumer subscribes.',
  },
  async run(line) {
    const action = checkedAction(line)
    const run = async (client: Client) => {
      const all = line.has('all-groups') ? await consumerGroups(client) : undefined
      await ACTIONS[action]!(client, line, all?.map(({ groupId }) => groupId) ?? [...new Set(line.all('group'))])
    }
    try {
      await connected(line, run, { patienceMs: line.integer('timeout') })
    } catch (error) {
      if (!(error instanceof ClientError)) throw error
      print('', `Error: Executing consumer group command failed due to ${javaText(error)}`)
      printError(javaText(error))
      // Returning true means exit code 0. Like Apache Kafka's tool, this command exits with 0 even when the broker
      // answers with an error. Other failures, such as an unreachable broker, give a non-zero exit code, so that the
      // command can be used as a health check.
      return error.errorCode !== undefined
    }
    return true
  },
}

function checkedAction(line: CommandLine): string {
  line.required('bootstrap-server')
  const [action, ...more] = line.given(Object.keys(ACTIONS))
  if (action === undefined || more.length > 0)
    throw new UsageError(
      'Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets, --validate-regex',
    )
  if (action === 'delete-offsets' && line.given(['group', 'topic']).length < 2)
    throw new UsageError('Option [delete-offsets] takes the following options: [group], [topic]')
  if (action !== 'list' && line.given(['group', 'all-groups']).length === 0)
    throw new UsageError(`Option [${action}] takes one of these options: [all-groups], [group]`)
  if (action === 'describe' && line.given(['members', 'offsets', 'state']).length > 1)
    throw new UsageError('Option [describe] takes at most one of these options: [members], [offsets], [state]')
  if (action === 'describe' && line.text('state') !== undefined)
    throw new UsageError('Option [describe] does not take a value for [state]')
  if (action === 'delete' && line.has('topic'))
    throw new UsageError('The consumer does not support topic-specific offset deletion from a consumer group.')
  if (action === 'reset-offsets') checkReset(line)
  line.forbid('group', ['all-groups', 'list'])
  line.forbid('topic', ['list', 'describe'])
  return action
}

/**
 * Lists the consumer groups. The list leaves out share groups, streams groups and groups that use another protocol,
 * such as those of Kafka Connect.
 */
async function consumerGroups(client: Client): Promise<ListedGroup[]> {
  const groups = (await listGroups(client)).filter(
    ({ type, protocolType }) => TYPES.includes(pascalCase(type)) && ['consumer', ''].includes(protocolType),
  )
  return inHashOrder(groups, ({ groupId }) => javaHash(groupId))
}

async function list(client: Client, line: CommandLine): Promise<void> {
  const states = chosen(line.text('state'), STATES, 'state', 'states')
  const types = chosen(line.text('type'), TYPES, 'types', 'types')
  const groups = await consumerGroups(client)
  const shown = line.given(['type', 'state'])
  if (shown.length === 0) return print(...groups.map(({ groupId }) => printable(groupId)))
  const rows = groups
    .map(({ groupId, type, state }) => ({ groupId, type: pascalCase(type), state }))
    .filter(({ type, state }) => types.includes(type) && states.includes(state))
  const row = columns([widest(rows.map(({ groupId }) => groupId)) + 10, 20, 20])
  print(row(['GROUP', ...shown.map((name) => name.toUpperCase())]))
  for (const group of rows) print(row([group.groupId, ...shown.map((name) => group[name])]))
}

/**
 * Parses `text` as a comma-separated list in which each item must be one of `names`, ignoring case. Returns all of
 * `names` if `text` is empty or missing.
 */
function chosen(text: string | undefined, names: readonly string[], listName: string, plural: string) {
  if (!text) return names
  return text.split(',').map((word) => {
    const name = names.find((known) => known.toLowerCase() === word.trim().toLowerCase())
    if (name !== undefined) return name
    throw new UsageError(`Invalid ${listName} list '${text}'. Valid ${plural} are: ${names.join(', ')}`)
  })
}

async function remove(client: Client, _: CommandLine, groups: readonly string[]): Promise<void> {
  const removeOne = async (group: string) => deleteGroups(await client.coordinator(group), [group])
  const outcomes = (await askAll(inHashOrder(groups, javaHash), removeOne)).flat()
  const deleted = outcomes.filter(hasSucceeded).map(({ groupId }) => `'${groupId}'`)
  if (deleted.length === outcomes.length)
    return print(`Deletion of requested consumer groups (${deleted.join(', ')}) was successful.`)
  print('', 'Error: Deletion of some consumer groups failed:')
  for (const { groupId, errorCode } of outcomes.filter((outcome) => !hasSucceeded(outcome)))
    print(`* Group '${groupId}' could not be deleted due to: ${exceptionText(errorCode)}`)
  if (deleted.length > 0) print('', `These consumer groups were deleted successfully: ${deleted.join(', ')}`)
}

async function removeOffsets(client: Client, line: CommandLine): Promise<void> {
  const group = line.required('group')
  const partitions = await namedPartitions(client, line.all('topic'))
  const { errorCode, results } = await deleteOffsets(await client.coordinator(group), group, partitions)
  if (errorCode) print('', `Error: ${exceptionMessage(errorCode)}`)
  else if (results.every(hasSucceeded)) print(`Request succeeded for deleting offsets from group ${group}.`)
  else print('', 'Error: Encountered some partition-level error, see the follow-up details.')
  const row = columns([widest(results.map(({ topic }) => topic)), 10, 15])
  print('', row(['TOPIC', 'PARTITION', 'STATUS']))
  for (const result of results)
    print(
      row([
        result.topic,
        result.partition,
        hasSucceeded(result) ? 'Successful' : `Error: ${exceptionText(result.errorCode)}`,
      ]),
    )
}
