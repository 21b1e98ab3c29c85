// A gateway and two microservices on NestJS, with request and reply. The decorators are called by hand, so that Node
// runs this file as it is. With a name as its argument, it runs that application as a process.
import 'reflect-metadata'
import { createServer } from 'node:http'
import { Controller, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { ClientKafka, MessagePattern, Transport } from '@nestjs/microservices'
import { lastValueFrom } from 'rxjs'

const brokers = process.env.KAFKA_BROKERS.split(',')
const optionsOf = (name) => ({ client: { clientId: name, brokers, logLevel: 0 }, consumer: { groupId: name } })

export async function startMicroservice(name) {
  class Handler {
    reply(item) {
      return `${name} of ${item}`
    }
  }
  class Root {}
  MessagePattern(name)(Handler.prototype, 'reply', Object.getOwnPropertyDescriptor(Handler.prototype, 'reply'))
  Controller()(Handler)
  Module({ controllers: [Handler] })(Root)
  const app = await NestFactory.createMicroservice(Root, {
    transport: Transport.KAFKA,
    options: optionsOf(name),
    logger: false,
  })
  await app.listen()
  return app
}

export async function startGateway(patterns) {
  const client = new ClientKafka(optionsOf('gateway'))
  for (const pattern of patterns) client.subscribeToResponseOf(pattern)
  await client.connect()
  return {
    ask: (item) => Promise.all(patterns.map((pattern) => lastValueFrom(client.send(pattern, item)))),
    close: () => client.close(),
  }
}

if (process.argv[2] === 'price') await startMicroservice('price')
if (process.argv[2] === 'gateway') {
  const { ask } = await startGateway(['price'])
  const serve = async ({ url }, response) => response.end(url === '/' ? '' : String(await ask(url.slice(1))))
  createServer(serve).listen(process.env.PORT, '127.0.0.1')
}
