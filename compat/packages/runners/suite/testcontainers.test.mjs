import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { Kafka, logLevel } from 'kafkajs'
import { KafkaContainer, StartedKafkaContainer } from 'odradek/testcontainers'

test('a container takes variables, runs tools, and keeps its port and data over a pause and a restart', async () => {
  let log
  await using container = await new KafkaContainer('confluentinc/cp-kafka:7.6.0')
    .withKraft()
    .withExposedPorts(9093)
    .withEnvironment({ KAFKA_NUM_PARTITIONS: '3', KAFKA_LOG_RETENTON_MS: '1' })
    .withLogConsumer((stream) => {
      log = text(stream)
    })
    .start()
  assert.ok(container instanceof StartedKafkaContainer)
  const topics = (flags) => container.exec(`/usr/bin/kafka-topics --bootstrap-server localhost:9092 ${flags}`)
  assert.match((await topics('--create --topic orders')).output, /Created topic orders/)
  assert.equal((await topics('--create --topic orders')).exitCode, 1)

  const brokers = [`${container.getHost()}:${container.getMappedPort(9093)}`]
  const producer = new Kafka({ brokers, logLevel: logLevel.NOTHING }).producer()
  const send = (value) => producer.send({ topic: 'orders', messages: [{ value, partition: 2 }] })
  await producer.connect()
  await container.pause()
  const sent = send('a')
  await assert.rejects(container.controls.waitForMessages('orders', 1, { timeoutMs: 100 }), { name: 'WaitTimeout' })
  await container.unpause()
  await sent
  await container.restart()
  assert.equal((await send('b'))[0].baseOffset, '1')
  await producer.disconnect()

  assert.throws(() => container.getId(), /refuses getId\(\).*pause\(\)/)
  assert.throws(() => container.getMappedPort(2181), /refuses getMappedPort\(2181\)/)
  await assert.rejects(container.exec(['sh', '-c', 'true']), /refuses exec\(\) of sh/)
  await container.stop()
  assert.match(await log, /did you mean log\.retention\.ms/)
})

test('what needs a container is refused by name', async () => {
  assert.throws(() => new KafkaContainer().withNetwork({}), /refuses withNetwork\(\)/)
  const listening = new KafkaContainer().withEnvironment({ KAFKA_LISTENERS: 'PLAINTEXT://:0' })
  await assert.rejects(listening.start(), /cannot set KAFKA_LISTENERS/)
})

test('require gives the same class, and a container that is never stopped lets the process end', async () => {
  assert.equal(createRequire(import.meta.url)('odradek/testcontainers').KafkaContainer, KafkaContainer)
  assert.ok((await new KafkaContainer().start()).getFirstMappedPort() > 0)
})
