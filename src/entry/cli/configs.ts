import { printable } from '../../base/words.ts'
import { RESOURCE } from '../../metadata/image.ts'
import { brokerConfig } from '../../node/config/config.ts'
import { settingWarnings } from '../../node/config/setting-warnings.ts'
import type { Client } from '../../tools/client/client.ts'
import { alterConfigs, CONFIG_SOURCE, type Config, describeConfigs } from '../../tools/client/configs.ts'
import { checkAll } from '../../tools/client/outcomes.ts'
import { type ArgumentsOf, type ClusterArgv, command, commandGroup } from './common/command.ts'
import { CommandError } from './common/command-error.ts'
import { jsonLine, jsonOption } from './common/json.ts'
import { allowInternalOption, bootstrapServer, keyValue } from './common/options.ts'
import { withClient } from './common/with-client.ts'

const ENTITIES = { topic: RESOURCE.TOPIC, broker: RESOURCE.BROKER, group: RESOURCE.GROUP } as const
type Entity = keyof typeof ENTITIES
const SOURCE_NAMES = new Map<number, string>(Object.entries(CONFIG_SOURCE).map(([name, code]) => [code, name]))
/**
 * The `source` value that marks a config as dynamic in a DescribeConfigs response, for each entity type. Without --all,
 * `odradek configs describe` shows only the dynamic configs.
 */
const DYNAMIC_SOURCE = {
  topic: CONFIG_SOURCE.DYNAMIC_TOPIC_CONFIG,
  broker: CONFIG_SOURCE.DYNAMIC_BROKER_CONFIG,
  defaults: CONFIG_SOURCE.DYNAMIC_DEFAULT_BROKER_CONFIG,
  group: CONFIG_SOURCE.DYNAMIC_GROUP_CONFIG,
} as const

/**
 * Defines the options that name a topic, broker or other entity. Names are parsed as strings rather than numbers,
 * because a topic may be called 007.
 */
const entityOptions = (yargs: ClusterArgv) =>
  yargs
    .positional('entity', { type: 'string', describe: 'topic, broker or group' })
    .positional('name', {
      type: 'string',
      describe: 'topic name, group id or broker id; without an id, the default of all brokers',
    })
    .option('topic', { type: 'string', describe: 'same as topic NAME' })
    .option('broker', { type: 'string', describe: 'same as broker ID' })
    .option('group', { type: 'string', describe: 'same as group ID' })
    .option('entity-type', { type: 'string', describe: 'topics, brokers or groups, as in kafka-configs' })
    .option('entity-name', { type: 'string', describe: 'topic name, broker id or group id, with --entity-type' })
    .option('entity-default', { type: 'boolean', default: false, describe: 'the default of all brokers' })

const describeOptions = (yargs: ClusterArgv) =>
  entityOptions(yargs)
    .option('all', {
      type: 'boolean',
      default: false,
      describe: 'also show static and default configs',
    })
    .options(jsonOption)

const alterOptions = (yargs: ClusterArgv) =>
  entityOptions(yargs)
    .option('add-config', { ...several, describe: 'a config to set, key=value; may be repeated' })
    .option('delete-config', { ...several, describe: 'key of a config to delete; may be repeated' })
    .options(allowInternalOption)

const several = { type: 'string', array: true, nargs: 1, default: [] as string[] } as const

async function describe({ bootstrapServer, all, json, ...args }: ArgumentsOf<typeof describeOptions>): Promise<void> {
  const { entity, name } = entityOf(args)
  await withClient(bootstrapServer, async (client) => {
    const names = name === undefined && entity === 'topic' ? await topicNames(client) : [nameOf(entity, name)]
    const described = []
    for (const each of names) {
      const configs = await configsOf(client, entity, each, all)
      if (json) described.push({ entity, name: each === '' ? null : each, configs: configs.map(configData) })
      else process.stdout.write(`${printable(headOf(entity, each, all))} are:\n${configs.map(row).join('')}`)
    }
    if (json) process.stdout.write(jsonLine(described))
  })
}

const topicNames = async (client: Client): Promise<string[]> =>
  (await client.topics(null)).map(({ name }) => name).sort()

async function configsOf(client: Client, entity: Entity, name: string, all: boolean): Promise<Config[]> {
  const resource = { resourceType: ENTITIES[entity], resourceName: name }
  const configs = await describeConfigs(client, resource, { includeSynonyms: true })
  const dynamic = DYNAMIC_SOURCE[entity === 'broker' && name === '' ? 'defaults' : entity]
  return configs
    .filter(({ configSource }) => all || configSource === dynamic)
    .sort((one, other) => (one.name < other.name ? -1 : 1))
}

const headOf = (entity: Entity, name: string, all: boolean): string =>
  name === ''
    ? 'Default configs for brokers in the cluster'
    : `${all ? 'All' : 'Dynamic'} configs for ${entity} ${name}`

const sourceName = (source: number): string => SOURCE_NAMES.get(source) ?? String(source)

const configData = ({ name, value, configSource, isSensitive, synonyms }: Config) => ({
  name,
  value,
  source: sourceName(configSource),
  sensitive: isSensitive,
  synonyms: synonyms.map(({ name, value, source }) => ({ name, value, source: sourceName(source) })),
})

function row({ name, value, isSensitive, synonyms }: Config): string {
  const places = synonyms.map(({ source, name, value }) => `${sourceName(source)}:${name}=${value}`)
  return `  ${printable(`${name}=${value} sensitive=${isSensitive} synonyms={${places.join(', ')}}`)}\n`
}

async function alter({
  bootstrapServer,
  addConfig,
  deleteConfig,
  allowInternal,
  ...args
}: ArgumentsOf<typeof alterOptions>): Promise<void> {
  const { entity, name } = entityOf(args)
  const resourceName = nameOf(entity, name)
  if (addConfig.length + deleteConfig.length === 0)
    throw new CommandError('Nothing to change: add --add-config or --delete-config.')
  const configs = [...addConfig.map(setting), ...deleteConfig.map((key) => ({ name: key, value: null }))]
  const ofStore = configs.find(({ name, value }) => value !== null && name.startsWith('rsm.config.'))
  if (entity === 'broker' && ofStore !== undefined)
    throw new CommandError(
      `${ofStore.name} is read only at the start: set it in each node's configuration, and restart. ` +
        'To renew credentials without a restart, keep them in the file of rsm.config.storage.aws.credentials.file.',
    )
  const changes = [{ resourceType: ENTITIES[entity], resourceName, configs }]
  checkAll(await withClient(bootstrapServer, (client) => alterConfigs(client, changes, { allowInternal })))
  const what =
    resourceName === '' ? 'default config for brokers in the cluster' : `config for ${entity} ${resourceName}`
  process.stdout.write(`Completed updating ${what}.\n`)
  if (entity !== 'broker') return
  // A broker stores any key, since it may be for a plug-in.
  const added = new Map(configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value] as const])))
  for (const warning of settingWarnings(brokerConfig, added).filter((text) => text.startsWith('unknown')))
    process.stderr.write(`Warning: ${printable(warning)}\n`)
}

function setting(pair: string) {
  const [name, value] = keyValue('add-config', pair)
  // Apache Kafka's messages advise lists in this form.
  if (/^(true|false|-?\d+),[a-z]+(\.[a-z]+)+=/.test(value))
    throw new CommandError(
      `Give each config its own option: --add-config ${pair.replace(/,(?=[a-z.]+=)/g, ' --add-config ')}`,
    )
  return { name, value }
}

/** Returns the entity named by the arguments or the options. Throws CommandError unless there is exactly one. */
function entityOf(args: Omit<ArgumentsOf<typeof entityOptions>, 'bootstrapServer'>): {
  entity: Entity
  name: string | undefined
} {
  const { topic, broker, group, entityType, entityName, entityDefault } = args
  if (args.entity?.includes('=')) throw new CommandError(`${args.entity}: write it as --add-config ${args.entity}.`)
  const ways: { entity: string; name: string | undefined }[] = []
  if (args.entity !== undefined) ways.push({ entity: args.entity, name: args.name })
  if (topic !== undefined) ways.push({ entity: 'topic', name: topic })
  if (broker !== undefined) ways.push({ entity: 'broker', name: broker })
  if (group !== undefined) ways.push({ entity: 'group', name: group })
  if (entityType !== undefined) ways.push({ entity: entityType, name: entityName })
  const [way] = ways
  if (way === undefined || ways.length > 1)
    throw new CommandError(
      'Name exactly one entity: topic NAME, group ID, broker ID, or broker for the default of all brokers.',
    )
  const entity = way.entity.replace(/s$/, '')
  if (!Object.hasOwn(ENTITIES, entity))
    throw new CommandError(`Configs of "${way.entity}" are not supported: choose topic, broker or group.`)
  if (entityDefault && (entity !== 'broker' || way.name !== undefined))
    throw new CommandError('--entity-default stands for all brokers: leave out the topic or the broker id.')
  return { entity: entity as Entity, name: way.name }
}

function nameOf(entity: Entity, name = ''): string {
  if (entity === 'topic' && name === '') throw new CommandError('Missing: the name of the topic.')
  if (entity === 'group' && name === '') throw new CommandError('Missing: the id of the group.')
  if (entity === 'broker' && !/^\d*$/.test(name))
    throw new CommandError(`"${name}" is not a broker id: write a whole number.`)
  return name
}

/** Implements `odradek configs describe|alter`, which prints the same output as Kafka's kafka-configs. */
export const configsCommand = commandGroup(
  'configs',
  'show and change dynamic configs of topics, brokers and groups',
  bootstrapServer,
  [
    command('describe [entity] [name]', 'show dynamic configs, or with --all every config', describeOptions, describe),
    command('alter [entity] [name]', 'set and delete dynamic configs', alterOptions, alter),
  ],
)
