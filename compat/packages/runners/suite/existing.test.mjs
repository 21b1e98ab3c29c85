// A suite that knows nothing of Odradek, and expects Kafka at its usual address.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Kafka } from 'kafkajs'

test('an order is read back', async (t) => {
  const kafka = new Kafka({ brokers: ['localhost:9092'] })
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'billing' })]
  t.after(() => Promise.all([producer.disconnect(), consumer.disconnect()]))
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'two books' }] })

  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  const { value } = await new Promise((resolve) =>
    consumer.run({ eachMessage: async ({ message }) => resolve(message) }),
  )
  assert.equal(String(value), 'two books')
})
