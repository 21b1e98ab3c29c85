// node rounds.mjs PACKAGE [DATA_DIR]: 50 rounds of produce, compact, delete and reset() on one broker.
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { connect } from 'node:net'
import { Kafka, logLevel } from 'kafkajs'

const [packageDir, dataDir] = process.argv.slice(2)
const { startBroker } = createRequire(import.meta.url)(packageDir)
const compacted = { 'cleanup.policy': 'compact' }
const broker = await startBroker({
  topics: { orders: 2, state: { partitions: 1, config: compacted } },
  ...(dataDir && { dataDir }),
})
const admin = new Kafka({
  brokers: [broker.bootstrapServers],
  logLevel: logLevel.NOTHING,
  // The default socket factory of kafkajs turns on TCP keep-alive with a delay, which fails under wine.
  socketFactory: ({ host, port, onConnect }) => connect({ host, port }, onConnect),
}).admin()
await admin.connect()

const records = Array.from({ length: 20 }, (_, at) => ({ key: `key-${at % 2}`, value: String(at) }))
const valuesOf = async (topic) => (await broker.messages(topic)).map(({ value }) => value)
for (let round = 1; round <= 50; round++) {
  assert.deepEqual(await valuesOf('orders'), [], `round ${round} starts empty`)
  await admin.createTopics({ topics: [{ topic: 'brief', numPartitions: 1 }] })
  for (const topic of ['orders', 'state', 'brief']) await broker.produce(topic, records)
  assert.equal((await valuesOf('brief')).length, records.length, `round ${round} has only its own records`)
  await admin.deleteTopics({ topics: ['brief'] })
  await broker.clock.advance('9d')
  assert.deepEqual(await valuesOf('state'), ['18', '19'], `round ${round} is compacted`)
  await broker.reset()
}
// On a disk that ignores case the broker refuses this topic. It must keep serving in either case.
await admin.createTopics({ topics: [{ topic: 'Orders', numPartitions: 1 }] }).catch(() => {})
await broker.produce('orders', records)
assert.equal((await valuesOf('orders')).length, records.length)
await admin.disconnect()
await broker.stop()
console.log('50 rounds')
