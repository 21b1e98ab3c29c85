import type { Client } from '../../../tools/client/client.ts'
import { awaitTopic } from '../../../tools/client/missing-topic.ts'
import { ISOLATION, OFFSET_OF } from '../../../tools/client/offsets.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { consumerSettings, isTrue, type Properties } from '../common/client-properties.ts'
import { CommandError } from '../common/command-error.ts'
import { stopSignal } from '../common/stop-signal.ts'
import { consume, consumeInGroup, namesOf } from '../consume/consume-loops.ts'
import { Printer } from '../consume/consume-printer.ts'
import type { Range } from '../consume/consume-range.ts'
import { type CommandLine, UsageError } from './command-line.ts'
import { CONNECTION_OPTIONS, connected } from './connection.ts'
import { printDeprecations, propertiesOf } from './console-options.ts'
import { topicMatcher } from './java.ts'
import { messageFormatter } from './message-formatter.ts'
import { printError, type Tool } from './tool.ts'

const UNLIMITED = Number.POSITIVE_INFINITY
const POLL_MS = 500
const DEPRECATED = {
  'consumer-property': 'command-property',
  'consumer.config': 'command-config',
  property: 'formatter-property',
}
const DEFAULT_FORMATTERS = [
  'org.apache.kafka.tools.consumer.DefaultMessageFormatter',
  'kafka.tools.DefaultMessageFormatter',
]

export const tool: Tool = {
  about: 'This tool helps to read data from Kafka topics and outputs it to standard output.',
  options: {
    ...CONNECTION_OPTIONS,
    'topic TOPIC': 'the topic to read',
    'include REGEX': 'the topics to read, of those that exist at the start',
    'group ID': 'join this consumer group, and commit its offsets',
    'from-beginning': 'start at the oldest record, unless the group has an offset',
    'partition N': 'read only this partition',
    'offset OFFSET': 'with --partition: earliest, latest or an offset',
    'max-messages N': 'stop after this number of records',
    'timeout-ms MS': 'stop when no record has arrived for this time',
    'isolation-level LEVEL': 'read_committed or read_uncommitted',
    'command-property KEY=VALUE': 'a client property; may be repeated',
    'formatter-property KEY=VALUE': 'how to print a record, such as print.key=true; may be repeated',
    'formatter-config FILE': 'a file with formatter properties',
    'formatter CLASS': 'only DefaultMessageFormatter',
    'key-deserializer CLASS': "Apache Kafka's deserializer for String, Short, Integer or Long",
    'value-deserializer CLASS': 'the same for values',
  },
  aliases: { ...DEPRECATED, whitelist: 'include' },
  refused: { 'enable-systest-events': 'Leave it out.', 'skip-message-on-error': 'Leave it out.' },
  async run(line) {
    checkUsage(line)
    printDeprecations(line, 'Option', DEPRECATED)
    const properties = { 'client.id': 'console-consumer', ...propertiesOf(line, 'command-config', 'command-property') }
    const { commits, ...settings } = consumerSettings(properties, line.text('isolation-level'))
    const [group, range, printer] = [groupOf(line, properties), rangeOf(line, settings), printerOf(line)]
    await connected(line, (client) => read(client, line, { properties, group, commits, range, printer }), {
      properties,
    })
    return true
  },
}

function checkUsage(line: CommandLine): void {
  if (line.given(['topic', 'include']).length !== 1)
    throw new UsageError('Exactly one of the following arguments is required: [topic], [include]')
  if (line.has('partition') && !line.has('topic'))
    throw new UsageError('The topic is required when partition is specified.')
  if (line.has('offset') && !line.has('partition'))
    throw new UsageError('The partition is required when offset is specified.')
  if (line.has('offset') && line.has('from-beginning'))
    throw new UsageError('Options from-beginning and offset cannot be specified together.')
  line.required('bootstrap-server')
  const formatter = line.text('formatter')
  if (formatter !== undefined && !DEFAULT_FORMATTERS.includes(formatter))
    throw new CommandError(
      `Odradek does not support --formatter ${formatter}. Use --formatter-property, or "odradek consume".`,
    )
}

function groupOf(line: CommandLine, properties: Properties): string | undefined {
  const [group, other] = new Set([line.text('group') ?? [], properties['group.id'] ?? []].flat())
  if (other !== undefined) throw new UsageError(`The group ids '${group}' and '${other}' do not match.`)
  if (group !== undefined && line.has('partition'))
    throw new UsageError('Options group and partition cannot be specified together.')
  return group
}

function rangeOf(
  line: CommandLine,
  { readCommitted, reset }: { readCommitted: boolean; reset: string | undefined },
): Range {
  return {
    start: startOf(line, reset),
    untilMs: undefined,
    isolationLevel: readCommitted ? ISOLATION.READ_COMMITTED : ISOLATION.READ_UNCOMMITTED,
    stopsAtEnd: false,
    resetsTo: line.has('from-beginning') || reset === 'earliest' ? OFFSET_OF.EARLIEST : OFFSET_OF.LATEST,
  }
}

function startOf(line: CommandLine, reset: string | undefined): Range['start'] {
  if (line.has('from-beginning') && (reset ?? 'earliest') !== 'earliest')
    throw new CommandError(
      `Can't simultaneously specify --from-beginning and 'auto.offset.reset=${reset}', please remove one option`,
    )
  const text = line.text('offset') ?? (line.has('from-beginning') ? 'earliest' : (reset ?? 'latest'))
  if (/^earliest$/i.test(text)) return { kind: 'beginning' }
  if (/^latest$/i.test(text)) return { kind: 'end' }
  if (/^\d{1,15}$/.test(text)) return { kind: 'offset', offset: Number(text) }
  throw new UsageError(
    `The provided offset value '${text}' is incorrect. Valid values are 'earliest', 'latest', or a non-negative long.`,
  )
}

/** Returns the limit that a numeric option sets. A negative value on the command line means no limit. */
function limitOf(line: CommandLine, option: string): number {
  const limit = line.integer(option) ?? -1
  return limit < 0 ? UNLIMITED : limit
}

function printerOf(line: CommandLine): Printer {
  const format = messageFormatter({
    'key.deserializer': line.text('key-deserializer') ?? '',
    'value.deserializer': line.text('value-deserializer') ?? '',
    ...propertiesOf(line, 'formatter-config', 'formatter-property'),
  })
  return new Printer({
    format,
    exit: false,
    maxMessages: limitOf(line, 'max-messages'),
    idleMs: limitOf(line, 'timeout-ms'),
    onEnd: (count) => printError(`Processed a total of ${count} messages`),
  })
}

interface Reading {
  readonly properties: Properties
  readonly group: string | undefined
  readonly commits: boolean
  readonly range: Range
  readonly printer: Printer
}

async function read(
  client: Client,
  line: CommandLine,
  { properties, group, commits, range, printer }: Reading,
): Promise<void> {
  const topics = await awaitTopics(client, line, isTrue(properties['allow.auto.create.topics'] ?? 'true'))
  if (topics.length === 0) return printer.summarize()
  if (group !== undefined)
    return consumeInGroup(client, range, printer, { topics, group, commits, isStartNamed: false })
  const stop = stopSignal()
  try {
    const signal = stop.received.then(() => printer.summarize())
    await Promise.race([consume(client, range, printer, namesOf(topics, line.integer('partition'))), signal])
  } finally {
    stop.resend()
  }
}

/**
 * Waits until the named topic exists or a topic matches the pattern, as a Java consumer does, and returns the topic
 * names. Returns an empty list if --timeout-ms passes first.
 */
async function awaitTopics(client: Client, line: CommandLine, create: boolean): Promise<string[]> {
  const [topic, patienceMs] = [line.text('topic'), limitOf(line, 'timeout-ms')]
  if (topic !== undefined) return (await awaitTopic(client, topic, { patienceMs, create })) ? [topic] : []
  const matches = topicMatcher(line.required('include'))
  const deadline = performance.now() + patienceMs
  for (;;) {
    const all = await retrying(client, () => client.topics(null))
    const found = all.filter(({ name, isInternal }) => !isInternal && matches(name))
    if (found.length > 0 || performance.now() >= deadline) return found.map(({ name }) => name)
    await client.pause(POLL_MS)
  }
}
