// See programs.js for the lines that this program reads and prints.
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { Kafka, logLevel } from 'kafkajs'

const [library, bootstrap] = process.argv.slice(2)
const brokers = bootstrap.split(',')

/** Each resolves with a function that sends one value. */
const OPEN = {
  async kafkajs(transactionalId) {
    const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
    const producer = kafka.producer({ idempotent: true, transactionalId, retry: { retries: 5 } })
    await producer.connect()
    return async (topic, value) => {
      const transaction = transactionalId && (await producer.transaction())
      await (transaction ?? producer).send({ topic, messages: [{ partition: 0, value }] })
      await transaction?.commit()
    }
  },

  platformatic() {
    const { Producer } = createRequire(new URL('../../clients/platformatic/', import.meta.url))('@platformatic/kafka')
    const producer = new Producer({ clientId: 'producer', bootstrapBrokers: brokers, idempotent: true })
    return (topic, value) => producer.send({ messages: [{ topic, partition: 0, value }] })
  },
}

const producers = new Map()
const lines = createInterface(process.stdin)[Symbol.asyncIterator]()

async function send(name, topic, value) {
  if (!producers.has(name)) producers.set(name, OPEN[library](name.includes('transactional') ? name : undefined))
  const sendOne = await producers.get(name)
  await sendOne(topic, Buffer.from(value))
}

const report = (value, sent) =>
  sent.then(
    () => console.log(`${value} acknowledged`),
    (error) => console.log(`${value} failed: ${error}`),
  )

for await (const line of lines) {
  const [name, topic, ...values] = line.split(' ')
  // Neither library keeps the sequence numbers of concurrent sends apart, so each send is awaited.
  let previous = Promise.resolve()
  for (const value of values) {
    if (value === 'then') await lines.next()
    else previous = previous.then(() => report(value, send(name, topic, value)))
  }
  await previous
}
