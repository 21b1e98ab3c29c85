import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { Client } from '../../../tools/client/client.ts'
import { tryOffsetsAt } from '../../../tools/client/offsets.ts'
import { ledPartitions, partitionKey, type TopicPartition } from '../../../tools/client/topic-partitions.ts'
import { CommandError } from '../common/command-error.ts'
import { type CommandLine, isInteger } from './command-line.ts'
import { CONNECTION_OPTIONS, connected } from './connection.ts'
import { topicMatcher } from './java.ts'
import { print, printError, type Tool } from './tool.ts'

/** The names of the special timestamps of ListOffsets, in order: `latest` is -1, `earliest` is -2, and so on. */
const TIMES = ['latest', 'earliest', 'max-timestamp', 'earliest-local', 'latest-tiered', 'earliest-pending-upload']

type Filter = (partition: TopicPartition) => boolean

export const tool: Tool = {
  about: 'An interactive shell for getting topic-partition offsets.',
  options: {
    ...CONNECTION_OPTIONS,
    'topic REGEX': 'the topics; by default all',
    'partitions LIST': 'the partitions, comma-separated; by default all',
    'topic-partitions LIST': 'topics with a partition or a range, such as orders:0,pay.*:2-5',
    'time TIME': `milliseconds since 1970, or one of ${TIMES.join(', ')}`,
    'exclude-internal-topics': 'leave out internal topics',
  },
  aliases: { 'broker-list': 'bootstrap-server' },
  async run(line) {
    line.required('bootstrap-server')
    try {
      const [filter, timestamp] = [filterOf(line), timestampOf(line.text('time') ?? 'latest')]
      await connected(line, (client) => printOffsets(client, line, filter, timestamp))
      return true
    } catch (error) {
      throw error instanceof ExpectedError ? new CommandError(`Error occurred: ${error.message}`) : error
    }
  },
}

async function printOffsets(client: Client, line: CommandLine, filter: Filter, timestamp: number): Promise<void> {
  const topics = (await client.topics(null)).filter(
    ({ isInternal }) => !isInternal || !line.has('exclude-internal-topics'),
  )
  const partitions = ledPartitions(topics).filter(filter)
  if (partitions.length === 0) throw new CommandError('Could not match any topic-partitions with the specified filters')
  const { found, failed } = await tryOffsetsAt(client, partitions, timestamp)
  for (const reason of failed) printError(`Skip getting offsets due to error: ${reason}`)
  // Apache Kafka sorts the partitions as strings, so partition 10 comes before partition 2.
  for (const one of partitions.sort((one, other) => (partitionKey(one) < partitionKey(other) ? -1 : 1))) {
    const offset = found.get(partitionKey(one))?.offset ?? -1
    if (offset >= 0) print(`${one.topic}:${one.partition}:${offset}`)
  }
}

function timestampOf(text: string): number {
  if (TIMES.includes(text)) return -1 - TIMES.indexOf(text)
  if (isInteger(text)) return Number(text)
  const choices = TIMES.map((name, index) => `${-1 - index} or ${name}`).join(' / ')
  throw new CommandError(`Malformed time argument ${text}. Please use ${choices}, or a specified long format timestamp`)
}

function filterOf(line: CommandLine): Filter {
  const rules = line.text('topic-partitions')?.split(',').map(ruleOf)
  if (rules && line.given(['topic', 'partitions']).length > 0)
    throw new CommandError('--topic-partitions cannot be used with --topic or --partitions')
  if (rules) return (partition) => rules.some((rule) => rule(partition))
  const list = line.text('partitions')
  if (list && !list.split(',').every(isInteger))
    throw new CommandError(
      `--partitions expects a comma separated list of numeric partition ids, but received: ${list}`,
    )
  const indexes = list ? list.split(',').map(Number) : undefined
  const matches = topicMatcher(line.text('topic') ?? '.*')
  return ({ topic, partition }) => matches(topic) && (indexes?.includes(partition) ?? true)
}

/**
 * Parses `TOPIC`, `TOPIC:1` or `TOPIC:1-4` into a filter for partitions. The end of a range is exclusive. The topic and
 * either end of the range may be omitted.
 */
function ruleOf(text: string): Filter {
  const [, pattern, from, dash, to] = /^([^:]*)(?::(\d*)(-)?(\d*))?$/.exec(text) ?? []
  if (pattern === undefined) throw new CommandError(`Invalid rule specification: ${text}`)
  const matches = topicMatcher(pattern || '.*')
  const first = Number(from ?? 0)
  const end = from && !dash ? first + 1 : Number(to || Number.POSITIVE_INFINITY)
  return ({ topic, partition }) => matches(topic) && partition >= first && partition < end
}
