// The application that the `chaos` benchmark runs. This program produces the number of records given on its command
// line, consumes the records in a consumer group, and exits.
import { setTimeout as pause } from 'node:timers/promises'
import { Kafka, logLevel, Partitioners } from 'kafkajs'

const PER_SEND = 1000
const PARTITIONS = 3
const VALUE = 'x'.repeat(100)

const records = Number(process.argv[2])
const kafka = new Kafka({
  brokers: process.env.KAFKA_BOOTSTRAP_SERVERS!.split(','),
  logLevel: logLevel.NOTHING,
  retry: { retries: 100, maxRetryTime: 500 },
})
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
const consumer = kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 100 })
const readTo = Array<number>(PARTITIONS).fill(0)

await producer.connect()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run({
  eachBatch: async ({ batch }) => {
    readTo[batch.partition] = Number(batch.lastOffset()) + 1
  },
})
for (let sent = 0; sent < records; sent += PER_SEND) {
  const partition = (sent / PER_SEND) % PARTITIONS
  const messages = Array.from({ length: PER_SEND }, (_, at) => ({ partition, key: `order-${sent + at}`, value: VALUE }))
  await producer.send({ topic: 'orders', messages })
}
while (readTo.reduce((sum, offset) => sum + offset) < records) await pause(100)
await Promise.all([producer.disconnect(), consumer.disconnect()])
