// The service and the steps of ../cases.js, on kafkajs.
import assert from 'node:assert/strict'
import { after } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import kafkajs from 'kafkajs'
import { withBroker, withCluster } from 'odradek/node-test'

const { COMMITS, BROKERS, RUNS, SERVICES, BETWEEN, STRICT, SEED, TESTS } = process.env
const PATIENT = { timeoutMs: 60_000 }

const clientOf = ({ bootstrapServers }) =>
  new kafkajs.Kafka({ brokers: bootstrapServers.split(','), logLevel: kafkajs.logLevel.NOTHING })

async function billing(broker) {
  const kafka = clientOf(broker)
  const retry = { maxRetryTime: 300, retries: 30 }
  const [consumer, producer] = [kafka.consumer({ groupId: 'billing', retry }), kafka.producer()]
  const handled = []
  let flakyUntil, revive
  await Promise.all([producer.connect(), consumer.subscribe({ topic: 'orders' })])
  await consumer.run({
    autoCommit: COMMITS === 'each',
    async eachMessage({ topic, partition, message: { value, offset } }) {
      await sleep(300)
      if (String(value) === 'flaky') {
        flakyUntil ??= Date.now() + 5000
        if (Date.now() < flakyUntil) throw new Error('try again')
      }
      if (String(value) !== 'cancelled') await producer.send({ topic: 'invoices', messages: [{ value }] })
      if (String(value) === 'poison') throw new kafkajs.KafkaJSNonRetriableError('the handler has failed')
      if (String(value) === 'dies')
        await new Promise((resolve) => {
          revive = resolve
        })
      handled[partition] = { topic, partition, offset: String(Number(offset) + 1) }
    },
  })
  const commits = COMMITS === 'interval' && setInterval(() => consumer.commitOffsets(handled.splice(0)), 5000)
  return () => {
    clearInterval(commits)
    revive?.()
    return Promise.all([consumer.disconnect(), producer.disconnect()])
  }
}

async function consumeInvoices(broker, groupId, eachMessage) {
  const consumer = clientOf(broker).consumer({ groupId })
  await consumer.subscribe({ topic: 'invoices', fromBeginning: true })
  await consumer.run({ eachMessage })
  return () => consumer.disconnect()
}

const mailer = (broker) => consumeInvoices(broker, 'mailer', () => sleep(2000))
let sender

const STEPS = {
  joined: (broker, groupId) => broker.waitForGroup(groupId, PATIENT),
  async send(broker, value) {
    sender ??= clientOf(broker).producer()
    await sender.connect()
    await sender.send({ topic: 'invoices', messages: [{ value }] })
  },
  async read(broker) {
    let closing
    await new Promise((resolve, reject) => {
      closing = consumeInvoices(broker, 'reader', async () => resolve()).catch(reject)
    })
    await (await closing)()
  },
  write: (broker, order) => broker.produce('orders', [order]),
  async await(broker, order) {
    let invoices = []
    while (!invoices.some(({ value }) => String(value) === order))
      invoices = await broker.waitForMessages('invoices', invoices.length + 1, PATIENT)
  },
  seeded: async (broker) => assert.equal((await broker.messages('prices')).length, 1),
  idle: (broker) => broker.waitForIdle(PATIENT),
  kill: (cluster, id) => cluster.node(Number(id)).kill(),
  async count(broker, wanted) {
    const { length } = await broker.messages('invoices')
    assert.equal(length, Number(wanted), `found ${length} invoices`)
  },
}

const service = (start, name) => (SERVICES.includes(name) ? start : { start, stop: (stop) => stop() })
const running = Object.entries({ billing, mailer }).filter(([name]) => RUNS.includes(name))
const test = (BROKERS === '1' ? withBroker : withCluster)({
  topics: { orders: 1, invoices: 1, ...(SEED && { prices: { seed: SEED } }) },
  services: Object.fromEntries(running.map(([name, start]) => [name, service(start, name)])),
  between: BETWEEN || undefined,
  strict: STRICT ? STRICT === 'true' : undefined,
})
after(() => sender?.disconnect())

for (const [name, ...steps] of TESTS.split('\n').map((line) => line.split(' ')))
  test(name, async (context) => {
    const broker = BROKERS === '1' ? context.broker : context.cluster
    for (const [verb, argument] of steps.map((step) => step.split(':'))) await STEPS[verb](broker, argument)
  })
