import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'

const { resolve } = createRequire(new URL('../../chaos/services/nestjs/', import.meta.url))
const load = (name) => import(pathToFileURL(resolve(name)))
await load('reflect-metadata')
const { Controller, Module } = await load('@nestjs/common')
const { NestFactory } = await load('@nestjs/core')
const { ClientKafka, EventPattern, Transport } = await load('@nestjs/microservices')

export async function startStage({ name, source, target, client, passes }) {
  const output = new ClientKafka({ client, producerOnlyMode: true })
  class Orders {
    // As is usual with Nest, the handler does not await its write, so the commit may come first.
    async handle(order) {
      if (await passes(order)) output.emit(target, order)
    }
  }
  class Stage {}
  EventPattern(source)(Orders.prototype, 'handle', Object.getOwnPropertyDescriptor(Orders.prototype, 'handle'))
  Controller()(Orders)
  Module({ controllers: [Orders] })(Stage)
  const options = { client, consumer: { groupId: name } }
  const service = await NestFactory.createMicroservice(Stage, { transport: Transport.KAFKA, options })
  await Promise.all([output.connect(), service.listen()])
  return { groupId: `${name}-server`, stop: () => Promise.all([service.close(), output.close()]) }
}
