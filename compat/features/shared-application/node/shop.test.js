// The tests of ../suites.js under node:test, with the broker and the shop in their process.
import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, test } from 'node:test'
import { startBroker, startCluster } from '../../../../src/index.ts'

const STAGES = [
  { name: 'checking', source: 'orders', target: 'accepted' },
  { name: 'billing', source: 'accepted', target: 'invoices' },
  { name: 'shipping', source: 'invoices', target: 'parcels' },
]
const PATIENT = { timeoutMs: 60_000 }
const { BROKERS, FILTERING_STAGE, LIBRARY, ORDERS } = process.env
const { startStage } = await import(`./${LIBRARY}.js`)

describe('the shop', () => {
  let broker
  let stages = []
  let first
  const groups = () =>
    Promise.all(stages.map(({ groupId }) => broker.waitForGroup(groupId, { ...PATIENT, service: true })))

  before(async () => {
    const topics = { orders: 3, accepted: 3, invoices: 3, parcels: 3 }
    // The session is long, so that a busy machine fences no broker.
    const config = { 'broker.session.timeout.ms': 60_000 }
    broker = await (BROKERS === '1' ? startBroker : startCluster)({ topics, config })
    const start = (stage) =>
      startStage({
        ...stage,
        client: { brokers: broker.bootstrapServers.split(','), connectionTimeout: 10_000 },
        passes: (order) => stage.name !== FILTERING_STAGE || !order.startsWith('cancelled'),
      })
    stages = await Promise.all(STAGES.map(start))
    first = await groups()
  })
  beforeEach(() => broker.clear())
  after(async () => {
    await Promise.all(stages.map(({ stop }) => stop()))
    await broker.stop()
  })

  for (const order of ORDERS.split(',')) {
    test(order, async () => {
      await broker.produce('orders', [{ key: order, value: order }])
      await broker.waitForIdle(PATIENT)
      const parcels = (await broker.messages('parcels')).map(({ value }) => value)
      assert.deepEqual(parcels, order.startsWith('paid') ? [order] : [])
      assert.deepEqual([broker.activity.groupEvents(), await groups()], [[], first])
    })
  }
})
