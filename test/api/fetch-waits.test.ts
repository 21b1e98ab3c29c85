import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { FetchWaits } from '../../src/api/fetch-waits.ts'
import { IN_PROCESS } from '../../src/api/handler.ts'
import { type ClientConnection, NODE_SOFTWARE_NAME } from '../../src/base/request.ts'
import type { Clock } from '../../src/base/time.ts'
import { shortcutsOf } from '../../src/clients/shortcuts.ts'
import type { FetchPartitionResult, FetchRequest } from '../../src/replica/types.ts'
import { TestBroker } from './harness.ts'

const KEY = 'odradek.fetch.min.wait.ms'
const REQUEST = { replicaId: -1, maxWaitMs: 5000, minBytes: 1, maxBytes: 1000, isolationLevel: 0, apiVersion: 11 }

const KAFKAJS: ClientConnection = { ...IN_PROCESS, isOpen: true, library: 'kafkajs' }

function consumer(minWaitMs = 20, connection = KAFKAJS, given: string[] = []) {
  let nowMs = 0
  const waits = new FetchWaits({ [KEY]: minWaitMs }, shortcutsOf(new Set(given)), { monotonicMs: () => nowMs } as Clock)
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
  t.equal(await consumer(20, IN_PROCESS, [KEY]).fetch(), 5000)
  t.equal(await consumer(20, { ...KAFKAJS, softwareName: NODE_SOFTWARE_NAME }, [KEY]).fetch(), 5000)
  t.equal(await consumer(-1).fetch(), 5000)
})

t.test('a library that may take an empty answer as final waits as it asks, unless the key is set', async (t) => {
  for (const library of ['librdkafka', 'kafka-go', 'Platformatic', 'Sarama', 'franz-go', undefined] as const) {
    t.equal(await consumer(20, { ...KAFKAJS, library }).fetch(), 5000, `${library}`)
    t.equal(await consumer(20, { ...KAFKAJS, library }, [KEY]).fetch(), 20, `${library}`)
  }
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
  await broker.send(API_KEY.API_VERSIONS, 3, { clientSoftwareName: 'apache-kafka-java', clientSoftwareVersion: '1' })
  t.match(await broker.fetch('orders', 0, 0, { minBytes: 1, maxWaitMs: 3_600_000 }), { errorCode: 0, highWatermark: 0 })
})

t.test('a request behind a parked Fetch ends its wait, unless it is another Fetch', async (t) => {
  const test = await TestBroker.start(t, { topics: ['orders'], config: { [KEY]: 3_600_000 } })
  const fetch = () => test.fetch('orders', 0, 0, { minBytes: 1, maxWaitMs: 3_600_000 })
  const metadata = () => test.send(API_KEY.METADATA, 9, { topics: [] })
  t.match(await Promise.all([fetch(), metadata()]), [{ errorCode: 0 }, { brokers: { length: 1 } }], 'in one read')
  const other = await test.connect()
  const roundTrip = () => other.send(API_KEY.METADATA, 9, { topics: [] })
  const parked = fetch()
  await roundTrip()
  await metadata()
  t.match(await parked, { errorCode: 0 }, 'later')
  const both = Promise.all([fetch(), fetch()])
  await roundTrip()
  await test.broker.produce('orders', [{ value: 'first' }])
  t.match(await both, [{ highWatermark: 1 }, { highWatermark: 1 }])
})

t.test('a Fetch of librdkafka ends early only for a ListOffsets that waits behind it', async (t) => {
  const test = await TestBroker.start(t, { topics: ['orders'] })
  await test.send(API_KEY.API_VERSIONS, 3, { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '1' })
  const fetch = () => test.fetch('orders', 0, 0, { minBytes: 1, maxWaitMs: 3_600_000 })
  const metadata = () => test.send(API_KEY.METADATA, 9, { topics: [] })
  const offsets = () => test.send(API_KEY.LIST_OFFSETS, 1, { replicaId: -1, topics: [] })
  t.match(await Promise.all([fetch(), offsets()]), [{ highWatermark: 0 }, { topics: [] }])
  const both = Promise.all([fetch(), metadata()])
  await (await test.connect()).send(API_KEY.METADATA, 9, { topics: [] })
  await test.broker.produce('orders', [{ value: 'first' }])
  t.match(await both, [{ highWatermark: 1 }, { brokers: { length: 1 } }])
})
