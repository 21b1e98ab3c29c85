// An application of the usual size: six services in a chain, and 46 topics. Billing is a NestJS service with 20 message
// patterns, of which checkout calls one. Records have no keys.
import 'reflect-metadata'
import { Controller, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { ClientKafka, MessagePattern, Transport } from '@nestjs/microservices'
import kafkajs from 'kafkajs'
import { lastValueFrom } from 'rxjs'

export const SERVICES = ['checkout', 'billing', 'inventory', 'packing', 'shipping', 'mailer']
export const BUSY_TOPICS = [
  'order.create',
  'order.create.reply',
  'payments',
  'reservations',
  'backorders',
  'parcels',
  'shipments',
  'emails',
]
const PATTERNS = ['account', 'coupon', 'invoice', 'order', 'refund'].flatMap((noun) =>
  ['create', 'get', 'update', 'cancel'].map((verb) => `${noun}.${verb}`),
)

/** The kafkajs services: what each reads, and where it sends an order. */
const STAGES = {
  inventory: [['payments'], (id) => (id % 4 === 3 ? 'backorders' : 'reservations')],
  packing: [['reservations'], () => 'parcels'],
  shipping: [['parcels'], () => 'shipments'],
  mailer: [['shipments', 'backorders'], () => 'emails'],
}
const TICK_MS = 250

async function startBilling(client) {
  const events = new ClientKafka({ client, producerOnlyMode: true })
  class Handlers {}
  class Billing {}
  // The decorators are called as functions, so that the service needs no compiler.
  for (const pattern of PATTERNS) {
    Handlers.prototype[pattern] = async ({ ids }) => {
      await lastValueFrom(events.emitBatch('payments', { messages: ids.map((id) => ({ value: { id } })) }))
      return 'paid'
    }
    MessagePattern(pattern)(Handlers.prototype, pattern, Object.getOwnPropertyDescriptor(Handlers.prototype, pattern))
  }
  Controller()(Handlers)
  Module({ controllers: [Handlers] })(Billing)
  const options = { client, consumer: { groupId: 'billing' } }
  const service = await NestFactory.createMicroservice(Billing, { transport: Transport.KAFKA, options, logger: false })
  await Promise.all([events.connect(), service.listen()])
  return () => service.close().then(() => events.close())
}

async function startStage(client, groupId, [topics, topicOf]) {
  const kafka = new kafkajs.Kafka(client)
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId })]
  await Promise.all([producer.connect(), consumer.connect()])
  await consumer.subscribe({ topics })
  const eachBatch = async ({ batch: { messages } }) => {
    const topicMessages = messages.map(({ value }) => ({ topic: topicOf(JSON.parse(value).id), messages: [{ value }] }))
    await producer.sendBatch({ topicMessages })
  }
  await consumer.run({ eachBatch })
  return () => consumer.disconnect().then(() => producer.disconnect())
}

/** Resolves when all services have joined their groups. */
export async function startApplication(bootstrap) {
  const clientOf = (clientId) => ({
    clientId,
    brokers: bootstrap.split(','),
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
  const checkout = new ClientKafka({ client: clientOf('checkout'), consumer: { groupId: 'checkout' } })
  for (const pattern of PATTERNS) checkout.subscribeToResponseOf(pattern)
  let orders = 0
  const stops = await Promise.all([
    checkout.connect().then(() => () => checkout.close()),
    startBilling(clientOf('billing')),
    ...Object.entries(STAGES).map(([name, stage]) => startStage(clientOf(`${name}-app`), name, stage)),
  ])
  /** Places orders with one request. Each becomes a record of its own from billing on. */
  const order = (length) =>
    lastValueFrom(checkout.send('order.create', { ids: Array.from({ length }, () => orders++) }))
  return {
    orders: () => orders,
    order,
    /** Places orders at a steady rate while `task` runs. */
    async withTraffic(perSecond, task) {
      const [startMs, before] = [performance.now(), orders]
      const requests = []
      const timer = setInterval(() => {
        const due = before + Math.floor((perSecond * (performance.now() - startMs)) / 1000) - orders
        if (due > 0) requests.push(order(due))
      }, TICK_MS)
      try {
        return await task()
      } finally {
        clearInterval(timer)
        await Promise.all(requests)
      }
    },
    stop: () => Promise.all(stops.map((stop) => stop())),
  }
}
