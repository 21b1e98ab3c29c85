// A reader on a client for Node; see bench/waits/readers.ts.
import { createRequire } from 'node:module'

const [client, bootstrap, name] = process.argv.slice(2)
if (client.startsWith('kafkajs')) {
  const folder = client === 'kafkajs' ? './' : '../../lib/old-clients/'
  const { Kafka, logLevel } = createRequire(new URL(folder, import.meta.url))('kafkajs')
  const consumer = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING }).consumer({ groupId: name })
  await consumer.connect()
  await consumer.subscribe({ topic: name })
  await consumer.run({ eachMessage: async ({ message }) => console.log(String(message.value)) })
} else {
  const { Consumer } = createRequire(new URL('../../clients/platformatic/', import.meta.url))('@platformatic/kafka')
  const consumer = new Consumer({ clientId: 'reader', bootstrapBrokers: [bootstrap], groupId: name })
  for await (const { value } of await consumer.consume({ topics: [name] })) console.log(String(value))
}
