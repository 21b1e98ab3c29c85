import type { Argv, CommandModule } from 'yargs'
import { ErrorCode } from '../../../../protocol/errors.ts'
import type { TopicMetadata } from '../../../tools/client/client.ts'
import { checkAll, hasSucceeded } from '../../../tools/client/outcomes.ts'
import { deleteTopics } from '../../../tools/client/topics.ts'
import { allowInternalOption, type BootstrapArguments, bootstrapServer } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { describeTopics, type PartitionFilter } from './topic-description.ts'
import { alterOptions, alterTopics } from './topics-alter.ts'
import { create, createOptions } from './topics-create.ts'
import { offsetsOptions, showOffsets } from './topics-offsets.ts'
import { truncateOptions, truncateTopics } from './topics-truncate.ts'

/**
 * Defines `odradek topics create|list|describe|offsets|alter|truncate|delete`. The output format is modeled on Apache
 * Kafka's kafka-topics tool.
 */
export const topicsCommand: CommandModule = {
  command: 'topics',
  describe: 'create, list, describe, alter, truncate and delete topics',
  builder: (yargs) =>
    yargs
      .options(bootstrapServer)
      .command('list', 'list all topics', {}, (args) => list(args as unknown as BootstrapArguments))
      .command('describe [topics..]', 'show partitions, leaders and replicas', describeOptions, (args) =>
        describe(args as unknown as DescribeArguments),
      )
      .command('offsets [topics..]', 'show first and last offsets, or those at a time', offsetsOptions, showOffsets)
      .command('create [topics..]', 'create topics', (yargs) => createOptions(someTopics(yargs)), create)
      .command(
        'alter [topics..]',
        'add partitions, or change the replication factor',
        (yargs) => alterOptions(someTopics(yargs)),
        alterTopics,
      )
      .command('truncate [topics..]', 'delete all records, or the oldest', truncateOptions, truncateTopics)
      .command('delete [topics..]', 'delete topics and their data', deleteOptions, (args) =>
        remove(args as unknown as DeleteArguments),
      )
      .demandCommand(1, 'Missing command: topics list, describe, offsets, create, alter, truncate or delete.'),
  handler: () => {},
}

/**
 * Lets a command take topic names as arguments or with --topic. The names are parsed as strings, so that a name like
 * 007 keeps its zeros.
 */
const topicNames = (yargs: Argv) =>
  yargs.positional('topics', { type: 'string', array: true, alias: 'topic', describe: 'names of topics' })

const someTopics = (yargs: Argv) =>
  topicNames(yargs).check(({ topics }) => topics?.length !== 0 || 'Missing: the name of a topic', false)

const filterOption = (describe: string, alias: string) =>
  ({ type: 'boolean', default: false, alias, describe }) as const

const describeOptions = (yargs: Argv) =>
  topicNames(yargs).options({
    internal: { type: 'boolean', describe: 'include topics such as __consumer_offsets [default: only with a filter]' },
    'under-replicated': filterOption('only partitions with replicas out of sync', 'under-replicated-partitions'),
    unavailable: filterOption('only partitions without a live leader', 'unavailable-partitions'),
    'under-min-isr': filterOption('only partitions below min.insync.replicas', 'under-min-isr-partitions'),
    'at-min-isr': filterOption('only partitions exactly at min.insync.replicas', 'at-min-isr-partitions'),
  })

async function list({ bootstrapServer }: BootstrapArguments): Promise<void> {
  const topics = await withClient(bootstrapServer, (client) => client.topics(null))
  for (const { name } of topics.sort(byName)) process.stdout.write(`${name}\n`)
}

type DescribeArguments = BootstrapArguments & PartitionFilter & { topics: string[]; internal: boolean | undefined }

async function describe({ bootstrapServer, topics, internal, ...filter }: DescribeArguments): Promise<void> {
  const { underReplicated, unavailable, underMinIsr, atMinIsr } = filter
  const text = await withClient(bootstrapServer, (client) =>
    describeTopics(client, topics.length > 0 ? topics : null, {
      filter: { underReplicated, unavailable, underMinIsr, atMinIsr },
      internal,
    }),
  )
  process.stdout.write(text)
}

type DeleteArguments = BootstrapArguments & { topics: string[]; ifExists: boolean; allowInternal: boolean }

const deleteOptions = (yargs: Argv) =>
  someTopics(yargs)
    .option('if-exists', { type: 'boolean', default: false, describe: 'succeed also if a topic does not exist' })
    .options(allowInternalOption)

async function remove({ bootstrapServer, topics: names, ifExists, allowInternal }: DeleteArguments): Promise<void> {
  const outcomes = await withClient(bootstrapServer, (client) => deleteTopics(client, names, { allowInternal }))
  const harmless: number[] = ifExists ? [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION] : []
  // The command is silent on success. After a partial failure, tell the user which topics did get deleted.
  if (outcomes.some((outcome) => !hasSucceeded(outcome) && !harmless.includes(outcome.errorCode)))
    for (const { name } of outcomes.filter(hasSucceeded)) process.stdout.write(`Deleted topic ${name}.\n`)
  checkAll(outcomes, harmless)
}

const byName = (one: TopicMetadata, other: TopicMetadata): number => (one.name < other.name ? -1 : 1)
