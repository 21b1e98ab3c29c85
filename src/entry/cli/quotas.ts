import { alterQuotas, DEFAULT_ENTITY, describeQuotas, entityText, type QuotaEntity } from '../../tools/client/quotas.ts'
import { type ArgumentsOf, type ClusterArgv, command, commandGroup } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { jsonOption } from './common/json.ts'
import { bootstrapServer, keyValue, table } from './common/options.ts'
import { withClient } from './common/with-client.ts'

const TYPES = ['user', 'client-id', 'ip'] as const
const QUOTAS = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
  'connection_creation_rate',
]

const entityOptions = (yargs: ClusterArgv) =>
  yargs
    .option('user', { type: 'string', nargs: 1, describe: 'a user, such as alice' })
    .option('client-id', { type: 'string', nargs: 1, describe: 'a client id; may be combined with a user' })
    .option('ip', { type: 'string', nargs: 1, describe: 'an IP address' })
    .option('user-defaults', { type: 'boolean', conflicts: 'user', describe: 'each user without own quota' })
    .option('client-defaults', {
      type: 'boolean',
      conflicts: 'client-id',
      describe: 'each client id without own quota',
    })
    .option('ip-defaults', { type: 'boolean', conflicts: 'ip', describe: 'each address without own quota' })

const listOptions = (yargs: ClusterArgv) => entityOptions(yargs).options(jsonOption)

const quotasPositional = (form: string) =>
  ({ type: 'string', array: true, describe: `${form}; keys: ${QUOTAS.join(', ')}` }) as const

const setOptions = (yargs: ClusterArgv) =>
  entityOptions(yargs).positional('quotas', { ...quotasPositional('key=value'), demandOption: true })

const removeOptions = (yargs: ClusterArgv) =>
  entityOptions(yargs).positional('quotas', { ...quotasPositional('key'), default: [] })

function entityIn(args: ArgumentsOf<typeof entityOptions>): QuotaEntity {
  const names = {
    user: args.userDefaults ? null : args.user,
    'client-id': args.clientDefaults ? null : args.clientId,
    ip: args.ipDefaults ? null : args.ip,
  }
  return Object.entries(names).flatMap(([entityType, entityName]) =>
    entityName === undefined ? [] : { entityType, entityName },
  )
}

async function list(args: ArgumentsOf<typeof listOptions>): Promise<void> {
  const filter = entityIn(args)
  const entries = await withClient(args.bootstrapServer, (client) => describeQuotas(client, filter))
  const found = entries
    .toSorted((one, other) => entityText(one.entity).localeCompare(entityText(other.entity)))
    .map(({ entity, values }) => ({
      entity: Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName])),
      quotas: Object.fromEntries(values.map(({ key, value }) => [key, value])),
    }))
  const rows = found.flatMap(({ entity, quotas }) => {
    const names = TYPES.map((type) => (type in entity ? (entity[type] ?? DEFAULT_ENTITY) : '-'))
    return Object.entries(quotas).map((quota) => [...names, ...quota])
  })
  const header = ['USER', 'CLIENT-ID', 'IP', 'QUOTA', 'VALUE']
  process.stdout.write(args.json ? `${JSON.stringify(found, null, 2)}\n` : table(header, rows))
}

async function set(args: ArgumentsOf<typeof setOptions>): Promise<void> {
  const ops = args.quotas.map((pair) => {
    if (!pair.includes('=')) throw new CommandError(`${pair}: write a quota as key=value.`)
    const [key, text] = keyValue('quotas', pair)
    const value = Number(text)
    if (!(value > 0 && Number.isFinite(value))) throw new CommandError(`${pair}: the value must be a number above 0.`)
    return { key, value }
  })
  await alter(args, ops, 'set')
}

async function remove(args: ArgumentsOf<typeof removeOptions>): Promise<void> {
  const isAddress = entityIn(args).some(({ entityType }) => entityType === 'ip')
  const all = QUOTAS.filter((key) => key.startsWith('connection') === isAddress)
  const keys = args.quotas.length > 0 ? args.quotas : all
  await alter(
    args,
    keys.map((key) => ({ key, value: null })),
    'removed',
  )
}

async function alter(
  args: ArgumentsOf<typeof entityOptions>,
  ops: { key: string; value: number | null }[],
  done: string,
) {
  const entity = entityIn(args)
  if (entity.length === 0)
    throw new CommandError(
      'Missing: --user, --client-id or --ip, or --user-defaults, --client-defaults or --ip-defaults.',
    )
  const unknown = ops.find(({ key }) => !QUOTAS.includes(key))
  if (unknown !== undefined) throw new CommandError(`There is no quota ${unknown.key}: use ${QUOTAS.join(', ')}.`)
  await withClient(args.bootstrapServer, (client) => alterQuotas(client, entity, ops))
  process.stdout.write(`Quotas of ${entityText(entity)} are ${done}.\n`)
}

/** Defines `odradek quotas list|set|remove`, which manages client quotas. */
export const quotasCommand = commandGroup('quotas', 'list, set and remove quotas of clients', bootstrapServer, [
  command('list', 'list all quotas, or those of an entity', listOptions, list),
  command('set <quotas..>', 'set quotas of an entity', setOptions, set),
  command('remove [quotas..]', 'remove these or all quotas of an entity', removeOptions, remove),
])
