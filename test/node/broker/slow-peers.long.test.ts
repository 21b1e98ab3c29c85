import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { coordinatorPartition } from '../../../src/base/hash.ts'
import { batchOf } from '../../api/harness.ts'
import { type ScenarioCluster, scenario } from '../../scenarios/cluster.ts'

// These tests run in the simulator, so their waits take no real time.
const { NONE } = ErrorCode

async function producerOf(c: ScenarioCluster, transactionalId: string) {
  const init = { transactionalId, transactionTimeoutMs: 60_000 }
  const { producerId, producerEpoch } = await c.ask(1, API_KEY.INIT_PRODUCER_ID, init, { version: 4 })
  return { transactionalId, producerId, producerEpoch }
}

function produceOf(c: ScenarioCluster, producer: Awaited<ReturnType<typeof producerOf>>, topic: string) {
  const { transactionalId, producerId, producerEpoch } = producer
  const timestamp = Math.floor(c.world.time.wallMs())
  const batch = { producerId: Number(producerId), producerEpoch, baseSequence: 0, isTransactional: true, timestamp }
  const topicData = [{ name: topic, partitionData: [{ index: 0, records: batchOf(['a'], batch) }] }]
  return { transactionalId, acks: -1, timeoutMs: 30_000, topicData }
}

/** Writes one record to broker 2 in a transaction whose coordinator is broker 1, and commits the transaction. */
async function transact(c: ScenarioCluster, transactionalId: string, topic: string, beforeCommit = () => {}) {
  const producer = await producerOf(c, transactionalId)
  await c.ask(2, API_KEY.PRODUCE, produceOf(c, producer, topic), { version: 12 })
  beforeCommit()
  return (await c.ask(1, API_KEY.END_TXN, { ...producer, committed: true }, { version: 5 })).errorCode
}

t.test('a transaction marker that waits for a stalled follower does not delay other transactions', async (t) => {
  const c = await scenario(t, {
    controllers: 1,
    config: { 'transaction.state.log.num.partitions': '1' },
    topics: {
      __transaction_state: { replicas: [[1]] },
      slow: { replicas: [[2, 3]] },
      healthy: { replicas: [[2]] },
    },
  })
  t.equal(await transact(c, 'first', 'slow', () => c.node(3).pause()), NONE)
  await c.run(100)
  const startMs = c.world.time.monotonicMs()
  t.equal(await transact(c, 'second', 'healthy'), NONE)
  await c.until(() => c.replica(2, 'healthy').lastStableOffset === 2, 'the second transaction has ended')
  t.ok(c.world.time.monotonicMs() - startMs < 1000)
  t.equal(c.replica(2, 'slow').lastStableOffset, 0, 'the first one is still waiting')
})

t.test(
  'a transaction that waits for a stalled follower of a __transaction_state partition does not delay transactions that use another partition of that topic',
  async (t) => {
    const c = await scenario(t, {
      controllers: 1,
      config: { 'transaction.state.log.num.partitions': '2' },
      topics: {
        __transaction_state: {
          replicas: [
            [1, 3],
            [1, 2],
          ],
        },
        orders: { replicas: [[2]] },
      },
    })
    t.same([coordinatorPartition('b', 2), coordinatorPartition('a', 2)], [0, 1])
    const stalled = await producerOf(c, 'b')
    c.node(3).pause()
    c.workload
      .client('stalled')
      .request({ host: 'n2', port: 9092 }, API_KEY.PRODUCE, produceOf(c, stalled, 'orders'), { version: 12 })
      .catch(() => {})
    await c.run(100)
    const startMs = c.world.time.monotonicMs()
    t.equal(await transact(c, 'a', 'orders'), NONE)
    t.ok(c.world.time.monotonicMs() - startMs < 1000)
  },
)

t.test(
  'with high latency between brokers, the offset commits of many transactions are replicated together rather than one after another',
  async (t) => {
    const c = await scenario(t, {
      controllers: 1,
      config: { 'transaction.state.log.num.partitions': '1' },
      topics: {
        __transaction_state: { replicas: [[1, 2]] },
        __consumer_offsets: { replicas: [[2, 1]] },
        orders: { replicas: [[2]] },
      },
    })
    const producers = []
    for (let index = 0; index < 30; index++) producers.push(await producerOf(c, `producer-${index}`))
    for (const link of ['n1 n2', 'n2 n1']) c.world.extraLatencyMs.set(link, 20)
    const topics = [
      { name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }] },
    ]
    const startMs = c.world.time.monotonicMs()
    const transactions = producers.map(async (producer) => {
      const client = c.workload.client(producer.transactionalId)
      const [commit, end] = [
        { ...producer, groupId: 'g', topics },
        { ...producer, committed: true },
      ]
      const committed = await client.request({ host: 'n2', port: 9092 }, API_KEY.TXN_OFFSET_COMMIT, commit, {
        version: 5,
      })
      const ended = await client.request({ host: 'n1', port: 9092 }, API_KEY.END_TXN, end, { version: 5 })
      return [committed.topics[0]!.partitions[0]!.errorCode, ended.errorCode]
    })
    t.same(new Set((await c.outcome(Promise.all(transactions))).flat()), new Set([NONE]))
    await c.until(() => c.replica(2, '__consumer_offsets').lastStableOffset === 60, 'all markers are replicated')
    t.ok(c.world.time.monotonicMs() - startMs < 1200, 'one batch at a time would take 60 round trips of 40 ms')
  },
)

t.test(
  'with high latency between controllers, many topic creations are committed to the metadata log together rather than one after another',
  async (t) => {
    const c = await scenario(t, {
      brokers: 1,
      controllers: 3,
      topics: {},
      config: { 'auto.create.topics.enable': 'true' },
    })
    const { id } = c.active
    for (const other of c.voters) c.world.extraLatencyMs.set(`n${id} n${other}`, 200)
    const names = (prefix: string) => Array.from({ length: 20 }, (_, index) => `${prefix}-${index}`)
    const startMs = c.world.time.monotonicMs()
    const topics = names('missing').map((name) => ({ name }))
    const metadata = await c.ask(1, API_KEY.METADATA, { topics, allowAutoTopicCreation: true }, { version: 9 })
    t.same(new Set(metadata.topics.map(({ errorCode }) => errorCode)), new Set([NONE]))
    const forwarded = names('forwarded').map((name) => {
      const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
      return c.workload
        .client(name)
        .request({ host: 'n1', port: 9092 }, API_KEY.CREATE_TOPICS, { topics, timeoutMs: 30_000 })
    })
    const responses = await c.outcome(Promise.all(forwarded))
    t.same(new Set(responses.map(({ topics }) => topics[0]!.errorCode)), new Set([NONE]))
    t.ok(c.world.time.monotonicMs() - startMs < 3000, 'each of the two steps would take 20 commits of 200 ms')
  },
)

t.test('a follower reconnects when its connection to the leader goes silent without being closed', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  await c.outcome(c.produce(1, ['before']))
  c.world.network.silence('n3', 'n1')
  t.match(await c.outcome(c.produce(1, ['after']), 5000), { errorCode: NONE })
  t.same(c.partition().isr, [1, 2, 3])
})

t.test('a follower still replicates records when the network latency to the leader is several seconds', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  c.world.extraLatencyMs.set('n1 n3', 7000)
  await c.outcome(c.produce(1, ['far'], { acks: 1 }))
  await c.until(() => c.replica(3).log.logEndOffset === 1, 'the follower has the record', 120_000)
  t.equal(c.bytes(3), c.bytes(1))
})

for (const hasGuests of [false, true])
  t.test(
    `a follower is served when clients have used up max.connections, ${hasGuests ? 'with' : 'without'} guests`,
    async (t) => {
      const config = {
        'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT',
        'max.connections': '10',
        'odradek.refer.clients.enable': `${hasGuests}`,
      }
      const nodeConfig = (id: number) =>
        id > 3
          ? {}
          : { listeners: `PLAINTEXT://n${id}:9092,INSIDE://n${id}:9094`, 'inter.broker.listener.name': 'INSIDE' }
      const c = await scenario(t, { controllers: 1, config, nodeConfig })
      await c.stop(3)
      const { connections } = c.components(1).broker!.server
      const before = connections.size
      const crowd = c.world.network.host('crowd')
      for (let count = 0; count < 20; count++)
        await c.outcome(crowd.connect({ host: 'n1', port: 9092 }, { timeoutMs: 1000 }))
      t.equal(connections.size, hasGuests ? before + 20 : 10)
      await c.boot(3)
      await c.allInSync()
      t.same(c.partition().isr.toSorted(), [1, 2, 3])
    },
  )

t.test('a forwarded CreateTopics awaits the response of a replaced controller, but not for long', async (t) => {
  const c = await scenario(t, { topics: {} })
  const create = (name: string, via: number) => {
    const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
    return c.send(via, API_KEY.CREATE_TOPICS, { topics, timeoutMs: 30_000 }).then(({ topics }) => topics[0]!.errorCode)
  }
  const slow = c.active
  const via = c.voters.find((id) => id !== slow.id)!
  let hasStalled = false
  slow.components!.loader.subscribe((_delta, { topics }) => {
    if (hasStalled || !topics.byName.has('first')) return
    hasStalled = true
    // A pause would not hold back what the running callback sends.
    c.cut(slow.id, c.voters)
  })
  const first = create('first', via)
  await c.until(() => c.active !== slow, 'the controller is replaced while it applies the topic')
  await c.run(1000)
  c.heal()
  t.equal(await c.outcome(first), NONE)

  await c.run(1000)
  t.equal(await c.outcome(create('second', slow.id)), NONE)
  c.active.pause()
  t.equal(await c.outcome(create('third', slow.id), 12_000), NONE, 'the successor of a silent controller responds')
})
