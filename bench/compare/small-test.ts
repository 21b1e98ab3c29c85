// Runs a small kafkajs test twice, and prints the duration of each run. Usage: `node small-test.js [KFAKE]`. KFAKE is
// the path of a program that runs franz-go's fake broker. If KFAKE is omitted, the test starts Odradek with
// `startBroker`, and the duration of the first run includes loading the Odradek package.
import { strict as assert } from 'node:assert'
import { createRequire } from 'node:module'
import kafkajs from 'kafkajs'
import type * as Odradek from '../../src/index.ts'
import { startKfake } from './kfake.ts'

const TOPIC = 'orders'
const RECORDS = 100
const [kfake] = process.argv.slice(2)

async function start(): Promise<{ address: string; stop(): Promise<unknown> }> {
  if (kfake !== undefined) return startKfake(kfake)
  const { startBroker }: typeof Odradek = createRequire(import.meta.url)('../../index.cjs')
  const { bootstrapServers, stop } = await startBroker()
  return { address: bootstrapServers, stop }
}

async function consume(kafka: kafkajs.Kafka): Promise<number> {
  // `maxWaitTimeInMs` is small, because a consumer disconnects only after its pending Fetch has returned. The default
  // of 5 s would dominate the result.
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 10 })
  await consumer.connect()
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
  let read = 0
  await new Promise<void>((resolve, reject) => {
    consumer.run({ eachMessage: async () => void (++read === RECORDS && resolve()) }).catch(reject)
  })
  await consumer.disconnect()
  return read
}

async function timeOfTest(): Promise<number> {
  const startMs = performance.now()
  const broker = await start()
  const kafka = new kafkajs.Kafka({ brokers: [broker.address], logLevel: kafkajs.logLevel.NOTHING })
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 3, replicationFactor: 1 }] })
  await admin.disconnect()
  const producer = kafka.producer()
  await producer.connect()
  const messages = Array.from({ length: RECORDS }, (_, id) => ({ key: `order-${id}`, value: JSON.stringify({ id }) }))
  await producer.send({ topic: TOPIC, messages })
  await producer.disconnect()
  assert.equal(await consume(kafka), RECORDS)
  await broker.stop()
  return performance.now() - startMs
}

process.stdout.write(JSON.stringify([await timeOfTest(), await timeOfTest()]))
