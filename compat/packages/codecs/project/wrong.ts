// Exactly the lines that end with "wrong" or "typo" must fail. A typo must get a short error.
import { create } from '@bufbuild/protobuf'
import { connect, defineTopic, type RunningBroker, startBroker, startCluster, type TopicOf } from 'odradek'
import { withBroker } from 'odradek/vitest'
import { z } from 'zod'
import { orders as byAvsc } from './avsc.js'
import { Order } from './gen/order.js'
import { OrderSchema } from './gen/order_pb.js'
import { invoices, orders } from './topics.js'

declare const broker: RunningBroker
function takes<Type>(_: Type): void {}
const order = create(OrderSchema)

await broker.topic(orders).produce([{ key: '17', value: order }]) // wrong
await broker.topic(orders).produce([{ value: { cents: 5 } }]) // wrong
await broker.topic(orders).produce([{ value: null }]) // wrong
await broker.topic(invoices).produce([{ value: { cent: 5 } }]) // wrong
await connect().topic(orders).produce([{ key: 'a', value: order }]) // wrong
await broker.topic(invoices).waitForMessages(({ value }) => value.cents > 0)
await broker.topic(invoices).waitForMessages(({ value }) => value.euros) // wrong

// Each wrong line here would compile if a type were `any`.
const [read] = await broker.topic(orders).waitForMessages(1)
takes<number | bigint | null>(read.key)
takes<string | null>(read.key) // wrong
takes<string>(read.value.orderId)
takes<string>(read.value.order_id) // wrong
const [invoice] = await broker.topic(invoices).waitForMessages(1)
takes<string | null>(invoice.key)
takes<number | null>(invoice.key) // wrong
takes<string>((await broker.topic(byAvsc).waitForMessages(1))[0].value.cents) // wrong
const untyped = defineTopic('a', { value: { encode: (data) => Buffer.from(data), decode: (bytes) => JSON.parse(`${bytes}`) } })
takes<string>((await broker.topic(untyped).waitForMessages(1))[0].value) // wrong
takes<string>((await broker.topic(defineTopic('a')).waitForMessages(1))[0].value) // wrong
await broker.topic(defineTopic('a')).produce([{ value: { any: 'thing' } }])

takes<TopicOf<typeof invoices>>(broker.topic(invoices))
takes<TopicOf<typeof invoices>>(broker.topic(orders)) // wrong
takes<number[]>((await broker.messages(invoices)).map(({ value }) => value.cents))
await broker.waitForMessages(invoices, ({ value }) => value.cents > 0)
await broker.produce(invoices, [{ value: { cents: '5' } }]) // wrong
await broker.activity.events({ topic: invoices })

const anyName = JSON.parse('"orders"')
await broker.topic(anyName).produce([{ value: {}, valueSubject: 'orders-value' }])
takes<typeof withBroker>(() => anyName)

const users = defineTopic('users', {
  key: z.object({ id: z.number() }),
  value: { encode: async (at: Date) => Buffer.from(at.toJSON()), decode: async (bytes) => new Date(bytes.toString()) },
  tombstones: true,
  seed: [{ key: { id: 1 }, value: null }],
})
const [user] = await broker.topic(users).waitForMessages(1)
takes<Date | null>(user.value)
takes<Date>(user.value) // wrong
takes<Date[]>((await broker.topic(users).messages({ latest: true })).map(({ value }) => value))
await broker.topic(users).produce([user, { ...user, value: null }])
await broker.topic(users).produce([{ key: { id: '1' }, value: null }]) // wrong

defineTopic('a', { partitons: 3 }) // typo
defineTopic('a', { key: 'lnog' }) // wrong
defineTopic('a', { value: Order }) // wrong
defineTopic('a', { key: 'int', seed: [{ key: 'a', value: 1 }] }) // wrong

withBroker({ topics: [orders, users, 'payments:3'] })
withBroker({ topic: [orders] }) // typo
await startBroker({ topics: [orders], consol: true }) // typo
await startCluster({ broker: 3 }) // typo

const listen = async (_servers?: string) => ({ port: 1, close() {} })
const startShop = (_: RunningBroker) => listen()
class Shop {
  start = startShop
  restart() {}
}
withBroker({
  services: {
    shop: new Shop(),
    billing: {
      start: () => listen(),
      group: ['billing'], // typo
    },
  },
})
withBroker({
  services: {
    billing: {
      start: ({ bootstrapServers }) => listen(bootstrapServers),
      stpo: () => {}, // typo
    },
  },
})
withBroker({
  services: {
    mailer: {
      command: 'python mailer.py',
      raedy: 'http://localhost:3000', // typo
    },
  },
})
withBroker({ services: { a: { start: startShop, stop: (server) => server.clos() } } }) // wrong
withBroker({ services: { a: { start: () => listen(), stop: (server) => server.clos() } } }) // wrong
withBroker({ services: { a: { start: (_: RunningBroker) => listen(), stop: (server) => server.clos() } } }) // wrong
