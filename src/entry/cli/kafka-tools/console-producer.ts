import { BATCH_BYTES } from '../../../tools/client/batch-sender.ts'
import type { Client } from '../../../tools/client/client.ts'
import { guardInternalTopics } from '../../../tools/client/internal-topics.ts'
import { awaitTopic } from '../../../tools/client/missing-topic.ts'
import { ACKS, ACKS_BY_NAME, CODECS } from '../../../tools/client/produce.ts'
import { RecordProducer } from '../../../tools/client/record-producer.ts'
import { CommandError } from '../common/command-error.ts'
import { linesOf } from '../produce/lines.ts'
import { withPauses } from '../produce/produce-input.ts'
import type { CommandLine } from './command-line.ts'
import {
  ALLOW_INTERNAL_OPTION,
  CONNECTION_OPTIONS,
  connected,
  integerProperty,
  PATIENCE_MS,
  type Properties,
} from './connection.ts'
import { isTrue, printDeprecations, propertiesOf } from './console-options.ts'
import { lineReader } from './line-reader.ts'
import { printError, type Tool } from './tool.ts'

const LINGER_MS = 1000
const DEPRECATED = {
  'producer-property': 'command-property',
  'producer.config': 'command-config',
  property: 'reader-property',
}
const JAVA_ACKS = { ...ACKS_BY_NAME, '-1': ACKS.ALL }
const TUNING = [
  'batch-size',
  'max-memory-bytes',
  'max-partition-memory-bytes',
  'message-send-max-retries',
  'metadata-expiry-ms',
  'retry-backoff-ms',
  'socket-buffer-size',
]

export const tool: Tool = {
  about: 'This tool helps to read data from standard input and publish it to Kafka.',
  options: {
    ...CONNECTION_OPTIONS,
    'topic TOPIC': 'the topic to write to',
    'command-property KEY=VALUE': 'a client property; may be repeated',
    'reader-property KEY=VALUE': 'how to read a line, such as parse.key=true or key.separator=:; may be repeated',
    'reader-config FILE': 'a file with reader properties',
    'compression-codec [CODEC]': 'none, gzip, snappy, lz4 or zstd; gzip without a value',
    'request-required-acks ACKS': '0, 1 or all',
    'request-timeout-ms MS': 'time limit for a request',
    'max-block-ms MS': 'how long to wait for a broker, and for the topic',
    'timeout MS': 'how long records wait for more input',
    sync: 'send each record before the next line is read',
    ...ALLOW_INTERNAL_OPTION,
  },
  aliases: { ...DEPRECATED, 'broker-list': 'bootstrap-server' },
  refused: {
    'line-reader': 'It names a Java class. Use --reader-property for keys and headers.',
    ...Object.fromEntries(TUNING.map((name) => [name, 'Leave it out: it only tunes the Java producer.'])),
  },
  async run(line) {
    const topic = line.required('topic')
    printDeprecations(line, 'Warning:', DEPRECATED)
    const timeout = line.text('request-timeout-ms')
    const properties = {
      'client.id': 'console-producer',
      ...propertiesOf(line, 'command-config', 'command-property'),
      ...(timeout !== undefined && { 'request.timeout.ms': timeout }),
    }
    const patienceMs = line.integer('max-block-ms') ?? integerProperty(properties, 'max.block.ms') ?? PATIENCE_MS
    const settings = { properties, patienceMs }
    await connected(line, (client) => produce(client, line, topic, settings), settings)
    return true
  },
}

function choice<T>(values: Readonly<Record<string, T>>, key: string, name: string): T {
  if (Object.hasOwn(values, name)) return values[name]!
  throw new CommandError(
    `Invalid value ${name} for configuration ${key}: choose one of ${Object.keys(values).join(', ')}.`,
  )
}

function producerOptions(line: CommandLine, properties: Properties) {
  return {
    acks: choice(JAVA_ACKS, 'acks', line.text('request-required-acks') ?? properties.acks ?? 'all'),
    codec: choice(
      CODECS,
      'compression.type',
      line.has('compression-codec') ? line.text('compression-codec') || 'gzip' : 'none',
    ),
    isIdempotent: isTrue(properties['enable.idempotence'] ?? 'true'),
    allowInternal: line.has('allow-internal'),
  }
}

async function produce(
  client: Client,
  line: CommandLine,
  name: string,
  { properties, patienceMs }: { properties: Properties; patienceMs: number },
): Promise<void> {
  const options = producerOptions(line, properties)
  guardInternalTopics('produce', [name], options)
  const read = lineReader(propertiesOf(line, 'reader-config', 'reader-property'))
  const producer = new RecordProducer(client, { ...options, isSticky: true, onUnconfirmed: printError })
  const isTyped = process.stdin.isTTY && process.stdout.isTTY
  const isSync = line.has('sync')
  let isBusy = false
  // Like a Java producer, wait for the topic, and create it again if it has been deleted while the input paused.
  const ensureTopic = async (): Promise<void> => {
    const topic = await awaitTopic(client, name, { patienceMs, create: true })
    if (topic === undefined) throw new CommandError(`Topic ${name} not present in metadata after ${patienceMs} ms.`)
    if (producer.partitionCount(name) !== topic.partitions.length) await producer.open(name)
  }
  const prompt = () => isTyped && process.stdout.write('>')
  try {
    prompt()
    for await (const lines of withPauses(
      linesOf(process.stdin),
      isTyped ? 0 : (line.integer('timeout') ?? LINGER_MS),
    )) {
      if (lines === undefined) await producer.flush()
      isBusy &&= lines !== undefined
      if (!lines?.length) continue
      if (!isBusy) await ensureTopic()
      isBusy = !isSync
      for (const text of lines) {
        producer.add(name, read(text))
        if (isSync) await producer.flush()
        else if (producer.heldBytes >= BATCH_BYTES) await producer.send()
        prompt()
      }
    }
  } finally {
    // Close standard input, or a pending read would keep the process alive. Then flush, so that even after an invalid
    // line, the records read so far are sent. Apache Kafka's tool does the same.
    process.stdin.destroy()
    await producer.flush()
  }
  await producer.finish()
}
