// One service for each row of the table "Settings by library" in docs/testing.md, with the settings of that row. Its
// group `billing` copies `orders` to `invoices`. The handler takes 300 ms, drops the order "cancelled", and throws at
// the order "broken". The arguments are the library, the broker's address, and a variant.
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'

export const path = (name) => fileURLToPath(new URL(name, import.meta.url))

const jvm = (jars, main) => [
  ...['java', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'],
  ...['-cp', [path(jars), path('target/classes')].join(delimiter), main],
]
const NODE = [process.execPath, path('billing.js')]
const PYTHON = [path('../../../clients/python/target/bin/python'), path('billing.py')]
const FRAMEWORKS = [path('target/bin/python'), path('billing.py')]
const JAVA = jvm('../../groups/target/streams-jars/*', 'Billing')
const GO = path('target/billing')

/**
 * - `variants`: those to run beside `plain`.
 * - `swallows`: the variants that commit a record whose handler has thrown, and go on.
 * - `early`, `slow`: the setting that the broker must name for the variant of that name.
 */
export const SERVICES = {
  kafkajs: { command: [...NODE, 'kafkajs'] },
  NestJS: { command: [...NODE, 'nestjs'], groupId: 'billing-server' },
  '@confluentinc/kafka-javascript': {
    command: [...NODE, 'confluent'],
    slow: 'eachMessage, and set auto.commit.interval.ms=100',
  },
  '@platformatic/kafka': { command: [...NODE, 'platformatic'], early: 'autocommit: false' },
  'confluent-kafka': {
    command: [...PYTHON, 'confluent'],
    variants: ['KIP-848'],
    early: 'enable.auto.offset.store=false',
  },
  aiokafka: { command: [...PYTHON, 'aiokafka'], early: 'enable_auto_commit=False' },
  'kafka-python': { command: [...PYTHON, 'kafka_python'], variants: ['close'] },
  FastStream: { command: [...FRAMEWORKS, 'faststream'], variants: ['ACK'], swallows: ['ACK'], early: 'NACK_ON_ERROR' },
  'Quix Streams': { command: [...FRAMEWORKS, 'quix'] },
  Java: { command: [...JAVA, 'consumer'], variants: ['close'] },
  'Java with `group.protocol=consumer`': { command: [...JAVA, 'KIP-848'] },
  Spring: { command: [...jvm('../spring/target/jars/*', 'billing.SpringBilling'), 'spring'], swallows: ['plain'] },
  'Kafka Streams': { command: [...JAVA, 'streams'], variants: ['KIP-1071'], slow: 'set commit.interval.ms=100' },
  'franz-go': { command: [GO, 'franz-go'] },
  Sarama: { command: [GO, 'sarama'] },
  'kafka-go': { command: [GO, 'kafka-go'] },
  kcat: { command: [path('billing.sh'), 'kcat'], wait: { quietMs: 1000 }, swallows: ['plain'] },
}
