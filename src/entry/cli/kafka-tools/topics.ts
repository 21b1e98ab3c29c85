import { ErrorCode } from '../../../../protocol/errors.ts'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import { inHashOrder, javaHash } from '../../../base/hash.ts'
import type { Client, TopicMetadata } from '../../../tools/client/client.ts'
import { guardInternalTopics } from '../../../tools/client/internal-topics.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import { addPartitions, createTopics, deleteTopics } from '../../../tools/client/topics.ts'
import { CommandError } from '../common/command-error.ts'
import { overridesText, topicDescriptions } from '../topics/topic-description.ts'
import { type CommandLine, isInteger, UsageError } from './command-line.ts'
import { ALLOW_INTERNAL_OPTION, CONNECTION_OPTIONS, connected } from './connection.ts'
import { exceptionMessage, javaText, topicMatcher } from './java.ts'
import { print, type Tool } from './tool.ts'

const MAX_REPLICATION_FACTOR = 32_767
const ACTIONS = { alter, create, describe, list, delete: remove }
type Action = keyof typeof ACTIONS
const ACTION_NAMES = Object.keys(ACTIONS) as Action[]

const FILTERS = [
  'under-replicated-partitions',
  'under-min-isr-partitions',
  'at-min-isr-partitions',
  'unavailable-partitions',
]

/** The actions with which each option may be used. For example, --replication-factor requires --create. */
const ACTIONS_OF: Readonly<Record<string, readonly Action[]>> = {
  config: ['create'],
  partitions: ['alter', 'create'],
  'replication-factor': ['create'],
  'replica-assignment': ['alter', 'create'],
  ...Object.fromEntries([...FILTERS, 'topics-with-overrides'].map((name) => [name, ['describe']])),
  'if-exists': ['alter', 'delete', 'describe'],
  'if-not-exists': ['create'],
  'exclude-internal': ['list', 'describe'],
}

export const tool: Tool = {
  about: 'This tool helps to create, delete, describe, or change a topic.',
  options: {
    ...CONNECTION_OPTIONS,
    list: 'print the names of topics',
    describe: 'print the configs and partitions of topics',
    create: 'create a topic',
    alter: 'add partitions to topics',
    delete: 'delete topics',
    'topic TOPIC': 'a name for --create, and a regular expression for the other actions',
    'topic-id ID': 'the id of the topic to describe',
    'partitions N': 'number of partitions',
    'replication-factor N': 'number of replicas of each partition',
    'replica-assignment LIST': 'the brokers of each partition, such as 1:2,2:3',
    'config KEY=VALUE': 'a config of the new topic; may be repeated',
    'if-exists': 'succeed also if no topic matches',
    'if-not-exists': 'succeed also if the topic exists',
    'exclude-internal': 'leave out internal topics',
    'under-replicated-partitions': 'describe only partitions with a replica that is not in sync',
    'under-min-isr-partitions': 'describe only partitions with fewer replicas in sync than min.insync.replicas',
    'at-min-isr-partitions': 'describe only partitions with exactly min.insync.replicas in sync',
    'unavailable-partitions': 'describe only partitions without a leader',
    'topics-with-overrides': 'describe only topics with configs that are not the default',
    ...ALLOW_INTERNAL_OPTION,
  },
  refused: {
    'delete-config': 'Use kafka-configs --alter --delete-config.',
    'partition-size-limit-per-response': 'Leave it out: the output is the same.',
  },
  async run(line) {
    const action = checkedAction(line)
    try {
      await connected(line, (client) => ACTIONS[action](client, line))
      return true
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      print(`Error while executing topic command : ${javaText(error, exceptionMessage)}`)
      // The error text includes the Java exception, as in Apache Kafka's tool, because scripts search the output for
      // names such as TopicExistsException.
      throw new CommandError(`ERROR ${javaText(error)}`)
    }
  },
}

function checkedAction(line: CommandLine): Action {
  const [action, ...more] = line.given(ACTION_NAMES)
  if (action === undefined || more.length > 0)
    throw new UsageError('Command must include exactly one action: --list, --describe, --create, --alter or --delete')
  if (!line.has('bootstrap-server')) throw new CommandError('--bootstrap-server must be specified')
  if (action === 'describe' && line.has('if-exists') && line.given(['topic', 'topic-id']).length === 0)
    throw new UsageError('--topic or --topic-id is required to describe a topic')
  if (action !== 'list' && action !== 'describe') line.required('topic')
  if (action === 'alter' && line.has('config'))
    throw new UsageError(
      `Option combination "[[bootstrap-server], [config]]" can't be used with option "[alter]" (To alter topic configurations, the kafka-configs tool can be used.)`,
    )
  if (action === 'alter') line.required('partitions')
  for (const [option, actions] of Object.entries(ACTIONS_OF))
    if (!actions.includes(action)) line.forbid(option, [action])
  if (action === 'create') line.forbid('replica-assignment', ['partitions', 'replication-factor'])
  for (const filter of FILTERS) line.forbid(filter, ['topics-with-overrides'])
  return action
}

const guardOptions = (line: CommandLine) => ({ allowInternal: line.has('allow-internal') })

async function matchingTopics(client: Client, line: CommandLine): Promise<TopicMetadata[]> {
  const matches = topicMatcher(line.text('topic') ?? '.*')
  return (await client.topics(null))
    .filter(({ name, isInternal }) => matches(name) && !(isInternal && line.has('exclude-internal')))
    .sort((one, other) => (one.name < other.name ? -1 : 1))
}

async function existingTopics(client: Client, line: CommandLine): Promise<TopicMetadata[]> {
  const topics = await matchingTopics(client, line)
  if (topics.length === 0 && line.text('topic') && !line.has('if-exists'))
    throw new CommandError(`Topic '${line.text('topic')}' does not exist as expected`)
  return topics
}

const namesOf = (topics: readonly TopicMetadata[]): string[] => topics.map(({ name }) => name)

async function list(client: Client, line: CommandLine): Promise<void> {
  print(namesOf(await matchingTopics(client, line)).join('\n'))
}

async function create(client: Client, line: CommandLine): Promise<void> {
  const name = line.required('topic')
  const partitions = line.integer('partitions')
  const replicationFactor = line.integer('replication-factor')
  const topic = { name, partitions, replicationFactor, assignments: assignmentsOf(line), configs: configsOf(line) }
  if (/[._]/.test(name))
    print(
      "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.",
    )
  if (replicationFactor !== undefined && (replicationFactor < 1 || replicationFactor > MAX_REPLICATION_FACTOR))
    throw new CommandError(`The replication factor must be between 1 and ${MAX_REPLICATION_FACTOR} inclusive`)
  if (partitions !== undefined && partitions < 1) throw new CommandError('The partitions must be greater than 0')
  const outcomes = await createTopics(client, [topic], guardOptions(line))
  if (line.has('if-not-exists') && outcomes[0]?.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return
  checkAll(outcomes)
  print(`Created topic ${name}.`)
}

function configsOf(line: CommandLine): Record<string, string> {
  const pairs = line.all('config').map((pair) => pair.split('=').map((part) => part.trim()))
  if (pairs.some((pair) => pair.length !== 2 || pair[1] === ''))
    throw new CommandError(
      'requirement failed: Invalid topic config: all configs to be added must be in the format "key=val".',
    )
  return Object.fromEntries(pairs)
}

/**
 * Parses --replica-assignment into a list of broker ids for each partition. Only the syntax is checked here; the
 * controller rejects unknown brokers, repeated brokers and lists of different lengths.
 */
function assignmentsOf(line: CommandLine): number[][] | undefined {
  const text = line.text('replica-assignment')
  if (!text) return undefined
  const brokerId = (id: string) => {
    if (!isInteger(id.trim())) throw new CommandError(`For input string: "${id.trim()}"`)
    return Number(id)
  }
  return text.split(',').map((replicas) => replicas.split(':').map(brokerId))
}

async function alter(client: Client, line: CommandLine): Promise<void> {
  const count = line.integer('partitions')!
  const topics = await existingTopics(client, line)
  // Check for internal topics before changing any topic, so that the command is not refused halfway through.
  guardInternalTopics('addPartitions', namesOf(topics), guardOptions(line))
  for (const { name, partitions } of topics) {
    const assignments = assignmentsOf(line)?.slice(partitions.length)
    await addPartitions(client, name, count, { ...guardOptions(line), assignments })
  }
}

async function remove(client: Client, line: CommandLine): Promise<void> {
  const names = namesOf(await existingTopics(client, line))
  if (names.length > 0) checkAll(await deleteTopics(client, names, guardOptions(line)))
}

async function describe(client: Client, line: CommandLine): Promise<void> {
  const id = line.text('topic-id') ?? ZERO_UUID
  const names = namesOf(id === ZERO_UUID ? await existingTopics(client, line) : await topicWithId(client, line, id))
  if (names.length === 0) return
  const filter = {
    underReplicated: line.has('under-replicated-partitions'),
    underMinIsr: line.has('under-min-isr-partitions'),
    atMinIsr: line.has('at-min-isr-partitions'),
    unavailable: line.has('unavailable-partitions'),
  }
  const topics = await topicDescriptions(client, names, { filter, internal: true })
  const byName = ({ name }: { name: string }) => javaHash(name)
  for (const { head, configs, rows } of inHashOrder(topics, byName, topics.length)) {
    const overrides = overridesText(inHashOrder(configs, byName))
    if (!line.has('topics-with-overrides')) process.stdout.write(head(overrides) + rows)
    else if (overrides !== '') process.stdout.write(head(overrides))
  }
}

async function topicWithId(client: Client, line: CommandLine, id: string): Promise<TopicMetadata[]> {
  const topics = (await client.topics(null)).filter(({ topicId }) => topicId === id)
  if (topics.length === 0 && !line.has('if-exists'))
    throw new CommandError(`TopicId '${id}' does not exist as expected`)
  return topics
}
