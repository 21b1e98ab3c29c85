// A service that cannot charge every third order at once, and tries those again from the topic orders.retry.
// Its two groups share a client id, as the consumers of one `Kafka` object do.
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from 'kafkajs'

const BACKOFF_MS = 200
const kafka = new Kafka({
  clientId: 'payments',
  brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(','),
  retry: { retries: 20, maxRetryTime: 1000 },
})
const producer = kafka.producer()
const send = (topic, { key, value }) => producer.send({ topic, messages: [{ key, value }] })

async function consume(groupId, topic, eachMessage) {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 500 })
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage })
}

await producer.connect()
await Promise.all([
  consume('payments', 'orders', ({ message }) =>
    send(JSON.parse(message.value).id % 3 === 0 ? 'orders.retry' : 'paid', message),
  ),
  consume('payments-retry', 'orders.retry', async ({ message }) => {
    await sleep(BACKOFF_MS).then(() => send('paid', message))
  }),
])
