import { strict as assert } from 'node:assert'
import kafkajs from 'kafkajs'

const TOPIC = 'orders'
const RECORDS = 100

export interface TestBroker {
  readonly address: string
  stop(): Promise<unknown>
}

/** A consumer disconnects only after its pending Fetch has returned, which other brokers delay by the default of 5 s. */
const TUNED = { maxWaitTimeInMs: 10 }

async function consume(kafka: kafkajs.Kafka, isTuned: boolean): Promise<number> {
  const consumer = kafka.consumer({ groupId: 'billing', ...(isTuned && TUNED) })
  await consumer.connect()
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
  let read = 0
  await new Promise<void>((resolve, reject) => {
    consumer.run({ eachMessage: async () => void (++read === RECORDS && resolve()) }).catch(reject)
  })
  await consumer.disconnect()
  return read
}

/** Starts a broker, creates a topic, writes records, reads them in a group, and stops. Returns the milliseconds. */
export async function timeOfTest(start: () => Promise<TestBroker>, isTuned = false): Promise<number> {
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
  assert.equal(await consume(kafka, isTuned), RECORDS)
  await broker.stop()
  return performance.now() - startMs
}
