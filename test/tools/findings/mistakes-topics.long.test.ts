import t from 'tap'
import { SimilarNames } from '../../../src/tools/findings/similar-names.ts'
import { start } from '../controls/setup.ts'
import { consume, fetched, impatient, KEEP_SESSIONS, kindsOf, onlyFinding, producerOf, send } from './setup.ts'

t.test('the health checks report a long-open transaction once it blocks a read_committed consumer', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  const producer = await producerOf(t, kafka, { transactionalId: 'checkout', transactionTimeout: 900_000 })
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', messages: [{ value: 'a' }] })
  await broker.clock.advance('8m')
  t.same(await kindsOf(broker), [], 'nobody reads')
  await consume(t, kafka, 'orders')
  t.match(await onlyFinding(t, broker), {
    kind: 'open-transaction',
    transactionalId: 'checkout',
    summary: /open for 8 minutes, and holds up the readers of orders/,
  })
  await transaction.commit()
  const next = await producer.transaction()
  await next.send({ topic: 'orders', messages: [{ value: 'b' }] })
  await fetched(broker)
  await broker.clock.advance('1m', KEEP_SESSIONS)
  t.same(await kindsOf(broker), [], 'a young transaction')
})

t.test(
  'the health checks report a hot partition if most records of a topic have the same key, unless the topic is compacted',
  async (t) => {
    const table = { partitions: 4, config: { 'cleanup.policy': 'compact' } }
    const { broker, kafka } = await start(t, { clicks: { partitions: 4 }, burst: { partitions: 4 }, table })
    const producer = await producerOf(t, kafka)
    const many = <T>(make: (index: number) => T) => Array.from({ length: 1200 }, (_, index) => make(index))
    await producer.send({ topic: 'table', messages: many(() => ({ key: 'total', value: 'x' })) })
    await producer.send({ topic: 'burst', messages: many(() => ({ value: 'x', partition: 2 })) })
    await producer.send({
      topic: 'clicks',
      messages: many((i) => ({ key: i % 10 ? 'guest' : `user-${i}`, value: 'x' })),
    })
    t.match(await onlyFinding(t, broker), {
      kind: 'hot-partition',
      topic: 'clicks',
      summary: /has 9\d% of the records/,
      evidence: [/together have 1,200 records/, /recent records have the key "guest"/],
    })
  },
)

const withKey = (key: string | null, length: number, partition = 0) =>
  Array.from({ length }, () => ({ key, value: 'x', partition }))

t.test(
  'one of two partitions is hot only if it has at least 1,000 records and five times as many as the other',
  async (t) => {
    const two = { partitions: 2 }
    const { broker, kafka } = await start(t, { hot: two, small: two, spread: two, single: { partitions: 1 } })
    const producer = await producerOf(t, kafka)
    await producer.send({ topic: 'single', messages: withKey('guest', 1000) })
    await producer.send({ topic: 'small', messages: withKey('guest', 999) })
    await producer.send({ topic: 'spread', messages: [...withKey('alice', 201), ...withKey('guest', 1000, 1)] })
    await producer.send({ topic: 'hot', messages: [...withKey('alice', 200), ...withKey('guest', 1000, 1)] })
    t.same(
      (await broker.findings()).map(({ summary }) => summary),
      ['Partition 1 has 83% of the records of topic hot.'],
    )
  },
)

t.test('a large partition is hot only if more than half of its last 500 records have the same key', async (t) => {
  const { broker, kafka } = await start(t, { half: { partitions: 3 }, most: { partitions: 3 } })
  const producer = await producerOf(t, kafka)
  await producer.send({ topic: 'half', messages: [...withKey('guest', 750), ...withKey(null, 250)] })
  await producer.send({ topic: 'most', messages: [...withKey(null, 749), ...withKey('guest', 251)] })
  t.same(
    (await broker.findings()).map(({ topic, evidence }) => [topic, evidence[1]]),
    [['most', '251 of 500 recent records have the key "guest".']],
  )
})

t.test('the health checks report that compaction is overdue if a transaction stays open in the topic', async (t) => {
  const config = { 'cleanup.policy': 'compact', 'segment.ms': 1000 }
  const { broker, kafka } = await start(t, { prices: { config }, healthy: { config } })
  const producer = await producerOf(t, kafka, { transactionalId: 'pricing', transactionTimeout: 900_000 })
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'prices', messages: [{ key: 'k', value: '1' }] })
  await broker.produce('healthy', [{ key: 'k', value: '1' }])
  await broker.clock.advance('10s')
  await broker.clock.advance('12m')
  const finding = await onlyFinding(t, broker)
  t.match(finding, { kind: 'compaction-behind', topic: 'prices', evidence: [/11 minutes/, /open transaction/] })
  await transaction.commit()
  await broker.clock.advance('1m')
  t.same(await kindsOf(broker), [])
})

t.test('the health checks report that compaction is overdue if the log cleaner is off', async (t) => {
  const prices = { config: { 'cleanup.policy': 'compact', 'segment.ms': 1000 } }
  const { broker, kafka } = await start(t, { prices }, { config: { 'log.cleaner.enable': false }, logLevel: 'error' })
  await (await producerOf(t, kafka)).send({ topic: 'prices', messages: [{ key: 'k', value: '1' }] })
  await broker.clock.advance('10s')
  await broker.clock.advance('12m')
  t.match(await onlyFinding(t, broker), { kind: 'compaction-behind', advice: /log.cleaner.enable=true/ })
})

t.test(
  'topic names count as similar if they differ in case, separators, a plural or one typo, but not if they form a series such as orders-1 and orders-2',
  async (t) => {
    const areTwins = (pair: string) => new SimilarNames([pair.split(' ')[0]!]).of(pair.split(' ')[1]!).length === 1
    const twins = [
      'orders Orders',
      'user-events user_events',
      'userEvents user.events',
      'order orders',
      'eu.payments eu.paymnets',
    ]
    const others = ['orders-1 orders-2', 'orders-v1 orders-v2', 'orders-eu orders-us', 'topicA topicB', 'topica topicb']
    others.push('orders orders-dlq', 'input output', 's-1-11 s-11-1', 'test-a3f9 test-a3e9', 'orders orders')
    t.same(
      twins.filter((pair) => !areTwins(pair)),
      [],
    )
    t.same(others.filter(areTwins), [])
  },
)

t.test('a topic name is similar to its plural if the singular has at least three letters', async (t) => {
  const names = new SimilarNames(['jobs', 'user', 'ids'])
  t.same(names.of('job'), ['jobs'])
  t.same(names.of('users'), ['user'])
  t.same(names.of('id'), [])
})

t.test('a wrong character in a topic name counts as a typo only in a word of at least five letters', async (t) => {
  const names = new SimilarNames(['stock', 'cart', 'shard-10000'])
  t.same(names.of('stack'), ['stock'])
  t.same(names.of('part'), [])
  t.same(names.of('shard-20000'), [])
})

t.test(
  'if a producer writes to a missing topic, the health checks suggest an existing topic with a similar name',
  async (t) => {
    const { broker } = await start(t, { payments: {} }, { config: { 'auto.create.topics.enable': false } })
    await t.rejects(send(await producerOf(t, impatient(broker)), 'paymnets'))
    await broker.clock.advance('15s')
    t.match(await onlyFinding(t, broker), { kind: 'missing-topic', clientId: 'shop', advice: /^Use payments/ })
  },
)

t.test(
  'the health checks report a producer that auto-creates a topic by misspelling the name of a topic that is in use',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    const producer = await producerOf(t, kafka)
    await send(producer, 'orders')
    await consume(t, kafka, 'orders')
    await send(producer, 'oredrs')
    await broker.clock.advance('15s', KEEP_SESSIONS)
    const summary = 'Client kafkajs has created topic oredrs, which no consumer reads, beside topic orders.'
    t.match(await onlyFinding(t, broker), { kind: 'twin-topic', topic: 'oredrs', summary })
  },
)

t.test('the health checks report an application that creates a new producer for each record', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  for (let record = 0; record < 20; record++) {
    const producer = await producerOf(t, kafka)
    await send(producer, 'orders')
    await producer.disconnect()
  }
  t.match(await onlyFinding(t, broker), { kind: 'producer-per-record', clientId: 'kafkajs' })
})

t.test(
  'the health checks report records whose timestamps are in seconds instead of milliseconds, even after retention has deleted the records',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await send(await producerOf(t, kafka), 'orders', { timestamp: '1750000000' })
    await broker.clock.advance('15m')
    t.same(await broker.messages('orders'), [])
    const evidence = [/1970-01-21 for Kafka.*In seconds it is 2025-06-15/, /^Retention by time/]
    t.match(await onlyFinding(t, broker), { kind: 'timestamps-in-seconds', topic: 'orders', evidence })
  },
)
