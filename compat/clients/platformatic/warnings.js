// Checks what the manual and the broker's advice say about this library. Each scenario has a broker of its own, since
// most inject a fault.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { fileURLToPath } from 'node:url'
import { inspect } from 'node:util'
import { startBroker, startCluster } from '../../../src/index.ts'
import { Program } from '../../../test/node/broker-process.ts'
import { eventually, scenario } from '../../lib/runner.js'
import { connectConsumer, connectProducer, withAdmin } from './client.js'
import { committed, errorNames } from './operations.js'

const IS_VERSION_2 = import.meta.resolve('@platformatic/kafka').includes('platformatic-2')
const READER = fileURLToPath(new URL('reader.js', import.meta.url))
const FROM_START = { topics: ['orders'], mode: 'committed', fallbackMode: 'earliest' }
const NO_HEARTBEATS = { heartbeatInterval: 60_000, sessionTimeout: 120_000, rebalanceTimeout: 120_000 }
const ORDER = { topic: 'orders', value: Buffer.from('order') }

/** Declares a scenario whose `work` can make clients, which are closed after it. */
function warning(name, work, { start = startBroker, ...options } = {}) {
  scenario(`warnings: ${name}`, async () => {
    const broker = await start({ topics: ['orders'], logLevel: 'error', waitTimeoutMs: 30_000, ...options })
    const closers = []
    const own = (connect) => (settings) => {
      const client = connect(broker.bootstrapServers, settings)
      closers.push(() => client.close(true))
      return client
    }
    try {
      await work({ broker, consumer: own(connectConsumer), producer: own(connectProducer) })
    } finally {
      await Promise.allSettled(closers.map(async (close) => close()))
      await broker.stop()
    }
  })
}

/** Lets a stream fetch, and returns an object with its messages and the error that has ended it. */
function read(stream) {
  const seen = { messages: [], error: undefined }
  stream.on('data', (message) => seen.messages.push(message)).on('error', (error) => Object.assign(seen, { error }))
  return seen
}

const follow = async (consumer, options) => read(await consumer.consume({ ...FROM_START, ...options }))

const lookups = (broker) => broker.activity.requests({ api: 'FindCoordinator', clientId: 'compat-platformatic' }).length

const commit = async (member) =>
  member.commit({ offsets: [{ topic: 'orders', partition: 0, offset: 0n, leaderEpoch: -1 }] })

for (const groupProtocol of ['classic', 'consumer'])
  warning(`after NOT_COORDINATOR, only version 2 looks for its coordinator, ${groupProtocol}`, async (scene) => {
    const member = scene.consumer({ groupProtocol, retries: 3 })
    await member.consume(FROM_START)
    const before = lookups(scene.broker)
    scene.broker.faults.error('OffsetCommit', 'NOT_COORDINATOR')
    await assert.rejects(commit(member), (error) => errorNames(error).includes('NOT_COORDINATOR'))
    assert.equal(lookups(scene.broker) > before, IS_VERSION_2)
  })

if (IS_VERSION_2)
  warning(
    'version 2 looks for no other coordinator once its metadata lacks the dead one',
    async ({ broker, consumer }) => {
      // A request that failed before the new metadata arrived would make it look.
      const member = consumer({ ...NO_HEARTBEATS, retries: 3 })
      await member.joinGroup({})
      const { coordinatorId } = member
      await broker.node(coordinatorId).kill()
      const brokers = async () => (await member.metadata({ topics: ['orders'], forceUpdate: true })).brokers
      await eventually('its metadata lacks the broker', async () => !(await brokers()).has(coordinatorId))
      await assert.rejects(commit(member))
      assert.equal(member.coordinatorId, coordinatorId)
    },
    { start: startCluster },
  )

warning('a stream ends if a rebalance refuses each attempt of its automatic commit', async ({ broker, consumer }) => {
  const fault = broker.faults.error('OffsetCommit', 'REBALANCE_IN_PROGRESS')
  await broker.produce('orders', ['order'])
  const member = consumer({ groupId: 'readers', retries: 1 })
  const seen = await follow(member)
  assert(errorNames(await eventually('the stream ends', () => seen.error)).includes('REBALANCE_IN_PROGRESS'))
  fault.remove()
  await follow(member)
  await broker.waitForNoLag('readers')
})

warning(
  'if a rebalance refuses one commit and takes a partition away, only the stream of version 2 ends',
  async ({ broker, consumer }) => {
    // The first member sends no heartbeat in time, so it learns of the rebalance from its commit.
    const group = { groupId: 'readers', ...NO_HEARTBEATS }
    const stream = await consumer(group).consume(FROM_START)
    const joined = consumer(group).consume(FROM_START)
    await eventually('a rebalance', async () => {
      const groups = await withAdmin(broker.bootstrapServers, (admin) => admin.describeGroups({ groups: ['readers'] }))
      return groups.get('readers').members.size === 2
    })
    broker.faults.error('OffsetCommit', 'REBALANCE_IN_PROGRESS', { times: 1 })
    await broker.produce(
      'orders',
      [0, 1].map((partition) => ({ partition, value: 'order' })),
    )
    const seen = read(stream)
    await joined
    if (IS_VERSION_2)
      assert(errorNames(await eventually('the stream ends', () => seen.error)).includes('REBALANCE_IN_PROGRESS'))
    else {
      // The second member may get its partition before the first has fetched that record.
      read(await joined)
      await broker.waitForNoLag('readers')
      assert.equal(seen.error, undefined)
    }
  },
  { topics: ['orders:2'] },
)

warning('a Fetch that outlasts requestTimeout ends only the stream of version 1', async ({ broker, consumer }) => {
  const seen = await follow(consumer({ requestTimeout: 3000 }))
  await broker.faults.delay('Fetch', 600_000, { times: 1 }).hit()
  await broker.produce('orders', ['order'])
  await eventually('a record or an error', () => seen.error ?? seen.messages[0])
  if (IS_VERSION_2) assert.equal(seen.error, undefined)
  else assert.equal(seen.error.message, 'Request timed out')
})

warning('behind a proxy for a closed port, only the producer of version 2 tries its next address', async (scene) => {
  const proxy = createServer((socket) => socket.destroy()).unref()
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const bootstrapBrokers = [`127.0.0.1:${proxy.address().port}`, scene.broker.bootstrapServers]
  const closed = (error) => inspect(error, { depth: null }).includes('Connection closed')
  await assert.rejects(scene.consumer({ bootstrapBrokers, retries: 3 }).consume(FROM_START), closed)
  const sent = scene.producer({ bootstrapBrokers, retries: 3, idempotent: true }).send({ messages: [ORDER] })
  if (IS_VERSION_2) assert.equal((await sent).offsets[0].offset, 0n)
  else await assert.rejects(sent, closed)
  proxy.close()
})

warning('with maxFetches, an empty answer ends the stream', async ({ consumer }) => {
  const stream = await consumer().consume({ ...FROM_START, maxFetches: 1 })
  assert.deepEqual(await stream.toArray(), [])
})

warning(
  'with KIP-848, a new partition that its cached metadata lacks ends the process',
  async ({ broker }) => {
    const command = [process.execPath, ...process.execArgv, READER, broker.bootstrapServers]
    const program = new Program({ command, cwd: process.cwd() })
    await broker.produce('orders', ['before'])
    await program.waitFor('a record', ({ stdout }) => stdout.includes('before'))
    const topics = [{ name: 'orders', count: 2, assignments: null }]
    await withAdmin(broker.bootstrapServers, (admin) => admin.createPartitions({ topics }))
    assert.equal((await program.exited).code, 1)
    assert.match(program.stderr, /TypeError/)
  },
  { config: { 'group.consumer.heartbeat.interval.ms': 200, 'group.consumer.min.heartbeat.interval.ms': 200 } },
)

warning(
  'a write waits for the replicas with acks: -1 or idempotent: true, and not by default',
  async ({ broker, producer }) => {
    await broker.node(3).stop()
    await broker.waitForPartition('orders', 0, { isr: [1, 2] })
    const messages = [ORDER]
    const lacksReplicas = (error) => errorNames(error).includes('NOT_ENOUGH_REPLICAS')
    await assert.rejects(producer({ retries: 2 }).send({ messages, acks: -1 }), lacksReplicas)
    await assert.rejects(producer({ retries: 2, idempotent: true }).send({ messages }), lacksReplicas)
    assert.equal((await producer().send({ messages })).offsets[0].offset, 0n)
  },
  { start: startCluster, topics: { orders: { replicationFactor: 3, config: { 'min.insync.replicas': 3 } } } },
)

warning('with idempotent: true, a lost response doubles no record', async ({ broker, producer }) => {
  broker.faults.disconnect('Produce', { times: 1, handled: true })
  await producer({ idempotent: true }).send({ messages: [ORDER] })
  assert.equal(broker.activity.requests({ api: 'Produce', clientId: 'compat-platformatic' }).length, 2)
  assert.equal((await broker.messages('orders')).length, 1)
})

warning('a group without offsets starts at the end, unless fallbackMode is earliest', async ({ broker, consumer }) => {
  await broker.produce('orders', ['old'])
  const firstOf = async (options) => {
    const stream = await consumer().consume({ topics: ['orders'], ...options })
    const [[{ value }]] = await Promise.all([once(stream, 'data'), once(stream, 'fetch').then(write)])
    return String(value)
  }
  const write = () => broker.produce('orders', ['new'])
  assert.equal(await firstOf({ mode: 'committed' }), 'new')
  assert.equal(await firstOf(FROM_START), 'old')
})

warning('a consumer without isolationLevel skips aborted records', async ({ consumer, producer }) => {
  const writer = producer({ idempotent: true, transactionalId: 'writer' })
  for (const end of ['abort', 'commit']) {
    const transaction = await writer.beginTransaction()
    await transaction.send({ messages: [{ ...ORDER, value: Buffer.from(end) }] })
    await transaction[end]()
  }
  const { messages } = await follow(consumer())
  assert.equal(String((await eventually('a record', () => messages[0])).value), 'commit')
})

warning('autocommit precedes the handler, and without it only message.commit() commits', async (scene) => {
  const { broker, consumer } = scene
  await broker.produce('orders', ['order'])
  const unread = await consumer({ groupId: 'early' }).consume(FROM_START)
  await once(unread, 'readable')
  await broker.waitForNoLag('early')

  const { messages } = await follow(consumer({ groupId: 'late' }), { autocommit: false })
  const message = await eventually('a record', () => messages[0])
  assert.deepEqual(await committed(broker.bootstrapServers, 'late', 'orders'), [])
  await message.commit()
  assert.deepEqual(await committed(broker.bootstrapServers, 'late', 'orders'), [1])
})
