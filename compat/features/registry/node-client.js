// Writes or reads records with a schema registry client for Node. The first argument chooses the registry client:
// `kafkajs` or `confluent`. The other arguments are a `write` or `read` command, as described in scenarios.js. With
// either registry client, kafkajs makes the connection to the broker.
import { readFileSync } from 'node:fs'
import { Kafka, logLevel, Partitioners } from 'kafkajs'

const { formats, orders } = JSON.parse(readFileSync('plan.json', 'utf8'))
const [name, verb, ...words] = process.argv.slice(2)
const client = await import(`./${name}-client.js`)
const kafka = new Kafka({ brokers: [process.env.BOOTSTRAP_SERVERS], logLevel: logLevel.NOTHING })

async function write(prefix) {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  const refusals = {}
  for (const format of formats) {
    const topic = `${prefix}-${format.type}`
    const encode = (version, order) => client.encode({ ...format, topic, version }, order)
    for (const [at, order] of orders.entries())
      await producer.send({ topic, messages: [{ value: await encode(at + 1, order) }] })
    refusals[topic] = await encode(3, { id: 3, customer: { name: 'Cem' } }).then(() => 'accepted', client.statusOf)
  }
  await producer.disconnect()
  return refusals
}

async function read(topics) {
  const consumer = kafka.consumer({ groupId: `${name}-reader`, maxWaitTimeInMs: 100 })
  await consumer.subscribe({ topics, fromBeginning: true })
  const records = []
  await new Promise((resolve) => {
    const eachMessage = async ({ topic, message }) => {
      if (records.push({ topic, value: message.value }) === topics.length * orders.length) resolve()
    }
    consumer.run({ eachMessage })
  })
  await consumer.disconnect()
  const values = Object.fromEntries(topics.map((topic) => [topic, []]))
  for (const { topic, value } of records) values[topic].push(await client.decode(topic.split('-').at(-1), topic, value))
  return values
}

console.log(JSON.stringify(await (verb === 'write' ? write(words[0]) : read(words))))
