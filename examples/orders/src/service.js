import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { SchemaRegistry } from '@kafkajs/confluent-schema-registry'
import { Kafka } from 'kafkajs'
import { createPublisher } from './publisher.js'
import { startRelay } from './relay.js'

const readerSchema = JSON.parse(readFileSync(new URL('../order.avsc', import.meta.url), 'utf8'))
const CHARGE_ATTEMPTS = 3
const FIRST_RETRY_MS = 100

/**
 * Charges each order of the topic `orders` once, and writes its invoice to `invoices`. A tombstone deletes the invoice. An
 * order that cannot be decoded or charged goes to `orders.dlq`. All records go through the outbox of `store`, which a
 * relay reads every `relayMs`. Resolves with a function that stops the service.
 *
 * After a crash an order may be charged again, so `charge` must use the id of the order as its idempotency key.
 * `onFatal` is called if the consumer has stopped because of an error that no retry can cure.
 */
export async function startService({ brokers, registryUrl, store, relayMs, charge, onFatal, logLevel }) {
  const kafka = new Kafka({ clientId: 'billing', brokers, logLevel })
  const registry = new SchemaRegistry({ host: registryUrl })
  const publisher = createPublisher(kafka)
  // A stop waits for the current fetch, so a fetch waits only one second for new orders.
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 1000 })

  // kafkajs commits an offset only after this function has returned. If it throws, the order is delivered again.
  async function eachMessage({ topic, partition, message }) {
    if (message.value === null) return store.enqueue('invoices', { key: message.key, value: null })
    let invoice
    try {
      const order = await registry.decode(message.value, { AVRO: { readerSchema } })
      if (store.isBilled(order.id)) return
      invoice = { orderId: order.id, cents: order.cents, paymentId: await withRetries(() => charge(order)) }
    } catch (error) {
      if (isOutage(error)) throw error
      const headers = { ...message.headers, error: error.message, source: `${topic}-${partition}@${message.offset}` }
      return store.enqueue('orders.dlq', { key: message.key, value: message.value, headers })
    }
    store.bill(invoice)
  }

  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || onFatal(payload.error))
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage })
  const stopRelay = startRelay(store, publisher, {
    everyMs: relayMs,
    onError: (error) => kafka.logger().error(error.message),
  })

  return async function stop() {
    // The consumer goes first: it finishes the current order, commits, and leaves its group.
    await consumer.disconnect()
    await stopRelay()
    await publisher.close()
  }
}

/** An outage of the database or the registry says nothing about the order. Status 404 does: the order names a schema that does not exist. */
const isOutage = (error) =>
  error.code === 'ERR_SQLITE_ERROR' || (error.name === 'ResponseError' && error.status !== 404)

async function withRetries(action) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await action()
    } catch (error) {
      if (attempt === CHARGE_ATTEMPTS) throw error
      await sleep(FIRST_RETRY_MS * 2 ** (attempt - 1))
    }
  }
}
