import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { startBroker } from '../../src/entry/library/start-broker.ts'

t.test('kafkajs commits and aborts records and offsets in transactions', async (t) => {
  const broker = await startBroker({ topics: { input: {}, orders: { partitions: 2 }, audit: {} } })
  t.teardown(() => broker.stop())
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ transactionalId: 'billing', maxInFlightRequests: 1, idempotent: true })
  await producer.connect()
  const expected: string[] = []
  for (const [round, isCommit] of [true, false, true, false, true, false].entries()) {
    const transaction = await producer.transaction()
    const values = ['a', 'b', 'c'].map((name) => `${name}${round}`)
    await transaction.send({
      topic: 'orders',
      messages: values.map((value, partition) => ({ value, partition: partition % 2 })),
    })
    await transaction.send({ topic: 'audit', messages: [{ value: `audit${round}` }] })
    const processed = { topic: 'input', partitions: [{ partition: 0, offset: String(round) }] }
    await transaction.sendOffsets({ consumerGroupId: 'billing', topics: [processed] })
    if (isCommit) {
      await transaction.commit()
      expected.push(...values, `audit${round}`)
    } else {
      await transaction.abort()
    }
  }
  await producer.disconnect()

  const consumer = kafka.consumer({ groupId: 'readers', readUncommitted: false })
  await consumer.connect()
  await consumer.subscribe({ topics: ['orders', 'audit'], fromBeginning: true })
  const seen: string[] = []
  await new Promise<void>((resolve) => {
    void consumer.run({
      eachMessage: async ({ message }) => {
        seen.push(message.value!.toString())
        if (seen.length === expected.length) resolve()
      },
    })
  })
  await consumer.disconnect()
  t.strictSame(seen.sort(), expected.sort())

  const admin = kafka.admin()
  await admin.connect()
  const committed = await admin.fetchOffsets({ groupId: 'billing', topics: ['input'] })
  await admin.disconnect()
  t.match(committed, [{ topic: 'input', partitions: [{ partition: 0, offset: '4' }] }], 'of the last commit')
})
