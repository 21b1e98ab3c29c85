import t from 'tap'
import { FetchWaits } from '../../src/api/fetch-waits.ts'
import { IN_PROCESS } from '../../src/api/handler.ts'
import { type ClientConnection, NODE_SOFTWARE_NAME } from '../../src/base/request.ts'
import type { Clock } from '../../src/base/time.ts'
import type { FetchPartitionResult, FetchRequest } from '../../src/replica/types.ts'
import { TestBroker } from './harness.ts'

const REQUEST = { replicaId: -1, maxWaitMs: 5000, minBytes: 1, maxBytes: 1000, isolationLevel: 0, apiVersion: 11 }

function consumer(minWaitMs = 20, connection: ClientConnection = { ...IN_PROCESS, isOpen: true }) {
  let nowMs = 0
  const waits = new FetchWaits({ 'odradek.fetch.min.wait.ms': minWaitMs }, { monotonicMs: () => nowMs } as Clock)
  /** Lets a Fetch wait for as long as it may, and returns that time. */
  const fetch = async (fields: Partial<FetchRequest> = {}, records: Buffer[] = []) => {
    const fromMs = nowMs
    await waits.run({ ...REQUEST, ...fields }, connection, async ({ maxWaitMs }) => {
      nowMs += maxWaitMs
      return [{ records } as unknown as FetchPartitionResult]
    })
    return nowMs - fromMs
  }
  const idle = async () => {
    let count = 1
    while ((await fetch()) < REQUEST.maxWaitMs) count++
    return count
  }
  return { waits, connection, fetch, idle }
}

t.test('the waits of an idle consumer grow to its own limit, and begin again after a record', async (t) => {
  const { fetch, idle } = consumer()
  t.equal(await fetch(), 20)
  t.equal(await idle(), 29)
  await fetch({}, [Buffer.from('record')])
  t.equal(await fetch(), 20)
  t.equal(await fetch({ maxWaitMs: 5 }), 5)
})

t.test('followers, nodes, a Fetch with min_bytes, and consumers in production wait as they ask', async (t) => {
  t.equal(await consumer().fetch({ replicaId: 2 }), 5000)
  t.equal(await consumer().fetch({ minBytes: 2 }), 5000)
  t.equal(await consumer(20, IN_PROCESS).fetch(), 5000)
  t.equal(await consumer(20, { ...IN_PROCESS, isOpen: true, softwareName: NODE_SOFTWARE_NAME }).fetch(), 5000)
  t.equal(await consumer(-1).fetch(), 5000)
})

t.test('a rebalance ends a long wait, and the next wait is short', async (t) => {
  const { waits, connection, fetch, idle } = consumer()
  await idle()
  const parked = waits.run(
    REQUEST,
    connection,
    ({ onParked }) => new Promise((resolve) => onParked!(() => resolve([]))),
  )
  waits.hurry()
  t.same(await parked, [])
  t.equal(await fetch(), 20)
})

t.test('a broker in development answers the first empty Fetch without waiting for an hour', async (t) => {
  const broker = await TestBroker.start(t, { topics: ['orders'] })
  t.match(await broker.fetch('orders', 0, 0, { minBytes: 1, maxWaitMs: 3_600_000 }), { errorCode: 0, highWatermark: 0 })
})
