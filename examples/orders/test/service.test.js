import { Kafka, logLevel } from 'kafkajs'
import { startBroker } from 'odradek'
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { createPublisher } from '../src/publisher.js'
import { startService } from '../src/service.js'

const ORDERS = [
  { id: 'order-1', customer: 'ada', cents: 1250 },
  { id: 'order-2', customer: 'franz', cents: 800 },
].map((value) => ({ value, valueSubject: 'orders-value' }))

const charge = vi.fn(async (order) => `payment-${order.id}`)
let broker
let stopService

// All tests share the broker and the running service.
beforeAll(async () => {
  broker = await startBroker({
    schemaRegistry: { schemas: { 'orders-value': 'order.avsc' } },
    topics: ['orders', 'invoices', 'orders.dlq'],
  })
  stopService = await startService({
    brokers: [broker.bootstrapServers],
    registryUrl: broker.schemaRegistryUrl,
    charge,
    onFatal: (error) => expect.unreachable(error.message),
    logLevel: logLevel.NOTHING,
  })
  await broker.waitForGroup('billing', { service: true })
})

beforeEach(async () => {
  await broker.clear()
  charge.mockReset()
})

afterAll(async () => {
  await stopService?.()
  await broker.stop()
})

/** Writes records to `orders`, and waits until the service has finished with them. */
async function handle(records) {
  await broker.produce('orders', records)
  await broker.waitForIdle()
}

const keysOf = async (topic) => (await broker.messages(topic)).map(({ key }) => key)

test('each order gets an invoice', async () => {
  await handle(ORDERS)
  expect((await broker.messages('invoices')).map(({ value }) => JSON.parse(value))).toEqual([
    { orderId: 'order-1', cents: 1250, paymentId: 'payment-order-1' },
    { orderId: 'order-2', cents: 800, paymentId: 'payment-order-2' },
  ])
})

test('a charge that fails once is retried', async () => {
  charge.mockRejectedValueOnce(new Error('timeout'))
  await handle(ORDERS)
  expect(await keysOf('invoices')).toEqual(['order-1', 'order-2'])
})

test('an order that is declined three times goes to the dead-letter topic', async () => {
  charge.mockRejectedValue(new Error('card declined'))
  await handle(ORDERS)
  expect(charge).toHaveBeenCalledTimes(6)
  expect(await broker.messages('invoices')).toEqual([])
  expect(await broker.messages('orders.dlq', { decode: true })).toMatchObject([
    { value: { customer: 'ada' }, headers: { error: 'card declined', source: expect.stringMatching(/^orders-0@/) } },
    { value: { customer: 'franz' } },
  ])
})

test('a record that is not an order goes to the dead-letter topic, and does not block the next order', async () => {
  await handle([{ key: 'garbage', value: 'not Avro' }, ...ORDERS])
  expect(await keysOf('orders.dlq')).toEqual(['garbage'])
  expect(await keysOf('invoices')).toEqual(['order-1', 'order-2'])
})

test('an invoice is stored once, although the response of the broker is lost', async () => {
  const fault = broker.faults.disconnect('Produce', { topic: 'invoices', handled: true, times: 1 })
  await handle(ORDERS)
  expect(fault.hits).toBe(1)
  expect(await keysOf('invoices')).toEqual(['order-1', 'order-2'])
})

test('no order is committed while the broker refuses its invoice', async () => {
  const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { topic: 'invoices' })
  const handled = handle(ORDERS)
  await fault.hit(3)
  expect(broker.activity.requests({ api: 'OffsetCommit' })).toEqual([])
  fault.remove()
  await handled
  expect(await keysOf('invoices')).toEqual(['order-1', 'order-2'])
})

test('the next record is stored after the publisher has given up on a record that the broker stored', async () => {
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], retry: { retries: 1 }, logLevel: logLevel.NOTHING })
  const publisher = createPublisher(kafka)
  broker.faults.error('Produce', 'REQUEST_TIMED_OUT', { handled: true, times: 2 })
  await expect(publisher.send('invoices', { key: 'first', value: '{}' })).rejects.toThrow(/timed out/)
  await publisher.send('invoices', { key: 'second', value: '{}' })
  await publisher.close()
  expect(await keysOf('invoices')).toEqual(['first', 'second'])
})
