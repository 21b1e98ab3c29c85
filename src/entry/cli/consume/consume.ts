import type { Argv } from 'yargs'
import { Serdes } from '../../../tools/records/serdes.ts'
import { consumerSettings } from '../common/client-properties.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { bootstrapServer } from '../common/options.ts'
import { progress } from '../common/progress.ts'
import { withClient } from '../common/with-client.ts'
import { formatsOption, statedFormatsOf } from '../formats-option.ts'
import { registryClient, registryOptions } from '../registry-options.ts'
import { doubtedKeyWarner, RecordDecoder } from './consume-decode.ts'
import { consumeLatest } from './consume-latest.ts'
import { consume, consumeInGroup, namesOf } from './consume-loops.ts'
import { FORMAT_TOKENS, recordFormat } from './consume-output.ts'
import { Printer } from './consume-printer.ts'
import { rangeOf } from './consume-range.ts'

type ConsumeArguments = ArgumentsOf<typeof consumeOptions>

/** kcat takes the topic with -t. */
const missingTopic = (timestamp: unknown): string =>
  typeof timestamp === 'string' && /^[a-z_][\w.-]*$/i.test(timestamp)
    ? `Missing: the name of a topic. -t is --timestamp here: write "odradek consume ${timestamp}".`
    : 'Missing: the name of a topic'

const consumeOptions = (yargs: Argv) =>
  yargs
    .options(bootstrapServer)
    .positional('topics', {
      type: 'string',
      array: true,
      default: [],
      alias: 'topic',
      describe: 'names of topics, or some partitions such as orders:0,2',
    })
    .check(({ topics, t }) => topics.length !== 0 || missingTopic(t), false)
    .option('from-beginning', { type: 'boolean', default: false, describe: 'start at the oldest record' })
    .option('offset', {
      alias: 'o',
      type: 'string',
      describe: 'where to start: beginning, end, an offset, or -5 for the last five of each partition',
    })
    .option('timestamp', {
      alias: 't',
      type: 'string',
      describe: 'start at this time: 2026-01-31T18:30:00 (UTC), -2h for two hours ago, or milliseconds since 1970',
    })
    .option('until', {
      type: 'string',
      describe: 'like --exit, but stop before the first record at or after this time',
    })
    .option('read-committed', {
      type: 'boolean',
      default: false,
      describe: 'leave out the records of aborted and open transactions',
    })
    .option('partition', { alias: 'p', type: 'number', describe: 'read only this partition' })
    .option('group', {
      alias: 'G',
      type: 'string',
      describe: 'join this consumer group and commit its offsets; committed offsets take precedence over --offset',
    })
    .option('max-messages', {
      alias: ['n', 'c', 'count'],
      type: 'number',
      default: Number.POSITIVE_INFINITY,
      describe: 'stop after this number of records',
      defaultDescription: 'no limit',
    })
    .option('exit', {
      alias: 'e',
      type: 'boolean',
      default: false,
      describe: 'stop at the end of the topic; without --offset or --timestamp, start at its beginning',
    })
    .option('latest', {
      type: 'boolean',
      default: false,
      describe: 'read to the end, and print what compaction would leave: the newest committed record of each key',
    })
    .option('key-separator', {
      alias: 'K',
      type: 'string',
      describe: 'print the key and this text before each value',
    })
    .option('format', {
      alias: 'f',
      type: 'string',
      describe: `text to print for each record, such as '%k: %s\\n'; ${FORMAT_TOKENS}`,
    })
    .option('json', {
      alias: 'J',
      type: 'boolean',
      default: false,
      describe: 'print records as JSON; values that are not UTF-8 become base64, marked by valueEncoding',
    })
    .option('decode', {
      type: 'boolean',
      default: false,
      describe:
        'print keys and values as JSON, by their formats or schema ids; --formats and --schema-registry imply it',
    })
    .option('times-as-text', {
      type: 'boolean',
      default: false,
      describe: 'print the dates, times and timestamps of Avro as ISO 8601 text and not as numbers; implies --decode',
    })
    .options(formatsOption)
    .options(registryOptions)

/** `odradek consume TOPIC...`: prints records to standard output, one per line. */
export const consumeCommand = command('consume [topics..]', 'print records, one per line', consumeOptions, printRecords)

async function printRecords(args: ConsumeArguments): Promise<void> {
  const { properties = {} } = args.bootstrapServer
  const { readCommitted, commits, reset } = consumerSettings(
    properties,
    args.readCommitted ? 'read_committed' : undefined,
  )
  // The file may be an application's, whose offsets a look must not move.
  if (properties['group.id'] && args.group === undefined)
    throw new CommandError(
      `--command-config has group.id=${properties['group.id']}. To join that group and commit its offsets, give --group; otherwise remove the property.`,
    )
  const options = {
    ...args,
    fromBeginning: args.fromBeginning || (reset === 'earliest' && args.timestamp === undefined),
    exit: args.exit || args.latest || args.until !== undefined,
    readCommitted: readCommitted || args.latest,
  }
  const range = rangeOf(options)
  const { topics, partition, group } = options
  if (group !== undefined && (partition !== undefined || topics.some((topic) => topic.includes(':'))))
    throw new CommandError('--group cannot be combined with partitions, which the group assigns: name only topics.')
  if (group !== undefined && options.latest)
    throw new CommandError(
      '--latest cannot be combined with --group, since it needs all records of a key: leave out one of them.',
    )
  const decodes = options.decode || options.timesAsText || (options.schemaRegistry ?? options.formats) !== undefined
  const serdesOptions = { timesAsText: options.timesAsText, onDoubtedKey: doubtedKeyWarner() }
  const decoder = decodes
    ? new RecordDecoder(new Serdes(await statedFormatsOf(options), registryClient(options), serdesOptions), options)
    : undefined
  const printer = new Printer({
    format: recordFormat(options),
    decoder,
    exit: options.exit,
    maxMessages: options.maxMessages,
    onProgress: (count) => progress(`${count} records`),
    onEnd: (count) => progress(`${count} records read`, { last: true }),
  })
  await withClient(options.bootstrapServer, (client) =>
    group === undefined
      ? (options.latest ? consumeLatest : consume)(client, range, printer, namesOf(topics, partition))
      : consumeInGroup(client, range, printer, { topics, group, commits, isStartNamed: isStartNamed(args) }),
  )
  decoder?.finish()
}

const isStartNamed = ({ offset, fromBeginning, timestamp }: ConsumeArguments): boolean =>
  offset !== undefined || fromBeginning || timestamp !== undefined
