// The worker on kafkajs; see main.js.
import { text } from 'node:stream/consumers'
import kafkajs from 'kafkajs'

const [bootstrap, count] = process.argv.slice(2)
const kafka = new kafkajs.Kafka({ brokers: [bootstrap], logLevel: kafkajs.logLevel.NOTHING })
const consumer = kafka.consumer({ groupId: 'workers' })
let handled = 0

await consumer.subscribe({ topic: 'jobs', fromBeginning: true })
await consumer.run({
  autoCommit: false,
  async eachMessage({ topic, partition, message }) {
    if (String(message.value) !== 'poison') {
      await consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }])
      if (++handled < Number(count)) return
    }
    console.log('waits')
    await text(process.stdin)
    // It waits for this handler, so the handler cannot wait for it.
    void consumer.disconnect()
  },
})
