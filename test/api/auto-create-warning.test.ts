import kafkajs from 'kafkajs'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type BrokerOptions, startBroker } from '../../src/entry/library/start-broker.ts'
import { until } from '../until.ts'
import { TestBroker } from './harness.ts'

async function start(t: Test, options: BrokerOptions = {}) {
  const broker = await startBroker({ ...options, logLevel: 'warn' })
  const written = t.capture(process.stderr, 'write', () => true)
  const kafka = new kafkajs.Kafka({ brokers: [broker.bootstrapServers], connectionTimeout: 30_000, logLevel: 0 })
  t.teardown(() => broker.stop())
  const read = async (topic: string) => {
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 10 })
    try {
      await consumer.subscribe({ topic })
      await consumer.run({ eachMessage: async () => {} })
    } finally {
      await consumer.disconnect()
    }
  }
  // A newer Node warns of the negative timeouts of kafkajs.
  const isOurs = (line: string) => !line.startsWith('(node:')
  return {
    kafka,
    read,
    lines: () =>
      written()
        .map(({ args }) => String(args[0]))
        .filter(isOurs),
  }
}

t.test('development warns once of a kafkajs consumer that creates its topic, and not of a producer', async (t) => {
  const { kafka, read, lines } = await start(t)
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'written', messages: [{ value: 'a' }] })
  await read('written')
  await producer.disconnect()
  t.same(lines(), [])
  for (const topic of ['first', 'second']) await read(topic)
  t.match(lines(), { length: 1, 0: /On Apache Kafka subscribe\(\) fails.*topic=first/ })
})

t.test('production creates the topic without a warning', async (t) => {
  const { read, lines } = await start(t, { profile: 'production' })
  await read('first')
  t.same(lines(), [])
})

t.test("with Apache Kafka's answer the first subscription fails, and the topic is created", async (t) => {
  const { kafka, read } = await start(t, { config: { 'odradek.auto.create.topics.answer': 'unknown' } })
  await t.rejects(read('first'), /does not host this topic-partition/)
  const admin = kafka.admin()
  t.same(await admin.listTopics().finally(() => admin.disconnect()), ['first'])
})

t.test("with Apache Kafka's answer two requests at once get the error, as librdkafka sends them", async (t) => {
  const broker = await TestBroker.start(t, { config: { 'odradek.auto.create.topics.answer': 'unknown' } })
  const wire = await broker.connect()
  const ask = async (allowAutoTopicCreation = true) =>
    (await wire.send(API_KEY.METADATA, 4, { topics: [{ name: 'new' }], allowAutoTopicCreation })).topics[0]!.errorCode
  const unknown = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  t.same(await Promise.all([ask(), ask(), ask(false)]), [unknown, unknown, ErrorCode.NONE])
  await until(async () => (await ask()) === ErrorCode.NONE)
})
