// The services in ./services, which know nothing of `odradek chaos`. A bug is planted in a copy of a service's
// source. Each bug is its remedy in reverse, so the runs of the correct service show that the remedy cures the bug.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { here, SMALL_JVM } from './applications.js'

const feed = (file) => ['--feed', `orders=${here(`services/${file}`)}`, '--feed-rate', '4']
const AT_LEAST_ONCE = [...feed('orders.jsonl'), '--allow', 'doubled']
const SNAPPY = [...AT_LEAST_ONCE, '--set', 'compression.type=snappy']
const NUMBERED = ['--feed', 'orders', '--feed-rate', '6', '--allow', 'doubled,reordered']
const AWAIT_IT = 'Await the processing and its send() inside eachMessage'
const EARLY_RETURN = {
  verdict: 'missing',
  remedy: AWAIT_IT,
  text: /fewer than (the )?3 outputs in lines/,
  changes: { 'await writeLines(message, [2, 3])': 'void writeLines(message, [2, 3])' },
}
const TIMER = {
  verdict: 'missing',
  remedy: AWAIT_IT,
  text: /went on to orders.retry, where group payments-retry committed them before a kill/,
  // On a busy machine a kill can take longer than the backoff, and would then lose nothing.
  changes: { 'await sleep(BACKOFF_MS)': 'void sleep(5 * BACKOFF_MS)' },
}

/**
 * - `command`: returns the command for the folder of a built variant.
 * - `pipeline`: the `topics` beside `orders`, what to `expect`, and the number of outputs for `each` order. The default is
 *   that of a billing service.
 * - `bugs`: each has the `verdict` that it must get, perhaps with a `text`, and the `remedy` that every verdict of its runs
 *   must give. `changes` maps texts of the correct source to their replacements. `flags` and `expect` replace those of
 *   the service.
 * - `isUsual`: whether it runs without --all-clients, with its first bug.
 */
export const SERVICES = [
  {
    name: 'aiokafka',
    isUsual: true,
    source: 'aiokafka/billing.py',
    command: (folder) => [here('../../clients/python/target/bin/python'), '-B', join(folder, 'billing.py')],
    flags: [...feed('orders-by-customer.jsonl'), '--each-record'],
    bugs: [
      {
        title: 'auto-commit with background tasks',
        verdict: 'missing',
        remedy: 'enable_auto_commit=False. Await the processing and its send_and_wait(), and then consumer.commit().',
        changes: {
          'enable_auto_commit=False, ': '',
          'await asyncio.gather(*tasks)': '',
          'await consumer.commit()': '',
        },
      },
    ],
  },
  {
    name: 'kafkajs that splits orders',
    isUsual: true,
    source: 'kafkajs/splitting.js',
    command: (folder) => [process.execPath, join(folder, 'splitting.js')],
    pipeline: { topics: ['lines'], expect: 'orders:lines', each: 3 },
    flags: NUMBERED,
    bugs: [
      { ...EARLY_RETURN, title: 'a return after the first line' },
      {
        ...EARLY_RETURN,
        title: 'a return after the first line, with --each-record',
        flags: [...NUMBERED, '--each-record'],
      },
      { ...EARLY_RETURN, title: 'a return after the first line, with a stated number', expect: 'orders:lines=3' },
    ],
  },
  {
    name: 'kafkajs with a retry topic',
    isUsual: true,
    source: 'kafkajs/retrying.js',
    command: (folder) => [process.execPath, join(folder, 'retrying.js')],
    pipeline: { topics: ['paid', 'orders.retry'], expect: 'orders:paid', each: 1 },
    flags: NUMBERED,
    bugs: [
      { ...TIMER, title: 'a retry from a timer' },
      { ...TIMER, title: 'a retry from a timer, with its topic as an outcome', expect: 'orders:paid,orders.retry' },
    ],
  },
  {
    name: 'NestJS',
    source: 'nestjs/billing.js',
    command: (folder) => [process.execPath, join(folder, 'billing.js')],
    flags: SNAPPY,
    bugs: [
      {
        title: 'a missing codec',
        verdict: 'missing',
        flags: [...SNAPPY, '--patience', '30s'],
        remedy: 'put one into CompressionCodecs[CompressionTypes.Snappy].',
        changes: { 'kafkajs.CompressionCodecs[kafkajs.CompressionTypes.Snappy] = snappy': '' },
      },
      {
        title: 'a handler that does not await its work',
        verdict: 'missing',
        remedy: 'Await the processing and lastValueFrom() of its emit() inside the handler',
        changes: { 'await bill(order)': 'this.queue = Promise.resolve(this.queue).then(() => bill(order))' },
      },
    ],
  },
  {
    name: 'Spring Kafka',
    source: 'spring/Billing.java',
    command: (folder) => [
      'java',
      ...SMALL_JVM,
      `-XX:SharedArchiveFile=${folder}/billing.jsa`,
      '-cp',
      `${folder}/billing.jar:${folder}/../jars/*`,
      'billing.Billing',
    ],
    flags: feed('orders.jsonl'),
    bugs: [
      {
        title: 'an output two seconds after the commit',
        verdict: 'missing',
        remedy: 'do the work inside the @KafkaListener method, and end it with send(...).join().',
        changes: {
          'package billing;': 'package billing; import java.util.concurrent.*;',
          'settle(topic, record, order.get("id"))':
            'CompletableFuture.delayedExecutor(2, TimeUnit.SECONDS).execute(() -> $&)',
        },
      },
    ],
  },
  {
    name: 'Sarama',
    source: 'go/sarama/main.go',
    command: (folder) => [join(folder, 'billing')],
    flags: AT_LEAST_ONCE,
    bugs: [
      {
        title: 'no MarkMessage with OffsetNewest',
        verdict: 'skipped',
        remedy: 'Call session.MarkMessage()',
        changes: {
          'session.MarkMessage(message, "")': '',
          'config.Consumer.Offsets.Initial = sarama.OffsetOldest': '',
        },
      },
    ],
  },
  {
    name: 'kafka-go',
    source: 'go/kafka-go/main.go',
    command: (folder) => [join(folder, 'billing')],
    flags: AT_LEAST_ONCE,
    bugs: [
      {
        title: 'retries that are not allowed for',
        verdict: 'doubled',
        remedy: 'pass --allow doubled.',
        flags: feed('orders.jsonl'),
      },
      {
        title: 'RequireOne',
        verdict: 'lost',
        remedy: 'Give the Writer RequiredAcks: kafka.RequireAll.',
        changes: { 'kafka.RequireAll': 'kafka.RequireOne' },
      },
      {
        title: 'ReadMessage',
        verdict: 'missing',
        remedy: 'Read with FetchMessage instead of ReadMessage, and call CommitMessages only after WriteMessages',
        changes: {
          FetchMessage: 'ReadMessage',
          'order.Retry(func() error { return reader.CommitMessages(ctx, message) })': '',
        },
      },
    ],
  },
]

const built = new Set()

/** Builds a service, with a bug if one is given, and returns its command. */
export function commandOf({ name, source, command }, { title, changes } = {}) {
  const variant = `${name} ${changes ? title : 'correct'}`.replace(/\W+/g, '-')
  const folder = here(`services/${source.split('/')[0]}/target/${variant}`)
  if (built.has(folder)) return command(folder)
  let text = readFileSync(here(`services/${source}`), 'utf8')
  for (const [correct, wrong] of Object.entries(changes ?? {})) {
    assert.ok(text.includes(correct), `${source} lacks ${correct}`)
    text = text.replace(correct, wrong)
  }
  const copy = join(folder, basename(source))
  mkdirSync(folder, { recursive: true })
  writeFileSync(copy, text)
  execFileSync(here('services/build.sh'), [copy], { stdio: ['ignore', process.stderr, process.stderr] })
  built.add(folder)
  return command(folder)
}
