// The sample applications that run under `odradek chaos`. Each application is a shop that writes orders with unique
// keys, and most of them also write an invoice for each order. Each application logs its actions to the file that the
// environment variable ACCOUNT names.
import { fileURLToPath } from 'node:url'

export const here = (path) => fileURLToPath(new URL(path, import.meta.url))

/** These options make a JVM start sooner and use less CPU time. */
export const SMALL_JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Xmx128m']
/** run.sh creates the archive of preloaded classes (class data sharing). */
const SHOP_JVM = [
  ...SMALL_JVM,
  `-XX:SharedArchiveFile=${here('target/java/shop.jsa')}`,
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
]

export const COMMANDS = {
  Java: [
    'java',
    ...SHOP_JVM,
    '-cp',
    `${here('target/java/shop.jar')}:${here('../groups/target/streams-jars/*')}`,
    'Shop',
  ],
  librdkafka: [here('../../clients/python/target/bin/python'), '-B', here('shop.py')],
  kafkajs: [process.execPath, here('shop.js')],
}

const EXPECT = ['--kill-app', '--expect', 'orders:invoices']
const EXACTLY_ONCE = [...EXPECT, '--exactly-once']

/**
 * The bugs that can be switched on in the sample applications.
 * - `bug`: the argument that switches it on.
 * - `verdict`: the problem that `odradek chaos` must then report.
 * - `clients`: the client libraries for which the bug is implemented.
 */
export const BUGS = [
  { bug: 'acks-1', title: 'acks=1', verdict: 'lost', clients: ['kafkajs', 'Java', 'librdkafka'], flags: [] },
  {
    bug: 'no-idempotence',
    title: 'retries without idempotence',
    verdict: 'doubled',
    clients: ['librdkafka', 'kafkajs', 'Java'],
    flags: [],
  },
  { bug: 'ignored-error', title: 'a send whose error is ignored', verdict: 'gave up', clients: ['Java'], flags: [] },
  {
    bug: 'early-commit',
    title: 'a commit before processing',
    verdict: 'missing',
    clients: ['kafkajs', 'Java', 'librdkafka'],
    flags: EXPECT,
  },
  {
    bug: 'seek',
    title: 'a seek past records',
    verdict: 'skipped',
    clients: ['librdkafka', 'Java'],
    flags: ['--kill-app'],
  },
  {
    bug: 'no-transaction',
    title: 'a missing transaction between input and output',
    verdict: 'twice',
    clients: ['Java', 'librdkafka'],
    flags: EXACTLY_ONCE,
  },
]

/**
 * The correct versions of the sample applications. They use idempotent producers, and they read orders and write
 * invoices within transactions.
 */
export const CORRECTED = [
  { title: 'Java', command: [...COMMANDS.Java, 'none'], flags: EXACTLY_ONCE },
  { title: 'librdkafka', command: [...COMMANDS.librdkafka, 'none'], flags: EXACTLY_ONCE },
  { title: 'Kafka Streams', command: [...COMMANDS.Java, 'streams'], flags: EXACTLY_ONCE },
]
