import type { Argv } from 'yargs'
import { ACKS_BY_NAME, CODECS } from '../../../tools/client/produce.ts'
import type { RecordProducer } from '../../../tools/client/record-producer.ts'
import { parseTopicPartitions } from '../../../tools/client/topic-partitions.ts'
import type { PlacedRecord } from '../../../tools/records/record-file.ts'
import { partitionOf, statedOf } from '../../../tools/records/stated-formats.ts'
import { producerSettings } from '../common/client-properties.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { allowInternalOption, bootstrapServer, keyValue } from '../common/options.ts'
import { progress } from '../common/progress.ts'
import { withClient } from '../common/with-client.ts'
import { formatsOption, statedFormatsOf } from '../formats-option.ts'
import { registryOptions } from '../registry-options.ts'
import { linesOf } from './lines.ts'
import { RecordEncoder } from './produce-encode.ts'
import { recordsOfFiles } from './produce-files.ts'
import { type InputRecord, JsonLines, type LineParser, TextLines, withPauses } from './produce-input.ts'
import { runProducer } from './producer-run.ts'

/**
 * With --json, a subject or a format, records are buffered up to this many bytes, so that invalid input is found before
 * anything is sent. If input arrives slowly, records are sent sooner (see LINGER_MS).
 */
const HELD_JSON_BYTES = 64 * 1024 * 1024
/**
 * How long buffered records are held back while waiting for more input from a pipe, such as the output of `tail -f`.
 */
const LINGER_MS = 1000

type ProduceArguments = ArgumentsOf<typeof produceOptions>

const produceOptions = (yargs: Argv) =>
  yargs
    .options(bootstrapServer)
    .positional('topic', {
      type: 'string',
      describe: 'name of the topic; with --json, by default that of each record',
    })
    .check(
      ({ topic, json }) => Boolean(topic || (json && topic === undefined)) || 'Missing: the name of a topic',
      false,
    )
    .option('json', {
      alias: 'J',
      type: 'boolean',
      default: false,
      describe: 'read records as consume --json prints them',
    })
    .option('file', {
      type: 'string',
      array: true,
      requiresArg: true,
      describe: 'write each of these files as one record, in place of the lines of standard input',
    })
    .option('repartition', {
      type: 'boolean',
      default: false,
      describe: 'with --json: ignore the partitions of the records, and choose by their keys',
    })
    .option('key-separator', {
      alias: 'K',
      type: 'string',
      describe: 'text between key and value in each line, such as : or \\t',
    })
    .option('key', { alias: 'k', type: 'string', nargs: 1, describe: 'the key of every record' })
    .option('tombstones', {
      alias: 'Z',
      type: 'boolean',
      default: false,
      describe: 'write an empty value as a tombstone, which deletes its key from a compacted topic',
    })
    .option('partition', { alias: 'p', type: 'number', describe: 'write only to this partition' })
    .option('codec', {
      alias: 'z',
      type: 'string',
      choices: Object.keys(CODECS) as (keyof typeof CODECS)[],
      defaultDescription: '"none"',
      describe: 'compression of batches',
    })
    .option('acks', {
      type: 'string',
      choices: Object.keys(ACKS_BY_NAME) as (keyof typeof ACKS_BY_NAME)[],
      defaultDescription: '"all"',
      describe: 'acknowledgements to wait for: none, the leader, or all in-sync replicas',
    })
    .option('header', {
      alias: 'H',
      type: 'string',
      array: true,
      nargs: 1,
      default: [],
      describe: 'a header for each record, key=value; may be repeated',
    })
    .option('value-subject', {
      alias: 'subject',
      type: 'string',
      nargs: 1,
      describe: 'encode each value, which is JSON, by the latest schema of this subject of the schema registry',
    })
    .option('key-subject', { type: 'string', nargs: 1, describe: 'encode each key by this subject' })
    .option('value-version', {
      type: 'number',
      implies: 'value-subject',
      describe: 'the version of that subject; by default the latest',
    })
    .option('key-version', {
      type: 'number',
      implies: 'key-subject',
      describe: 'the version of the subject of the keys',
    })
    .option('value-message', {
      type: 'string',
      nargs: 1,
      implies: 'value-subject',
      describe: 'the Protobuf message of the values; by default the first of the schema',
    })
    .options(formatsOption)
    .options(allowInternalOption)
    .options(registryOptions)

/** `odradek produce TOPIC`: writes each line of standard input as a record. */
export const produceCommand = command(
  'produce [topic]',
  'write each line of standard input as a record',
  produceOptions,
  produceLines,
)

async function produceLines(options: ProduceArguments): Promise<void> {
  const ofKeys = {
    'key-separator': options.keySeparator !== undefined,
    key: options.key !== undefined,
    json: options.json,
  }
  const [one, other] = Object.entries(ofKeys).flatMap(([name, isGiven]) => (isGiven ? name : []))
  if (other !== undefined) throw new CommandError(`--${one} cannot be combined with --${other}: leave out one of them.`)
  if (options.file !== undefined && (options.json || ofKeys['key-separator']))
    throw new CommandError(
      `--file makes a whole file one value, so it cannot be combined with --${one}: leave out one of them.`,
    )
  if (options.json && options.tombstones)
    throw new CommandError('--tombstones is for lines; with --json, write "value":null.')
  const settings = producerSettings(options.bootstrapServer.properties ?? {}, options.acks?.toString(), options.codec)
  const encoder = new RecordEncoder(await statedFormatsOf(options), options)
  const { topic = '' } = targetOf(options)
  const parser = options.json
    ? new JsonLines()
    : new TextLines({
        keySeparator: options.keySeparator,
        key: options.key,
        hasTombstones: options.tombstones,
        skipsBlankLines: !(options.tombstones && options.key !== undefined) && (await encoder.refusesEmptyValue(topic)),
      })
  const files = options.file && (await recordsOfFiles(options.file, options))
  await withClient(options.bootstrapServer, async (client) => {
    await encoder.warnOfSubject(topic, options.bootstrapServer.servers)
    const read = files ?? ((stop: AbortSignal) => recordsOfLines(parser, stop))
    const holds = options.json || encoder.encodes(topic)
    const stored = await runProducer(client, {
      ...settings,
      allowInternal: options.allowInternal,
      files: options.file,
      stopsAtInvalid: true,
      onSent: (sent) => progress(`${sent} records`),
      prepare: async (producer) => topic && open(producer, topic, options),
      async feed(producer, stop) {
        const add = recordRouter(producer, encoder, options)
        for await (const records of read(stop)) {
          if (records !== undefined) await add(records)
          if (records === undefined || (holds ? producer.heldBytes >= HELD_JSON_BYTES : producer.isFull))
            await producer.send()
        }
      },
    })
    progress(`${stored} records written`, { last: true })
  })
}

/** Yields records, and undefined after a pause, at which the records that are held are sent. */
async function* recordsOfLines(
  parser: LineParser,
  stop: AbortSignal,
): AsyncIterable<readonly InputRecord[] | undefined> {
  for await (const lines of withPauses(linesOf(process.stdin, stop), process.stdin.isTTY ? 0 : LINGER_MS)) {
    const records: InputRecord[] = []
    for (const line of lines ?? []) parser.parse(line, records)
    yield lines && records
  }
  yield parser.finish()
}

/** Returns the number of the topic's partitions. */
async function open(producer: RecordProducer, name: string, options: ProduceArguments): Promise<number> {
  const { partition = 0 } = targetOf(options)
  await producer.open(name)
  const count = producer.partitionCount(name)!
  if (partition < 0 || partition >= count)
    throw new CommandError(`Topic ${name} has no partition ${partition}; it has ${count}.`)
  return count
}

/** Returns a function that gives records their topic, partition and headers, and adds them to the producer. */
function recordRouter(producer: RecordProducer, encoder: RecordEncoder, options: ProduceArguments) {
  const target = targetOf(options)
  const headers = options.header.map((pair) => {
    const [key, value] = keyValue('header', pair)
    return { key, value: Buffer.from(value) }
  })
  const partitionFor = (record: PlacedRecord, name: string, count: number): number | undefined => {
    const named = target.partition ?? (options.repartition ? undefined : record.partition)
    const partition =
      named ?? (record.key ? partitionOf(statedOf(encoder.formats, name), record.key, count) : undefined)
    if (partition !== undefined && partition >= count)
      throw new CommandError(
        `${record.place}: topic ${name} has no partition ${partition}; it has ${count}. ` +
          'Add partitions with odradek topics alter, or give --repartition.',
      )
    return partition
  }
  return async (records: readonly InputRecord[]): Promise<void> => {
    const nowMs = Date.now()
    let at = 0
    for (const record of await encoder.encode(records, target.topic)) {
      const name = target.topic ?? record.topic
      if (name === undefined) throw new CommandError(`${record.place} has no "topic": name a topic after produce.`)
      const count = producer.partitionCount(name) ?? (await open(producer, name, options))
      const partition = partitionFor(record, name, count)
      const { key, value, timestamp = nowMs } = record
      const all = headers.length === 0 ? record.headers : [...record.headers, ...headers]
      producer.add(name, { partition, timestamp, key, value, headers: all }, records[at++]!.number)
    }
  }
}

/** Returns the topic and the partition to write to. The argument `orders:2` means the same as --partition 2. */
function targetOf({ topic: text, partition }: ProduceArguments): Pick<ProduceArguments, 'topic' | 'partition'> {
  if (text === undefined) return { topic: undefined, partition }
  const { topic, partitions } = parseTopicPartitions(text)
  if (partitions === 'all') return { topic, partition }
  if (partitions.length > 1 || partition !== undefined)
    throw new CommandError(`${text}: only one partition can be named; write ${topic}:${partitions[0]}.`)
  return { topic, partition: partitions[0] }
}
