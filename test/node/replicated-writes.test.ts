import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { startCluster } from '../../src/entry/library/start-cluster.ts'
import { until } from '../until.ts'

t.test('kafkajs reads its acknowledged records from another replica after the leader is killed', async (t) => {
  await using cluster = await startCluster({ brokers: 3, controllers: 1, topics: { orders: { replicationFactor: 3 } } })
  const { leader } = await cluster.waitForPartition('orders', 0, {})
  const brokers = [cluster.node((leader % 3) + 1).bootstrapServers]
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30_000 })
  const values = ['one', 'two', 'three']
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'orders', acks: -1, messages: values.map((value) => ({ value })) })
  await producer.disconnect()

  await cluster.node(leader).kill()
  const read: string[] = []
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 10 })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void read.push(String(message.value)) })
  await until(() => read.length >= values.length)
  await consumer.disconnect()
  t.same(read, values)
})
