import type { Client } from '../../../tools/client/client.ts'
import { guardInternalTopics } from '../../../tools/client/internal-topics.ts'
import { SMALL_BATCH_BYTES } from '../../../tools/client/leader-link.ts'
import { awaitTopic } from '../../../tools/client/missing-topic.ts'
import type { RecordProducer } from '../../../tools/client/record-producer.ts'
import { integerProperty, type Properties, producerSettings } from '../common/client-properties.ts'
import { CommandError } from '../common/command-error.ts'
import { linesOf } from '../produce/lines.ts'
import { withPauses } from '../produce/produce-input.ts'
import { runProducer } from '../produce/producer-run.ts'
import type { CommandLine } from './command-line.ts'
import { ALLOW_INTERNAL_OPTION, CONNECTION_OPTIONS, connected, PATIENCE_MS } from './connection.ts'
import { printDeprecations, propertiesOf } from './console-options.ts'
import { lineReader } from './line-reader.ts'
import type { Tool } from './tool.ts'

const LINGER_MS = 1000
/** The default of the Java client. */
const DELIVERY_TIMEOUT_MS = 120_000
const DEPRECATED = {
  'producer-property': 'command-property',
  'producer.config': 'command-config',
  property: 'reader-property',
}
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
    const options = producerOptions(line, properties)
    const run = (client: Client) =>
      runProducer(client, {
        ...options,
        prepare: async () => guardInternalTopics('produce', [topic], options),
        feed: feeder(client, line, topic, { properties, patienceMs }),
      })
    await connected(line, run, { properties, patienceMs })
    return true
  },
}

function producerOptions(line: CommandLine, properties: Properties) {
  // Apache Kafka's tool overwrites compression.type, also without this option.
  const codec = line.has('compression-codec') ? line.text('compression-codec') || 'gzip' : 'none'
  const settings = producerSettings(properties, line.text('request-required-acks'), codec)
  return {
    ...settings,
    retryForMs: settings.retryForMs ?? DELIVERY_TIMEOUT_MS,
    stickyBytes: integerProperty(properties, 'batch.size') ?? SMALL_BATCH_BYTES,
    allowInternal: line.has('allow-internal'),
    sendsBeforeError: true,
  }
}

function feeder(
  client: Client,
  line: CommandLine,
  name: string,
  { properties, patienceMs }: { properties: Properties; patienceMs: number },
): (producer: RecordProducer, stop: AbortSignal) => Promise<void> {
  const read = lineReader(propertiesOf(line, 'reader-config', 'reader-property'))
  const isTyped = process.stdin.isTTY && process.stdout.isTTY
  const lingerMs = isTyped ? 0 : (line.integer('timeout') ?? integerProperty(properties, 'linger.ms') ?? LINGER_MS)
  const isSync = line.has('sync')
  // Like a Java producer, wait for the topic, and create it again if it has been deleted while the input paused.
  const ensureTopic = async (producer: RecordProducer): Promise<void> => {
    const topic = await awaitTopic(client, name, { patienceMs, create: true })
    if (topic === undefined) throw new CommandError(`Topic ${name} not present in metadata after ${patienceMs} ms.`)
    if (producer.partitionCount(name) !== topic.partitions.length) await producer.open(name)
  }
  const prompt = () => isTyped && process.stdout.write('>')
  let lineNumber = 0
  const addAll = async (producer: RecordProducer, lines: readonly Buffer[]): Promise<void> => {
    for (const text of lines) {
      producer.add(name, read(text), ++lineNumber)
      if (isSync) await producer.flush()
      else if (producer.isFull) await producer.send()
      prompt()
    }
  }
  return async (producer, stop) => {
    let isBusy = false
    prompt()
    for await (const lines of withPauses(linesOf(process.stdin, stop), lingerMs)) {
      if (lines === undefined) await producer.send()
      isBusy &&= lines !== undefined
      if (!lines?.length) continue
      if (!isBusy) await ensureTopic(producer)
      isBusy = !isSync
      await addAll(producer, lines)
    }
  }
}
