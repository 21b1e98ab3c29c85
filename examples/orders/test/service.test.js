import { Kafka, logLevel } from 'kafkajs'
import { withBroker } from 'odradek/vitest'
import { beforeEach, expect, vi } from 'vitest'
import { createPublisher } from '../src/publisher.js'
import { startService } from '../src/service.js'
import { invoices, orders } from './topics.js'

const ORDERS = [
  { id: 'order-1', customer: 'ada', cents: 1250 },
  { id: 'order-2', customer: 'franz', cents: 800 },
].map((value) => ({ value }))

const charge = vi.fn(async (order) => `payment-${order.id}`)
beforeEach(() => void charge.mockReset())

// All tests share the broker and the running service. A crash of the service fails its test.
const test = withBroker({
  schemaRegistry: { schemas: { 'orders-value': 'order.avsc' } },
  topics: [orders, invoices, 'orders.dlq'],
  services: {
    billing: ({ bootstrapServers, schemaRegistryUrl: registryUrl }) =>
      startService({
        brokers: [bootstrapServers],
        registryUrl,
        charge,
        onFatal: console.error,
        logLevel: logLevel.NOTHING,
      }),
  },
})

/** Writes the orders in Avro, and waits until the service has finished with them. */
async function placeOrders(broker) {
  await broker.topic(orders).produce(ORDERS)
  await broker.waitForIdle()
}

const keysOf = async (broker, topic) => (await broker.messages(topic)).map(({ key }) => key)

test('each order gets an invoice', async ({ broker }) => {
  await placeOrders(broker)
  expect((await broker.topic(invoices).messages()).map(({ value }) => value)).toEqual([
    { orderId: 'order-1', cents: 1250, paymentId: 'payment-order-1' },
    { orderId: 'order-2', cents: 800, paymentId: 'payment-order-2' },
  ])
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

test('no order is committed while the broker refuses its invoice', async ({ broker }) => {
  const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { topic: 'invoices' })
  const handled = placeOrders(broker)
  await fault.hit(3)
  expect(broker.activity.requests({ api: 'OffsetCommit' })).toEqual([])
  fault.remove()
  await handled
  expect(await keysOf(broker, 'invoices')).toEqual(['order-1', 'order-2'])
})

test('the next record is stored after the publisher has given up on a record that the broker stored', async ({
  broker,
}) => {
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], retry: { retries: 1 }, logLevel: logLevel.NOTHING })
  const publisher = createPublisher(kafka)
  broker.faults.error('Produce', 'REQUEST_TIMED_OUT', { handled: true, times: 2 })
  await expect(publisher.send('invoices', { key: 'first', value: '{}' })).rejects.toThrow(/timed out/)
  await publisher.send('invoices', { key: 'second', value: '{}' })
  await publisher.close()
  expect(await keysOf(broker, 'invoices')).toEqual(['first', 'second'])
})
