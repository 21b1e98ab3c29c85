import type { CommandModule } from 'yargs'
import { API_KEY } from '../../protocol/api/index.ts'
import { Codec } from '../../protocol/compression/index.ts'
import { buildBatch, type RecordInput } from '../../protocol/records/build.ts'
import { partitionOfKey } from '../../protocol/records/partitioner.ts'
import { type Client, check, type TopicMetadata, withClient } from './client.ts'
import { CommandError } from './command-error.ts'
import { linesOf, progress } from './lines.ts'
import { type BootstrapArguments, bootstrapServer, keyValue, requireTopic } from './options.ts'
import { parseTopicPartitions } from './topic-partitions.ts'

/** Approximate size of a batch. */
const BATCH_BYTES = 256 * 1024
const CODECS = { none: Codec.NONE, gzip: Codec.GZIP, snappy: Codec.SNAPPY, lz4: Codec.LZ4, zstd: Codec.ZSTD } as const
const ACKS = { 0: 0, 1: 1, all: -1 } as const

interface ProduceArguments extends BootstrapArguments {
  topic: string
  keySeparator: string | undefined
  partition: number | undefined
  codec: keyof typeof CODECS
  acks: keyof typeof ACKS
  header: string[]
}

/** `odradek produce TOPIC`: writes each line of standard input as a record. */
export const produceCommand: CommandModule = {
  command: 'produce [topic]',
  describe: 'write each line of standard input as a record',
  builder: (yargs) =>
    yargs
      .options(bootstrapServer)
      .positional('topic', { type: 'string', describe: 'name of the topic' })
      .check(requireTopic, false)
      .option('key-separator', { alias: 'K', type: 'string', describe: 'text between key and value in each line' })
      .option('partition', { type: 'number', describe: 'write only to this partition' })
      .option('codec', {
        alias: 'z',
        type: 'string',
        choices: Object.keys(CODECS),
        default: 'none',
        describe: 'compression of batches',
      })
      .option('acks', {
        type: 'string',
        choices: Object.keys(ACKS),
        default: 'all',
        describe: 'acknowledgements to wait for: none, the leader, or all in-sync replicas',
      })
      .option('header', {
        alias: 'H',
        type: 'string',
        array: true,
        nargs: 1,
        default: [],
        describe: 'a header for each record, key=value; may be repeated',
      }),
  handler: async (args) => {
    const options = args as unknown as ProduceArguments
    await withClient(options.bootstrapServer, (client) => produce(client, options))
  },
}

async function produce(client: Client, options: ProduceArguments): Promise<void> {
  const { topic: name, partition } = targetOf(options)
  const [topic] = await client.topics([name], { create: true })
  if (!topic) throw new CommandError(`Topic ${name} does not exist.`)
  if (partition !== undefined && !topic.partitions.some(({ partitionIndex }) => partitionIndex === partition)) {
    throw new CommandError(`Topic ${topic.name} has no partition ${partition}; it has ${topic.partitions.length}.`)
  }
  const parse = recordParser(options)
  const batches = new Map<number, { records: RecordInput[]; bytes: number }>()
  let sent = 0
  let round = 0

  const flush = async (): Promise<void> => {
    const pending = [...batches]
    batches.clear()
    for (const [index, { records }] of pending) {
      await send(client, topic, index, records, options)
      sent += records.length
      progress(`${sent} records`)
    }
  }
  for await (const lines of linesOf(process.stdin)) {
    for (const line of lines) {
      const record = parse(line)
      const index =
        partition ??
        (record.key ? partitionOfKey(record.key, topic.partitions.length) : round++ % topic.partitions.length)
      const batch = batches.get(index) ?? { records: [], bytes: 0 }
      batch.records.push(record)
      batch.bytes += line.length
      batches.set(index, batch)
      if (batch.bytes >= BATCH_BYTES) await flush()
    }
    // Typed lines are sent at once, piped lines in full batches.
    if (process.stdin.isTTY) await flush()
  }
  await flush()
  progress(`${sent} records written to ${topic.name}`, { last: true })
}

/** `orders:2` is the same as --partition 2. */
function targetOf({ topic: text, partition }: ProduceArguments): { topic: string; partition: number | undefined } {
  const { topic, partitions } = parseTopicPartitions(text)
  if (partitions === 'all') return { topic, partition }
  if (partitions.length > 1 || partition !== undefined)
    throw new CommandError(`${text}: only one partition can be named; write ${topic}:${partitions[0]}.`)
  return { topic, partition: partitions[0] }
}

function recordParser({ keySeparator, header }: ProduceArguments): (line: Buffer) => RecordInput {
  const headers = header.map((pair) => {
    const [key, value] = keyValue('header', pair)
    return { key, value: Buffer.from(value) }
  })
  return (line) => {
    const timestamp = Date.now()
    const at = keySeparator === undefined ? -1 : line.indexOf(keySeparator)
    if (keySeparator === undefined || at < 0) return { timestamp, key: null, value: line, headers }
    return { timestamp, key: line.subarray(0, at), value: line.subarray(at + Buffer.byteLength(keySeparator)), headers }
  }
}

async function send(
  client: Client,
  topic: TopicMetadata,
  index: number,
  records: RecordInput[],
  options: ProduceArguments,
): Promise<void> {
  const leaderId = topic.partitions.find(({ partitionIndex }) => partitionIndex === index)?.leaderId ?? -1
  const leader = await client.broker(leaderId)
  const batch = buildBatch({ records, codec: CODECS[options.codec] })
  const body = {
    acks: ACKS[options.acks],
    timeoutMs: client.timeoutMs,
    topicData: [{ name: topic.name, partitionData: [{ index, records: batch }] }],
  }
  if (body.acks === 0) return leader.sendOneWay(API_KEY.PRODUCE, body, { version: PRODUCE_VERSION })
  const { responses } = await leader.send(API_KEY.PRODUCE, body, { version: PRODUCE_VERSION })
  const answer = responses[0]?.partitionResponses[0]
  check(answer?.errorCode ?? 0, `Topic ${topic.name}, partition ${index}`, answer?.errorMessage)
}

/**
 * Produce version that names topics instead of topic ids. Later versions add leader hints (KIP-951) and transactions
 * (KIP-890).
 */
const PRODUCE_VERSION = 9
