import { ErrorCode } from '../../../../protocol/errors.ts'
import type { TopicMetadata } from '../../../tools/client/client.ts'
import { checkAll, hasSucceeded } from '../../../tools/client/outcomes.ts'
import { deleteTopics } from '../../../tools/client/topics.ts'
import {
  type ArgumentsOf,
  type ClusterArgv,
  command,
  commandGroup,
  type JsonArguments,
  onlyJson,
} from '../common/command.ts'
import { jsonLine, jsonOption } from '../common/json.ts'
import { allowInternalOption, bootstrapServer } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { describeTopics } from './topic-description.ts'
import { someTopics, topicNames } from './topic-names.ts'
import { alterOptions, alterTopics } from './topics-alter.ts'
import { create, createOptions } from './topics-create.ts'
import { offsetsOptions, showOffsets } from './topics-offsets.ts'
import { replicasOptions, showReplicas } from './topics-replicas.ts'
import { truncateOptions, truncateTopics } from './topics-truncate.ts'

const filterOption = (describe: string, alias: string) =>
  ({ type: 'boolean', default: false, alias, describe }) as const

const describeOptions = (yargs: ClusterArgv) =>
  topicNames(yargs).options({
    internal: { type: 'boolean', describe: 'include topics such as __consumer_offsets [default: only with a filter]' },
    'under-replicated': filterOption('only partitions with replicas out of sync', 'under-replicated-partitions'),
    unavailable: filterOption('only partitions without a live leader', 'unavailable-partitions'),
    'under-min-isr': filterOption('only partitions below min.insync.replicas', 'under-min-isr-partitions'),
    'at-min-isr': filterOption('only partitions exactly at min.insync.replicas', 'at-min-isr-partitions'),
    ...jsonOption,
  })

async function list({ bootstrapServer, json }: JsonArguments): Promise<void> {
  const topics = await withClient(bootstrapServer, (client) => client.topics(null))
  const listed = topics
    .sort(byName)
    .map(({ name, isInternal, partitions }) => ({ topic: name, internal: isInternal, partitions: partitions.length }))
  process.stdout.write(json ? jsonLine(listed) : listed.map(({ topic }) => `${topic}\n`).join(''))
}

async function describe({
  bootstrapServer,
  topics,
  internal,
  json,
  ...filter
}: ArgumentsOf<typeof describeOptions>): Promise<void> {
  const { underReplicated, unavailable, underMinIsr, atMinIsr } = filter
  const text = await withClient(bootstrapServer, (client) =>
    describeTopics(client, topics.length > 0 ? topics : null, {
      filter: { underReplicated, unavailable, underMinIsr, atMinIsr },
      internal,
      json,
    }),
  )
  process.stdout.write(text)
}

const deleteOptions = (yargs: ClusterArgv) =>
  someTopics(yargs)
    .option('if-exists', { type: 'boolean', default: false, describe: 'succeed also if a topic does not exist' })
    .options(allowInternalOption)

async function remove({
  bootstrapServer,
  topics: names,
  ifExists,
  allowInternal,
}: ArgumentsOf<typeof deleteOptions>): Promise<void> {
  const outcomes = await withClient(bootstrapServer, (client) => deleteTopics(client, names, { allowInternal }))
  const harmless: number[] = ifExists ? [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION] : []
  // The command is silent on success. After a partial failure, tell the user which topics did get deleted.
  if (outcomes.some((outcome) => !hasSucceeded(outcome) && !harmless.includes(outcome.errorCode)))
    for (const { name } of outcomes.filter(hasSucceeded)) process.stdout.write(`Deleted topic ${name}.\n`)
  checkAll(outcomes, harmless)
}

const byName = (one: TopicMetadata, other: TopicMetadata): number => (one.name < other.name ? -1 : 1)

/**
 * Defines `odradek topics create|list|describe|offsets|replicas|alter|truncate|delete`. The output format is modeled on Apache
 * Kafka's kafka-topics tool.
 */
export const topicsCommand = commandGroup(
  'topics',
  'create, list, describe, alter, truncate and delete topics',
  bootstrapServer,
  [
    command('list', 'list all topics', onlyJson, list),
    command('describe [topics..]', 'show partitions, leaders and replicas', describeOptions, describe),
    command('offsets [topics..]', 'show first and last offsets, or those at a time', offsetsOptions, showOffsets),
    command(
      'replicas [topics..]',
      'show log ends, lag, high watermark and ISR, or watch them',
      replicasOptions,
      showReplicas,
    ),
    command('create [topics..]', 'create topics', createOptions, create),
    command('alter [topics..]', 'add partitions, or change the replication factor', alterOptions, alterTopics),
    command('truncate [topics..]', 'delete all records, or the oldest', truncateOptions, truncateTopics),
    command('delete [topics..]', 'delete topics and their data', deleteOptions, remove),
  ],
)
