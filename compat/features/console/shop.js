// A small sample shop, written with kafkajs, that creates the data which the console's tests look at.
import assert from 'node:assert/strict'
import kafkajs from 'kafkajs'
import { eventually } from '../../lib/runner.js'

const { Kafka, logLevel, CompressionTypes } = kafkajs
const CITIES = ['Praha', 'Wien', 'Berlin', 'Zürich', 'Triest']
const STATES = ['placed', 'paid', 'shipped']
export const ORDERS = 600
export const MARKUP = `<img src=x onerror="throw 1"><marquee>&amp;/../?#%</marquee>`

const FIELDS = [
  { name: 'id', type: 'long' },
  { name: 'email', type: 'string' },
]
const CUSTOMER = [FIELDS, [...FIELDS, { name: 'tier', type: 'string', default: 'standard' }]].map((fields) =>
  JSON.stringify({ type: 'record', name: 'Customer', namespace: 'shop', fields }),
)

export const order = (id) => ({
  key: `order-${id}`,
  value: JSON.stringify({
    id,
    state: STATES[id % 3],
    total: ((id * 7919) % 20_000) / 100,
    city: CITIES[id % 5],
    items: [{ sku: `spool-${id % 17}`, count: 1 + (id % 4) }],
  }),
  headers: { source: 'checkout', 'trace-id': ((id * 2_654_435_761) % 2 ** 32).toString(16) },
})

export async function register(registryUrl, subject, schema, schemaType) {
  const response = await fetch(`${registryUrl}/subjects/${encodeURIComponent(subject)}/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema, schemaType }),
  })
  assert.equal(response.status, 200)
  return (await response.json()).id
}

export class Shop {
  #brokers
  #clients = []

  static async open({ bootstrap, registryUrl }) {
    const shop = new Shop()
    shop.#brokers = bootstrap.split(',')
    shop.admin = await shop.#connected(shop.#kafka('shop-admin').admin())
    shop.producer = await shop.producerOf('checkout')
    const replicationFactor = shop.#brokers.length
    const topic = (name, numPartitions, configs = {}) => ({
      topic: name,
      numPartitions,
      replicationFactor,
      configEntries: Object.entries(configs).map(([name, value]) => ({ name, value })),
    })
    const customers = topic('customers', 1, { 'cleanup.policy': 'compact' })
    const oddities = topic('oddities', 1, { 'max.message.bytes': '20000000' })
    await shop.admin.createTopics({ topics: [topic('orders', 3), topic('payments', 2), customers, oddities] })
    const startMs = Date.now() - ORDERS * 1000
    const messages = Array.from({ length: ORDERS }, (_, id) => ({ ...order(id), timestamp: startMs + id * 997 }))
    await shop.producer.send({ topic: 'orders', messages, compression: CompressionTypes.GZIP })
    if (registryUrl) await shop.#addCustomer(registryUrl)
    return shop
  }

  /**
   * Produces a customer record whose Avro bytes are assembled here, so that the test does not depend on the console's
   * Avro encoder.
   */
  async #addCustomer(registryUrl) {
    await register(registryUrl, 'customers-value', CUSTOMER[0])
    const id = await register(registryUrl, 'customers-value', CUSTOMER[1])
    const text = (value) => [2 * value.length, ...Buffer.from(value)]
    const value = Buffer.from([0, 0, 0, 0, id, 2 * 42, ...text('ada@example.com'), ...text('gold')])
    await this.producer.send({ topic: 'customers', messages: [{ key: 'customer-42', value }] })
  }

  #kafka(clientId) {
    return new Kafka({ clientId, brokers: this.#brokers, logLevel: logLevel.NOTHING, retry: { retries: 10 } })
  }

  async #connected(client) {
    this.#clients.push(client)
    await client.connect()
    return client
  }

  async createTopic(topic, numPartitions, configs = {}) {
    const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }))
    assert(
      await this.admin.createTopics({ topics: [{ topic, numPartitions, configEntries }], waitForLeaders: false }),
      `${topic} exists`,
    )
    // The own wait of kafkajs fails if a broker has not heard of the topic yet.
    await eventually(`${topic} has leaders`, () => this.admin.fetchTopicOffsets(topic))
  }

  producerOf(clientId, options) {
    return this.#connected(this.#kafka(clientId).producer(options))
  }

  /** Resolves when the consumer has joined its group. The other options are passed to the consumer's `run`. */
  async consume(groupId, clientId, topic = 'orders', { fromBeginning = true, ...options } = {}) {
    const consumer = this.#kafka(clientId).consumer({ groupId, heartbeatInterval: 300, maxWaitTimeInMs: 300 })
    await this.#connected(consumer)
    await consumer.subscribe({ topic, fromBeginning })
    await consumer.run({ eachBatch: async () => {}, ...options })
    return consumer
  }

  /** Commits `offset` for each partition of the topic `orders`. The commit creates a group without members. */
  commit(groupId, offset) {
    const partitions = [0, 1, 2].map((partition) => ({ partition, offset: String(offset) }))
    return this.admin.setOffsets({ groupId, topic: 'orders', partitions })
  }

  /** Begins a transaction, writes one payment in it, and returns the open transaction. */
  async pay(transactionalId, value) {
    const producer = await this.producerOf('payments', { transactionalId, transactionTimeout: 600_000 })
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'payments', messages: [{ key: 'payment', value, partition: 0 }] })
    return transaction
  }

  close() {
    return Promise.allSettled(this.#clients.map((client) => client.disconnect()))
  }
}
