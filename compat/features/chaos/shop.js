// A sample order-processing application for `odradek chaos`, written with kafkajs. The command-line argument selects a
// deliberate bug to turn on; see applications.js.
import { appendFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'

const { Kafka, logLevel, Partitioners } = createRequire(new URL('../../clients/kafkajs/', import.meta.url))('kafkajs')

const ORDER_INTERVAL_MS = 80
const BATCH_INTERVAL_MS = 400
const bug = process.argv[2]
const brokers = process.env.KAFKA_BOOTSTRAP_SERVERS.split(',')
const PATIENT = { retries: 1000, initialRetryTime: 100, maxRetryTime: 500 }
let running = true

/** Appends an event to the application's log file, against which the test later checks the chaos report. */
const note = (event, key = '-') => appendFileSync(process.env.ACCOUNT, `${event} ${key}\n`)
const kafkaOf = (clientId) => new Kafka({ clientId, brokers, logLevel: logLevel.NOTHING, retry: PATIENT })

async function connectedProducer(clientId, options) {
  const producer = kafkaOf(clientId).producer({ createPartitioner: Partitioners.DefaultPartitioner, ...options })
  await producer.connect()
  return producer
}

async function placeOrders() {
  const producer = await connectedProducer('shop', { idempotent: bug === 'early-commit' })
  for (let number = 0; running; number++) {
    const key = `${process.pid}-${number}`
    note('sent', key)
    await producer.send({ topic: 'orders', acks: bug === 'acks-1' ? 1 : -1, messages: [{ key, value: 'a book' }] })
    note('acknowledged', key)
    await sleep(ORDER_INTERVAL_MS)
  }
}

/**
 * Starts a consumer with the deliberate bug `early-commit`: the consumer commits the offsets of each batch of orders
 * before writing the invoices for those orders. Resolves with the consumer once it is running.
 */
async function billAfterCommit() {
  const producer = await connectedProducer('billing', { idempotent: true })
  const group = { groupId: 'billing', sessionTimeout: 6000, heartbeatInterval: 500, maxWaitTimeInMs: 200 }
  const consumer = kafkaOf('billing').consumer(group)
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    autoCommit: false,
    async eachBatch({ batch }) {
      const keys = batch.messages.map(({ key }) => String(key))
      for (const key of keys) note('received', key)
      const { topic, partition } = batch
      await consumer.commitOffsets([{ topic, partition, offset: String(Number(batch.lastOffset()) + 1) }])
      await sleep(BATCH_INTERVAL_MS)
      for (const key of keys) note('invoiced', key)
      await producer.send({ topic: 'invoices', messages: keys.map((key) => ({ key, value: 'invoice' })) })
    },
  })
  return consumer
}

note('started')
process.on('SIGTERM', () => {
  running = false
})
const consumer = bug === 'early-commit' ? await billAfterCommit() : undefined
await placeOrders()
await consumer?.disconnect()
process.exit(0)
