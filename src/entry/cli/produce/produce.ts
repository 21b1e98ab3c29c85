import type { Argv } from 'yargs'
import { ExpectedError } from '../../../../protocol/expected-error.ts'
import type { PlacedRecord } from '../../../base/json/record-file.ts'
import { RecordCodec } from '../../../registry/records/codec.ts'
import type { Client } from '../../../tools/client/client.ts'
import { ACKS_BY_NAME, CODECS } from '../../../tools/client/produce.ts'
import { BATCH_BYTES, RecordProducer } from '../../../tools/client/record-producer.ts'
import { parseTopicPartitions } from '../../../tools/client/topic-partitions.ts'
import { type ArgumentsOf, command } from '../common/command.ts'
import { CommandError } from '../common/command-error.ts'
import { allowInternalOption, bootstrapServer, keyValue } from '../common/options.ts'
import { progress, warn } from '../common/progress.ts'
import { messageOf, withClient } from '../common/with-client.ts'
import { registryClient, registryOptions } from '../registry-options.ts'
import { linesOf } from './lines.ts'
import { JsonLines, type LineParser, TextLines, withPauses } from './produce-input.ts'

/**
 * Records from text input are buffered, and are sent once the buffer holds this many bytes. The amount is large enough
 * to fill a batch for each of several partitions.
 */
const HELD_TEXT_BYTES = 16 * BATCH_BYTES
/**
 * With --json or --value-subject, records are buffered up to this many bytes, so that invalid input is found before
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
    .option('partition', { type: 'number', describe: 'write only to this partition' })
    .option('codec', {
      alias: 'z',
      type: 'string',
      choices: Object.keys(CODECS) as (keyof typeof CODECS)[],
      default: 'none' as const,
      describe: 'compression of batches',
    })
    .option('acks', {
      type: 'string',
      choices: Object.keys(ACKS_BY_NAME) as (keyof typeof ACKS_BY_NAME)[],
      default: 'all' as const,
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
    .option('value-message', {
      type: 'string',
      nargs: 1,
      implies: 'value-subject',
      describe: 'the Protobuf message of the values; by default the first of the schema',
    })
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
  if (options.json && options.keySeparator !== undefined)
    throw new CommandError('--key-separator cannot be combined with --json: leave out one of them.')
  const parser = options.json ? new JsonLines() : new TextLines(options.keySeparator, await refusesEmptyValue(options))
  await withClient(options.bootstrapServer, (client) => produce(client, parser, options))
}

/**
 * Returns whether the value schema rejects an empty input line. Some schemas, such as a plain string schema, accept
 * empty lines.
 */
async function refusesEmptyValue(options: ProduceArguments): Promise<boolean> {
  if (options.valueSubject === undefined) return false
  // A missing registry or subject is ignored here. It is reported later, when the first record is encoded.
  return new RecordCodec(registryClient(options)).encode(options.valueSubject, '', options.valueMessage).then(
    () => false,
    () => true,
  )
}

async function produce(client: Client, parser: LineParser, options: ProduceArguments): Promise<void> {
  const producer = new RecordProducer(client, {
    acks: ACKS_BY_NAME[options.acks],
    codec: CODECS[options.codec],
    allowInternal: options.allowInternal,
    onSent: (sent) => progress(`${sent} records`),
    onUnconfirmed: warn,
  })
  const add = await recordRouter(producer, options)
  const maxHeldBytes = options.json || options.valueSubject !== undefined ? HELD_JSON_BYTES : HELD_TEXT_BYTES
  try {
    for await (const lines of withPauses(linesOf(process.stdin), process.stdin.isTTY ? 0 : LINGER_MS)) {
      await add((lines ?? []).flatMap((line) => parser.parse(line)))
      if (lines === undefined || producer.heldBytes >= maxHeldBytes) await producer.flush()
    }
    await add(parser.finish())
    await producer.finish()
  } catch (error) {
    // Close standard input, since a pending read would keep the process alive.
    process.stdin.destroy()
    if (!(error instanceof ExpectedError)) throw error
    throw new CommandError(`${messageOf(error)}\nRecords acknowledged before this error: ${producer.sent}.`, {
      cause: error,
    })
  }
  progress(`${producer.sent} records written`, { last: true })
}

/** Returns a function that gives records their topic, partition and headers, and adds them to the producer. */
async function recordRouter(producer: RecordProducer, options: ProduceArguments) {
  const target = targetOf(options)
  const headers = options.header.map((pair) => {
    const [key, value] = keyValue('header', pair)
    return { key, value: Buffer.from(value) }
  })
  const encoded = recordEncoder(options)
  const open = async (name: string): Promise<number> => {
    await producer.open(name)
    const count = producer.partitionCount(name)!
    if ((target.partition ?? 0) < 0 || (target.partition ?? 0) >= count)
      throw new CommandError(`Topic ${name} has no partition ${target.partition}; it has ${count}.`)
    return count
  }
  if (target.topic !== undefined) await open(target.topic)
  return async (records: readonly PlacedRecord[]): Promise<void> => {
    for (const record of await encoded(records)) {
      const name = target.topic ?? record.topic
      if (name === undefined) throw new CommandError(`${record.place} has no "topic": name a topic after produce.`)
      const count = producer.partitionCount(name) ?? (await open(name))
      const partition = target.partition ?? (options.repartition ? undefined : record.partition)
      if (partition !== undefined && partition >= count)
        throw new CommandError(
          `${record.place}: topic ${name} has no partition ${partition}; it has ${count}. ` +
            'Add partitions with odradek topics alter, or give --repartition.',
        )
      producer.add(name, { ...record, partition, headers: [...record.headers, ...headers] })
    }
  }
}

/**
 * Returns a function that serializes keys and values with schemas from the registry. A subject given on the command
 * line overrides a record's own `subjects` field.
 */
function recordEncoder(options: ProduceArguments) {
  const { keySubject, valueSubject, valueMessage: message } = options
  const given = {
    ...(keySubject !== undefined && { key: { subject: keySubject } }),
    ...(valueSubject !== undefined && { value: { subject: valueSubject, message } }),
  }
  let codec: RecordCodec | undefined
  return async (records: readonly PlacedRecord[]): Promise<readonly PlacedRecord[]> => {
    if (!given.key && !given.value && records.every(({ subjects }) => subjects === undefined)) return records
    codec ??= new RecordCodec(registryClient(options))
    return codec.encodeRecords(records.map((record) => ({ ...record, subjects: { ...record.subjects, ...given } })))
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
