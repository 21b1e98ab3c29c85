// A service that splits each order into three lines, which all have the order's key.
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from 'kafkajs'

const LOOKUP_MS = 30
const kafka = new Kafka({
  clientId: 'splitter',
  brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(','),
  retry: { retries: 20, maxRetryTime: 1000 },
})
const producer = kafka.producer()
const consumer = kafka.consumer({ groupId: 'splitter', maxWaitTimeInMs: 500 })

async function writeLines({ key, value }, lines) {
  for (const line of lines) {
    await sleep(LOOKUP_MS)
    await producer.send({ topic: 'lines', messages: [{ key, value: JSON.stringify({ ...JSON.parse(value), line }) }] })
  }
}

await producer.connect()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run({
  async eachMessage({ message }) {
    await writeLines(message, [1])
    await writeLines(message, [2, 3])
  },
})
