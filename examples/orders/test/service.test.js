import { logLevel } from 'kafkajs'
import { withBroker } from 'odradek/vitest'
import { beforeEach, expect, vi } from 'vitest'
import { startService } from '../src/service.js'
import { openStore } from '../src/store.js'
import { invoices, orders } from './topics.js'

const ORDERS = [
  { id: 'order-1', customer: 'ada', cents: 1250 },
  { id: 'order-2', customer: 'franz', cents: 800 },
].map((value) => ({ value }))

const charge = vi.fn(async (order) => `payment-${order.id}`)
const store = openStore(':memory:')

// All tests share the broker and the running service. A crash of the service fails its test.
const test = withBroker({
  schemaRegistry: { schemas: { 'orders-value': 'order.avsc' } },
  topics: [orders, invoices, 'orders.dlq'],
  services: {
    billing: {
      start: ({ bootstrapServers, schemaRegistryUrl: registryUrl }) =>
        startService({
          brokers: [bootstrapServers],
          registryUrl,
          store,
          relayMs: Number(process.env.RELAY_MS ?? 50),
          charge,
          onFatal: console.error,
          logLevel: logLevel.NOTHING,
        }),
      // The service commits an order before its invoice is sent, so only the outbox shows when it has finished.
      idle: () => store.unsent().length === 0,
    },
  },
})

beforeEach(() => {
  charge.mockReset()
  store.db.exec('DELETE FROM billed')
})

/** Writes the orders in Avro, and waits until the service has finished with them. */
async function placeOrders(broker) {
  await broker.topic(orders).produce(ORDERS)
  await broker.waitForIdle()
}

const keysOf = async (broker, topic) => (await broker.messages(topic)).map(({ key }) => key)

test('each order gets an invoice', async ({ broker }) => {
  await placeOrders(broker)
  expect(await broker.topic(invoices).messages()).toMatchObject([
    { key: 'order-1', value: { orderId: 'order-1', cents: 1250, paymentId: 'payment-order-1' } },
    { key: 'order-2', value: { orderId: 'order-2', cents: 800, paymentId: 'payment-order-2' } },
  ])
})

test('an order that comes twice is billed once', async ({ broker }) => {
  await broker.topic(orders).produce(ORDERS)
  await placeOrders(broker)
  expect(charge).toHaveBeenCalledTimes(2)
  expect(await keysOf(broker, 'invoices')).toEqual(['order-1', 'order-2'])
})

test('a tombstone of an order deletes its invoice', async ({ broker }) => {
  await broker.topic(orders).produce(ORDERS)
  await broker.produce('orders', [{ key: 'order-1', value: null }])
  await broker.waitForIdle()
  expect(await broker.topic(invoices).messages({ latest: true })).toMatchObject([{ key: 'order-2' }])
})

test('an order is billed although the database fails once', async ({ broker }) => {
  vi.spyOn(store, 'bill').mockImplementationOnce(() => {
    throw new Error('database is locked')
  })
  await placeOrders(broker)
  expect(await keysOf(broker, 'invoices')).toEqual(['order-1', 'order-2'])
})

test('a charge that fails once is retried', async ({ broker }) => {
  charge.mockRejectedValueOnce(new Error('timeout'))
  await placeOrders(broker)
  expect(await keysOf(broker, 'invoices')).toEqual(['order-1', 'order-2'])
})

test('an order that is declined three times goes to the dead-letter topic', async ({ broker }) => {
  charge.mockRejectedValue(new Error('card declined'))
  await placeOrders(broker)
  expect(charge).toHaveBeenCalledTimes(6)
  expect(await broker.messages('invoices')).toEqual([])
  expect(await broker.messages('orders.dlq', { decode: true })).toMatchObject([
    { value: { customer: 'ada' }, headers: { error: 'card declined', source: expect.stringMatching(/^orders-0@/) } },
    { value: { customer: 'franz' } },
  ])
})

test('a record that is not an order goes to the dead-letter topic, and does not block the next order', async ({
  broker,
}) => {
  await broker.produce('orders', [{ key: 'garbage', value: Buffer.from('not Avro') }])
  await placeOrders(broker)
  expect(await keysOf(broker, 'orders.dlq')).toEqual(['garbage'])
  expect(await keysOf(broker, 'invoices')).toEqual(['order-1', 'order-2'])
})

test('an invoice is stored once, although the response of the broker is lost', async ({ broker }) => {
  const fault = broker.faults.disconnect('Produce', { topic: 'invoices', handled: true, times: 1 })
  await placeOrders(broker)
  expect(fault.hits).toBe(1)
  expect(await keysOf(broker, 'invoices')).toEqual(['order-1', 'order-2'])
})

test('an invoice stays in the outbox while the broker refuses it', async ({ broker }) => {
  const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { topic: 'invoices' })
  const handled = placeOrders(broker)
  await fault.hit(3)
  expect(String(store.unsent()[0]?.message.key)).toBe('order-1')
  fault.remove()
  await handled
  expect(await keysOf(broker, 'invoices')).toEqual(['order-1', 'order-2'])
})
