import type { Argv } from 'yargs'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { check } from '../client/client.ts'
import { type BootstrapArguments, keyValue } from './options.ts'
import { parseTopics } from './topic-specs.ts'
import { withClient } from './with-client.ts'

/** Makes the broker use its num.partitions and default.replication.factor. */
const BROKER_DEFAULT = -1

interface CreateArguments extends BootstrapArguments {
  topics: string[]
  partitions: number | undefined
  replicationFactor: number | undefined
  config: string[]
  ifNotExists: boolean
}

export const createOptions = (yargs: Argv) =>
  yargs
    .positional('topics', { describe: 'topic names, or name:partitions[:replication factor]' })
    .option('partitions', {
      type: 'number',
      describe: 'partitions of each topic [default: num.partitions of the broker]',
    })
    .option('replication-factor', {
      type: 'number',
      describe: 'replicas of each partition [default: default.replication.factor of the broker]',
    })
    .option('if-not-exists', { type: 'boolean', default: false, describe: 'succeed also if a topic exists' })
    .option('config', {
      type: 'string',
      array: true,
      nargs: 1,
      default: [],
      describe: 'a topic config, key=value; may be repeated',
    })

/** `odradek topics create TOPIC`. */
export async function createTopics(args: unknown): Promise<void> {
  const { bootstrapServer, topics: texts, config, ifNotExists, ...counts } = args as CreateArguments
  const given = config.map((pair) => keyValue('config', pair))
  const topics = parseTopics(texts, counts).map(({ name, configs, partitions, replicationFactor }) => ({
    name,
    numPartitions: partitions ?? BROKER_DEFAULT,
    replicationFactor: replicationFactor ?? BROKER_DEFAULT,
    assignments: [],
    configs: [...Object.entries(configs), ...given].map(([name, value]) => ({ name, value })),
  }))
  const created = await withClient(bootstrapServer, (client) =>
    client.send(API_KEY.CREATE_TOPICS, { topics, timeoutMs: client.timeoutMs }),
  )
  for (const { name, errorCode } of created.topics)
    if (errorCode === 0) process.stdout.write(`Created topic ${name}.\n`)
  for (const { name, errorCode, errorMessage } of created.topics)
    if (!ifNotExists || errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) check(errorCode, `Topic ${name}`, errorMessage)
}
