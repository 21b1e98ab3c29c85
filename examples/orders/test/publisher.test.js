import { Kafka, logLevel } from 'kafkajs'
import { withBroker } from 'odradek/vitest'
import { expect } from 'vitest'
import { createPublisher } from '../src/publisher.js'

const test = withBroker({ topics: ['invoices'] })

test('the next record is stored after the publisher has given up on a record that the broker stored', async ({
  broker,
}) => {
  const kafka = new Kafka({ brokers: [broker.bootstrapServers], retry: { retries: 1 }, logLevel: logLevel.NOTHING })
  const publisher = createPublisher(kafka)
  broker.faults.error('Produce', 'REQUEST_TIMED_OUT', { handled: true, times: 2 })
  await expect(publisher.send('invoices', { key: 'first', value: '{}' })).rejects.toThrow(/timed out/)
  await publisher.send('invoices', { key: 'second', value: '{}' })
  await publisher.close()
  expect(await broker.messages('invoices')).toMatchObject([{ key: 'first' }, { key: 'second' }])
})
