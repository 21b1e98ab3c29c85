// Each application calls its library directly. It answers an order with one that has twice the cents.
import { readFileSync } from 'node:fs'
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import { AvroDeserializer, AvroSerializer, SchemaRegistryClient, SerdeType } from '@confluentinc/schemaregistry'
import { type as ark } from 'arktype'
import avro from 'avsc'
import { connect, defineTopic } from 'odradek'
import { withBroker } from 'odradek/vitest'
import * as v from 'valibot'
import { expect, onTestFinished } from 'vitest'
import { z } from 'zod'
import { orders as byAvsc } from './avsc.js'
import { serve } from './billing.js'
import { ordersAt } from './confluent.js'
import { Order } from './gen/order.js'
import { OrderSchema } from './gen/order_pb.js'
import { orders as byProtobufEs } from './topics.js'
import { orders as byTsProto } from './ts-proto.js'

const schemaRegistry = { schemas: { 'orders-value': 'order.avsc' } }
const test = withBroker({ topics: ['orders', 'answers'], schemaRegistry, controls: 0, between: 'reset' })
const ORDER = { orderId: 'Müller-17', cents: 500 }
const doubled = <One extends { cents: number }>(order: One): One => ({ ...order, cents: 2 * order.cents })

async function startApplication(answer: (value: Buffer) => Uint8Array | Promise<Uint8Array>) {
  const stop = await serve(test.broker.bootstrapServers, 'answers', async (key, value) => ({
    key,
    value: Buffer.from(await answer(value)),
  }))
  onTestFinished(async () => void (await stop()))
}

test('protobuf-es, through connect()', async ({ broker }) => {
  await startApplication((bytes) => toBinary(OrderSchema, doubled(fromBinary(OrderSchema, bytes))))
  const remote = connect(broker.controlsUrl)
  await remote.topic(byProtobufEs).produce([{ key: 2n ** 60n, value: create(OrderSchema, ORDER) }])
  const [{ key, value }] = await remote.topic({ ...byProtobufEs, name: 'answers' }).waitForMessages(1)
  expect([key, value.orderId, value.cents]).toEqual([2n ** 60n, ORDER.orderId, 1000])
})

test('ts-proto', async ({ broker }) => {
  await startApplication((bytes) => Order.encode(doubled(Order.decode(bytes))).finish())
  await broker.topic(byTsProto).produce([{ key: 'a', value: ORDER }])
  const [{ key, value }] = await broker.topic({ ...byTsProto, name: 'answers' }).waitForMessages(1)
  expect([key, value.orderId, value.cents]).toEqual(['a', ORDER.orderId, 1000])
})

test('avsc', async ({ broker }) => {
  const type = avro.Type.forSchema(JSON.parse(readFileSync('order.avsc', 'utf8')))
  await startApplication((bytes) => type.toBuffer(doubled(type.fromBuffer(bytes))))
  await broker.topic(byAvsc).produce([{ value: ORDER }])
  const [{ value }] = await broker.topic({ ...byAvsc, name: 'answers' }).waitForMessages(1)
  expect([value.orderId, value.cents]).toEqual([ORDER.orderId, 1000])
})

test("Confluent's serializers", async ({ broker }) => {
  const registry = new SchemaRegistryClient({ baseURLs: [broker.schemaRegistryUrl] })
  const serializer = new AvroSerializer(registry, SerdeType.VALUE, { useLatestVersion: true })
  const deserializer = new AvroDeserializer(registry, SerdeType.VALUE, {})
  await startApplication(async (bytes) =>
    serializer.serialize('orders', doubled(await deserializer.deserialize('orders', bytes))),
  )
  const orders = ordersAt(broker.schemaRegistryUrl)
  await broker.topic(orders).produce([{ value: ORDER }])
  const [{ value }] = await broker.topic({ ...orders, name: 'answers' }).waitForMessages(1)
  expect([value.orderId, value.cents]).toEqual([ORDER.orderId, 1000])
})

test('Zod, Valibot and ArkType each define a topic', async ({ broker }) => {
  for (const topic of [
    broker.topic(defineTopic('zod', { value: z.strictObject({ cents: z.number() }) })),
    broker.topic(defineTopic('valibot', { value: v.strictObject({ cents: v.number() }) })),
    broker.topic(defineTopic('arktype', { value: ark({ cents: 'number', '+': 'reject' }) })),
  ]) {
    await topic.produce([{ value: { cents: 500 } }])
    const cents: number[] = (await topic.messages()).map(({ value }) => value.cents)
    expect(cents).toEqual([500])
    await expect(topic.produce([{ value: { cents: '5' as never } }])).rejects.toThrow(
      /does not fit the schema: cents: /,
    )
    await broker.produce(topic.name, [{ value: { cents: 500, card: '4111' } }])
    await expect(topic.messages()).rejects.toThrow(/offset 1 .* does not fit the schema.*card/)
  }
})
