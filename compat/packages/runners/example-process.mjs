// Runs the service of examples/orders as a process against a cluster whose nodes are killed, and stops it with SIGTERM.
// Runs in a copy of the example.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Kafka } from 'kafkajs'
import { startCluster } from 'odradek'
import { openStore } from './src/store.js'

const WAIT = { timeoutMs: 60_000 }

const cluster = await startCluster({
  config: { 'min.insync.replicas': 2 },
  schemaRegistry: { schemas: { 'orders-value': 'order.avsc' } },
  topics: { orders: 3, invoices: 3, 'orders.dlq': 1 },
})
const env = { KAFKA_BOOTSTRAP_SERVERS: cluster.bootstrapServers, SCHEMA_REGISTRY_URL: cluster.schemaRegistryUrl }
const DATABASE = join(mkdtempSync('check-'), 'orders.db')
const service = spawn(process.execPath, ['src/main.js'], { env: { ...env, DATABASE }, stdio: 'inherit' })
process.on('exit', () => service.kill('SIGKILL'))
const exited = once(service, 'exit')

const admin = new Kafka({ brokers: cluster.bootstrapServers.split(',') }).admin()
async function untilAllInSync() {
  const { topics } = await admin.fetchTopicMetadata().catch(() => ({}))
  if (topics?.every(({ partitions }) => partitions.every(({ isr }) => isr.length === 3))) return
  await sleep(100)
  return untilAllInSync()
}

const ids = []
async function order(count) {
  const added = Array.from({ length: count }, (_, index) => `order-${ids.length + index}`)
  ids.push(...added)
  const records = added.map((id) => ({
    key: id,
    value: { id, customer: 'ada', cents: 1 },
    valueSubject: 'orders-value',
  }))
  await cluster.produce('orders', records)
}

// Each node is killed while the service is in the middle of 100 orders.
for (const id of [1, 2, 3]) {
  await order(100)
  await cluster.waitForMessages('invoices', ids.length - 90, WAIT)
  await cluster.node(id).kill()
  await cluster.node(id).start()
  await untilAllInSync()
  await cluster.waitForNoLag('billing', WAIT)
}

// kafkajs learns of a new coordinator only from a refused request, and does not repeat a refused commit when it stops.
await order(1)
await cluster.waitForNoLag('billing', WAIT)

const committed = ids.length
await order(300)
await cluster.waitForMessages('invoices', ({ key }) => ids.indexOf(key) >= committed, WAIT)
service.kill('SIGTERM')
assert.deepEqual(await exited, [0, null])

// An order is committed if and only if its invoice is sent or in the outbox: a clean stop leaves nothing to be handled twice.
const invoiced = new Set((await cluster.messages('invoices')).map(({ key }) => key))
for (const { key } of openStore(DATABASE).db.prepare('SELECT key FROM outbox').all()) invoiced.add(key)
assert.deepEqual(
  ids.slice(0, committed).filter((id) => !invoiced.has(id)),
  [],
)
assert.deepEqual(await cluster.messages('orders.dlq'), [])
const [{ partitions }] = await admin.fetchOffsets({ groupId: 'billing', topics: ['orders'] })
assert.equal(
  partitions.reduce((sum, { offset }) => sum + Number(offset), 0),
  invoiced.size,
)
assert.deepEqual((await admin.describeGroups(['billing'])).groups[0].members, [], 'the service has left its group')
await admin.disconnect()
await cluster.stop()
