// See scenarios.js for the lines that this program reads and prints.
import { createInterface } from 'node:readline'
import { Kafka, logLevel } from 'kafkajs'

const producers = new Map()

async function send(name, topic, value) {
  const transactionalId = name.includes('transactional') ? name : undefined
  if (!producers.has(name)) {
    const kafka = new Kafka({ brokers: [process.argv[2]], logLevel: logLevel.NOTHING })
    producers.set(name, kafka.producer({ idempotent: true, transactionalId, retry: { retries: 5 } }))
    await producers.get(name).connect()
  }
  const transaction = transactionalId && (await producers.get(name).transaction())
  await (transaction ?? producers.get(name)).send({ topic, messages: [{ value }] })
  await transaction?.commit()
}

for await (const line of createInterface(process.stdin)) {
  const [name, topic, value] = line.split(' ')
  await send(name, topic, value).then(
    () => console.log(`${value} acknowledged`),
    (error) => console.log(`${value} failed: ${error}`),
  )
}
