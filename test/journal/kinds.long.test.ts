import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { startCluster } from '../../src/index.ts'
import { batchOf, TestBroker } from '../api/harness.ts'
import { ShareConsumer, SMALL_STATE, setGroupConfigs, TOPIC } from '../api/share-harness.ts'
import { consume } from '../tools/findings/setup.ts'
import { follow, kafkaOf, producerOf } from './setup.ts'

t.test('in development', async (t) => {
  const config = { ...SMALL_STATE, 'transaction.state.log.num.partitions': 1 }
  const test = await TestBroker.start(t, { topics: { orders: 1, [TOPIC]: 1, sums: 1 }, config })
  const { broker } = test
  const journal = await follow(t, broker.bootstrapServers)

  t.test('a producer that never writes, and one for each record, show as such', async (t) => {
    await (await producerOf(t, kafkaOf(broker.bootstrapServers, 'hasty'))).disconnect()
    await journal.sees('hasty disconnected, without having written or read')
    for (const _ of [1, 2]) {
      const producer = await producerOf(t, kafkaOf(broker.bootstrapServers, 'wasteful'))
      await producer.send('orders', 1)
      await producer.disconnect()
      await journal.sees('wasteful disconnected')
    }
    await journal.sees('wasteful wrote 1 record to orders-0, offset 1, on a new connection')
  })

  t.test('a reader outside of groups, and its seek', async () => {
    await test.fetch('orders', 0, 1)
    await test.fetch('orders', 0, 0)
    await journal.sees('client test moved in orders-0 from 2 to 0')
    await journal.sees('client test received orders-0, offsets 0 to 1')
  })

  t.test('a Fetch cannot hide by a broker epoch, or flood the journal by naming a partition again', async (t) => {
    const topicId = await test.createTopic('twice')
    await test.produce('twice', 0, batchOf(['a', 'b']))
    const partitions = [0, 2, 0, 2, 1].map((fetchOffset) => ({ partition: 0, fetchOffset, partitionMaxBytes: 999 }))
    const fetch = {
      replicaState: { replicaId: -1, replicaEpoch: 0n },
      maxWaitMs: 0,
      minBytes: 0,
      forgottenTopicsData: [],
    }
    await test.send(API_KEY.FETCH, 16, { ...fetch, topics: [{ topicId, partitions }] })
    t.same(
      (await journal.past()).filter((line) => /^client test .* twice-0/.test(line)),
      ['client test began twice-0 at 1', 'client test received twice-0, offset 1'],
    )
  })

  t.test('a reader that is stuck at an offset has its repeats counted', async (t) => {
    await test.createTopic('stuck')
    await test.produce('stuck', 0, batchOf(['a']))
    for (let i = 0; i < 30; i++) await test.fetch('stuck', 0, 0)
    const repeats = await broker.activity.events({ topic: 'stuck', kind: 'repeated' })
    t.equal(
      repeats.reduce((sum, { count }) => sum + count, 0),
      29,
    )
    t.match(repeats[0]!.text, /^client test received offset 0 again, \d+ times, in stuck-0$/)
    t.equal((await broker.activity.events({ topic: 'stuck', kind: 'received' })).length, 2)
  })

  t.test('refusals merge', async (t) => {
    for (const _ of [1, 2, 3]) await test.produce('orders', 7, batchOf(['v']))
    t.ok((await journal.past()).includes('test got UNKNOWN_TOPIC_OR_PARTITION for Produce of orders, 3 times'))
  })

  t.test('a share group receives and acknowledges', async () => {
    await setGroupConfigs(test.wire, { 'share.auto.offset.reset': 'earliest' })
    await test.produce(TOPIC, 0, batchOf(['a', 'b', 'c']))
    const worker = await new ShareConsumer(await test.connect(), 'one').join()
    await worker.fetch()
    await worker.acknowledge('0-2:1,1,3')
    await journal.sees('workers received jobs-0, offsets 0 to 2')
    await journal.sees('workers accepted jobs-0, offsets 0 to 1')
    await journal.sees('workers rejected jobs-0, offset 2')
  })

  t.test('transactions end, and their markers are no records', async (t) => {
    const producer = kafkaOf(broker.bootstrapServers, 'adder').producer({ transactionalId: 'tx' })
    t.teardown(() => producer.disconnect())
    await producer.connect()
    const begin = async () => {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'sums', messages: [{ value: '1' }] })
      return transaction
    }
    await (await begin()).commit()
    await journal.sees('adder wrote 1 record to sums-0, offset 0, in transaction tx')
    await journal.sees('adder initialized the transactional id tx')
    await journal.sees('adder committed transaction tx')
    await begin()
    await test.fetch('sums', 0, 0, { isolationLevel: 1, minBytes: 1, maxWaitMs: 30_000 })
    await journal.sees('client test received sums-0, offset 0')
    await broker.clock.advance(120_000)
    await journal.sees('transaction tx timed out, and was aborted')
  })

  t.test('a member whose session ends is expelled', async (t) => {
    await consume(t, kafkaOf(broker.bootstrapServers, 'app'), 'orders', { autoCommit: false })
    await journal.sees('billing received orders-0, offsets 0 to 1')
    await broker.clock.advance(120_000)
    await journal.sees(
      /^billing: client app was removed from the group, with offsets 0 to 1 of orders-0 not committed: sent no heartbeat/,
    )
  })

  t.test('a member without partitions is told why', async (t) => {
    const kafka = kafkaOf(broker.bootstrapServers, 'idle')
    for (const _ of [1, 2]) await consume(t, kafka, 'orders', { groupId: 'crowd' })
    await journal.sees(/^crowd: .* no partition. The group has 2 members for 1 partition of orders$/)
    const hasty = kafka.consumer({ groupId: 'hasty' })
    t.teardown(() => hasty.disconnect())
    await hasty.run({ eachMessage: async () => {} })
    await journal.sees('hasty: client idle joined, and got no partition. It subscribes to no topic')
  })

  t.test('topics grow and go', async () => {
    const topics = [{ name: 'sums', count: 3, assignments: null }]
    await test.send(API_KEY.CREATE_PARTITIONS, 3, { topics, timeoutMs: 9000, validateOnly: false })
    await journal.sees('topic sums now has 3 partitions')
    await test.send(API_KEY.DELETE_TOPICS, 5, { topicNames: ['sums'], timeoutMs: 9000 })
    await journal.sees('topic sums was deleted')
  })
})

t.test('production keeps the rare events of a cluster, and says what it leaves out', async (t) => {
  const config = {
    'odradek.profile': 'production',
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 1,
  }
  const cluster = await startCluster({ brokers: 2, topics: { orders: 1 }, config })
  t.teardown(() => cluster.stop())
  await cluster.moveLeader('orders', 0, 1)
  const journal = await follow(t, cluster.bootstrapServers)
  await (await producerOf(t, kafkaOf(cluster.bootstrapServers))).send('orders', 2)
  await consume(t, kafkaOf(cluster.bootstrapServers), 'orders')
  await journal.sees('billing began orders-0 at 0, the start, since it has no commit')
  await cluster.moveLeader('orders', 0, 2)
  await journal.sees(/^broker 2 leads orders-0 in place of broker 1/)
  t.same(journal.lines().filter((line) => /created|notes no/.test(line)).length, 2, 'each is said once for the cluster')
  t.same(
    journal.events.filter(({ kind }) => ['connected', 'wrote', 'received', 'committed'].includes(kind)),
    [],
  )
})
