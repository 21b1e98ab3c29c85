import { ErrorCode } from '../../../../protocol/errors.ts'
import { checkAll, hasSucceeded } from '../../../tools/client/outcomes.ts'
import { createTopics } from '../../../tools/client/topics.ts'
import type { ArgumentsOf, ClusterArgv } from '../common/command.ts'
import { allowInternalOption, keyValue } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'
import { someTopics } from './topic-names.ts'
import { parseTopics } from './topic-specs.ts'

export const createOptions = (yargs: ClusterArgv) =>
  someTopics(yargs, 'topic names, or name:partitions[:replication factor]')
    .option('partitions', {
      alias: 'p',
      type: 'number',
      describe: 'partitions of each topic [default: num.partitions of the broker]',
    })
    .option('replication-factor', {
      alias: 'r',
      type: 'number',
      describe: 'replicas of each partition [default: default.replication.factor of the broker]',
    })
    .option('if-not-exists', { type: 'boolean', default: false, describe: 'succeed also if a topic exists' })
    .option('config', {
      alias: 'c',
      type: 'string',
      array: true,
      nargs: 1,
      default: [],
      describe: 'a topic config, key=value; may be repeated',
    })
    .options(allowInternalOption)

/** Implements `odradek topics create TOPIC`. */
export async function create(args: ArgumentsOf<typeof createOptions>): Promise<void> {
  const { bootstrapServer, topics: texts, config, ifNotExists, allowInternal, partitions, replicationFactor } = args
  const given = Object.fromEntries(config.map((pair) => keyValue('config', pair)))
  const topics = parseTopics(texts, { partitions, replicationFactor }).map((topic) => ({
    ...topic,
    configs: { ...topic.configs, ...given },
  }))
  const outcomes = await withClient(bootstrapServer, (client) => createTopics(client, topics, { allowInternal }))
  for (const { name } of outcomes.filter(hasSucceeded)) process.stdout.write(`Created topic ${name}.\n`)
  checkAll(outcomes, ifNotExists ? [ErrorCode.TOPIC_ALREADY_EXISTS] : [])
}
