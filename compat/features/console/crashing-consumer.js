// A kafkajs service that dies at the record `bad`: node crashing-consumer.js BOOTSTRAP GROUP TOPIC
import kafkajs from 'kafkajs'

const [bootstrap, groupId, topic] = process.argv.slice(2)
const kafka = new kafkajs.Kafka({ brokers: bootstrap.split(','), logLevel: kafkajs.logLevel.NOTHING })
const consumer = kafka.consumer({ groupId })
await consumer.subscribe({ topic, fromBeginning: true })
await consumer.run({
  eachMessage: async ({ message }) => {
    console.log(message.offset)
    if (['bad', 'last'].includes(String(message.value))) process.exit(1)
  },
})
