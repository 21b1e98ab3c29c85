// A billing service on NestJS. It writes an invoice or a dead letter for each order.
import 'reflect-metadata'
import { setTimeout as sleep } from 'node:timers/promises'
import { Controller, Logger, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { ClientKafka, EventPattern, Transport } from '@nestjs/microservices'
import kafkajs from 'kafkajs'
import snappy from 'kafkajs-snappy'
import { lastValueFrom } from 'rxjs'

const PAYMENT_MS = 50
const client = {
  connectionTimeout: 10_000,
  brokers: process.env.KAFKA_BOOTSTRAP_SERVERS.split(','),
  retry: { retries: 20, maxRetryTime: 1000 },
}
const log = new Logger('billing')
const output = new ClientKafka({ client, producerOnlyMode: true })
kafkajs.CompressionCodecs[kafkajs.CompressionTypes.Snappy] = snappy

async function bill(order) {
  log.log(`received order ${order.id}`)
  await sleep(PAYMENT_MS)
  await lastValueFrom(
    output.emit(order.cents > 0 ? 'invoices' : 'orders.DLT', { key: `order-${order.id}`, value: order }),
  )
  log.log(`settled order ${order.id}`)
}

class Orders {
  async placed(order) {
    await bill(order)
  }
}
class Billing {}

// The decorators are called as functions, so that the service needs no compiler.
EventPattern('orders')(Orders.prototype, 'placed', Object.getOwnPropertyDescriptor(Orders.prototype, 'placed'))
Controller()(Orders)
Module({ controllers: [Orders] })(Billing)

const options = { client, consumer: { groupId: 'billing', maxWaitTimeInMs: 500 }, subscribe: { fromBeginning: true } }
const service = await NestFactory.createMicroservice(Billing, { transport: Transport.KAFKA, options })
await service.listen()
