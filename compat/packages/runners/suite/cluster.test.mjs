import assert from 'node:assert/strict'
import { Kafka } from 'kafkajs'
import { withCluster } from 'odradek/node-test'

const test = withCluster({ topics: { orders: 1 }, config: { 'min.insync.replicas': 2 } })

test('nothing is lost when a broker dies', async ({ cluster }) => {
  const producer = new Kafka({ brokers: cluster.bootstrapServers.split(',') }).producer()
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'before' }] })
  await cluster.node((await cluster.waitForPartition('orders', 0)).leader).kill()
  await producer.send({ topic: 'orders', messages: [{ value: 'after' }] })
  await producer.disconnect()
  assert.equal((await cluster.messages('orders')).length, 2)
})

test('the next test has all nodes, and no records', async ({ cluster }) => {
  await cluster.waitForPartition('orders', 0, { isr: [1, 2, 3] })
  assert.deepEqual(await cluster.messages('orders'), [])
})
