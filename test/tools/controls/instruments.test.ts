import t from 'tap'
import { until } from '../../until.ts'
import { QUICK, start, valuesOf } from './setup.ts'

t.test(
  'if a producer writes to two topics and gets injected errors for one of them, it retries and both writes succeed',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 1, other: 1 })
    const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { topic: 'orders', times: 2 })
    // kafkajs retries the whole request, including the topic that succeeded. Idempotence keeps that topic from getting
    // duplicates.
    const producer = kafka.producer({ idempotent: true })
    await producer.connect()
    const sent = await producer.sendBatch({
      topicMessages: ['orders', 'other'].map((topic) => ({ topic, messages: [{ value: 'x' }] })),
    })
    await producer.disconnect()
    t.same(sent.map(({ topicName, baseOffset }) => [topicName, baseOffset]).sort(), [
      ['orders', '0'],
      ['other', '0'],
    ])
    t.equal(fault.hits, 2)
    t.same(broker.faults.list(), [], 'a fault ends after `times` requests')
  },
)

t.test(
  'a consumer reads all records despite injected errors, an injected delay and an injected disconnect',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 1 })
    const producer = kafka.producer()
    await producer.connect()
    await producer.send({ topic: 'orders', messages: ['a', 'b', 'c'].map((value) => ({ value })) })
    await producer.disconnect()
    const faults = [
      broker.faults.error('Fetch', 'NOT_LEADER_OR_FOLLOWER', { topic: 'orders', partition: 0, times: 1 }),
      broker.faults.delay('Fetch', 50, { times: 1 }),
      broker.faults.disconnect('Heartbeat', { times: 1 }),
      broker.faults.error('JoinGroup', 'COORDINATOR_LOAD_IN_PROGRESS', { times: 1 }),
    ]
    const consumer = kafka.consumer({ groupId: 'readers', ...QUICK })
    await consumer.connect()
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    const values: string[] = []
    await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) })
    await Promise.all(faults.map((fault) => fault.hit()))
    await until(() => values.length >= 3)
    await consumer.disconnect()
    t.same(values, ['a', 'b', 'c'])
  },
)

t.test(
  'clock.advance() ages a record written just before the call, but not a record written just after it',
  async (t) => {
    const config = { 'retention.ms': 3_600_000 }
    const { broker } = await start(t, { before: { config }, after: { config } })
    // The test repeats, so that some timestamps fall into the same millisecond as the call.
    for (let round = 0; round < 50; round++) {
      await broker.produce('before', ['old'])
      await broker.clock.advance('2h')
      t.same(await broker.messages('before'), [])
      await broker.clock.advance('2h')
      await broker.produce('after', ['new'])
      await broker.clock.advance('1m')
      t.same(valuesOf(await broker.messages('after')), ['new'])
    }
  },
)

t.test('advancing the clock by a week applies retention and expires sessions', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const [producer, consumer, admin] = [
    kafka.producer(),
    kafka.consumer({ groupId: 'readers', ...QUICK }),
    kafka.admin(),
  ]
  await Promise.all([producer.connect(), consumer.connect(), admin.connect()])
  await producer.send({ topic: 'orders', messages: [{ value: 'old' }] })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  const joins: number[] = []
  consumer.on(consumer.events.GROUP_JOIN, () => joins.push(broker.clock.now.getTime()))
  await consumer.run({ eachMessage: async () => {} })
  await until(() => joins.length >= 1)
  const before = broker.clock.now.getTime()
  await broker.clock.advance('8d')
  t.ok(broker.clock.now.getTime() - before >= 8 * 86_400_000)
  const { low, high } = (await admin.fetchTopicOffsets('orders'))[0]!
  t.same([low, high], ['1', '1'])
  // The member's session has expired, so the member joins the group again.
  await until(() => joins.length >= 2)
  await Promise.all([producer.disconnect(), consumer.disconnect(), admin.disconnect()])
})

t.test(
  'the methods that inject faults or advance the clock reject invalid arguments with a helpful error message',
  async (t) => {
    const { broker } = await start(t, {})
    const { faults, clock } = broker
    // @ts-expect-error
    t.throws(() => faults.error('produce', 'NOT_ENOUGH_REPLICAS'), {
      message: 'there is no API produce; did you mean Produce?',
    })
    // @ts-expect-error
    t.throws(() => faults.error('Produce', 'NOT_ENOUGH_REPLICA'), { message: /did you mean NOT_ENOUGH_REPLICAS\?$/ })
    // @ts-expect-error
    t.throws(() => faults.error('Prod', 'NOT_ENOUGH_REPLICAS'), {
      message: 'there is no API Prod; did you mean Produce?',
    })
    t.throws(() => faults.error('Produce', { topic: 'x' } as never), {
      message: 'the name of an error must be a string',
    })
    // @ts-expect-error
    t.throws(() => faults.error('Produce', 'BROKEN_CHAIR'), {
      message: /^there is no error BROKEN_CHAIR; the errors are UNKNOWN_SERVER_ERROR, OFFSET_OUT_OF_RANGE, /,
    })
    t.throws(() => faults.delay('Produce', 1, { topics: 'x' } as never), {
      message: /^a fault has no option topics; the options are topic/,
    })
    t.throws(() => faults.delay('Fetch', 10, { partition: 1 }), { message: 'a fault for a partition needs its topic' })
    await t.rejects(clock.advance('a week'), { message: /such as 90s, 2h or 7d; got a week$/ })
    await t.rejects(clock.advance(-1), { message: 'a clock cannot be set back' })
  },
)

t.test('the controls option lets another process reset the broker over HTTP', async (t) => {
  const { broker } = await start(t, ['orders'], { controls: 0, logLevel: 'error' })
  broker.faults.delay('Produce', 1)
  const response = await fetch(`${broker.controlsUrl}/reset`, { method: 'POST' })
  t.equal(response.status, 200)
  t.same(broker.faults.list(), [])
  t.equal((await start(t, {})).broker.controlsUrl, undefined)
})

t.test(
  'waitForGroup resolves with a stable group, and waitForMessages resolves with the produced messages',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 2 })
    const consumer = kafka.consumer({ groupId: 'readers', ...QUICK })
    await consumer.connect()
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: async () => {} })
    t.match(await broker.waitForGroup('readers'), {
      groupId: 'readers',
      state: 'Stable',
      members: [{ clientId: 'kafkajs' }],
    })
    const waiting = broker.waitForMessages('orders', 2)
    const producer = kafka.producer({ transactionalId: 't', idempotent: true, maxInFlightRequests: 1 })
    await producer.connect()
    const messages = [
      { partition: 1, key: 'k', value: 'a', headers: { h: 'x' }, timestamp: '2000' },
      { partition: 0, value: null, timestamp: '1000' },
    ]
    for (const isCommitted of [false, true]) {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'orders', messages })
      await (isCommitted ? transaction.commit() : transaction.abort())
    }
    t.same(
      (await waiting).map(({ partition, offset, key, value, headers }) => ({ partition, offset, key, value, headers })),
      [
        { partition: 0, offset: 2, key: null, value: null, headers: {} },
        { partition: 1, offset: 2, key: 'k', value: 'a', headers: { h: 'x' } },
      ],
      'without the aborted ones',
    )
    await Promise.all([producer.disconnect(), consumer.disconnect()])
    await t.rejects(broker.waitForMessages('orders', 3, { timeoutMs: 20 }), {
      message: 'topic orders has 2 of 3 records after 20 ms',
    })
    await t.rejects(broker.waitForGroup('readers', { timeout: 1 } as never), {
      message: 'there is no option timeout; the options are timeoutMs, signal, members, service',
    })
    await t.rejects(broker.waitForMessages('orders', undefined as never), { message: /needs a number of records/ })
    await t.rejects(broker.messages('nope'), { message: 'there is no topic nope; the topics are orders' })
  },
)

t.test(
  'broker.reset() removes all records, groups and injected faults, but keeps the topics that the broker was started with',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 2 }, { logLevel: 'error' })
    const [producer, consumer, admin] = [
      kafka.producer(),
      kafka.consumer({ groupId: 'readers', ...QUICK }),
      kafka.admin(),
    ]
    await Promise.all([producer.connect(), consumer.connect(), admin.connect()])
    await admin.createTopics({ topics: [{ topic: 'more' }] })
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    await consumer.run({ eachMessage: async () => {} })
    await broker.waitForGroup('readers')
    await consumer.disconnect()
    broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS')
    await broker.reset()
    t.same((await admin.listTopics()).sort(), ['__consumer_offsets', 'orders'])
    t.same((await admin.listGroups()).groups, [])
    t.same(await broker.messages('orders'), [])
    await producer.send({ topic: 'orders', messages: [{ value: 'b' }] })
    t.match(await broker.messages('orders'), [{ offset: 0, value: 'b' }])
    await Promise.all([producer.disconnect(), admin.disconnect()])
  },
)

t.test(
  'restoring a snapshot brings back the topics, the records at their original offsets, and the committed offsets of groups',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 2 })
    const [producer, admin] = [kafka.producer(), kafka.admin()]
    await Promise.all([producer.connect(), admin.connect()])
    t.teardown(() => Promise.all([producer.disconnect(), admin.disconnect()]))
    const send = (value: string) => producer.send({ topic: 'orders', messages: [{ value, partition: 1 }] })
    for (const value of ['a', 'b', 'c']) await send(value)
    // kafkajs can delete records only after it has loaded the metadata of the topic. This call loads the metadata.
    await admin.fetchTopicOffsets('orders')
    await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 1, offset: '1' }] })
    await admin.setOffsets({ groupId: 'readers', topic: 'orders', partitions: [{ partition: 1, offset: '2' }] })
    await broker.snapshot('filled')

    await admin.createTopics({ topics: [{ topic: 'other' }] })
    await send('d')
    await broker.reset()
    t.same(await broker.messages('orders'), [])
    for (let times = 0; times < 2; times++) {
      await broker.restore('filled')
      t.same(
        (await broker.messages('orders')).map(({ offset, value }) => [offset, value]),
        [
          [1, 'b'],
          [2, 'c'],
        ],
      )
      t.notOk((await admin.listTopics()).includes('other'))
      const [committed] = await admin.fetchOffsets({ groupId: 'readers', topics: ['orders'] })
      t.match(
        committed!.partitions.find(({ partition }) => partition === 1),
        { offset: '2' },
      )
      const [sent] = await send('next')
      t.equal(sent!.baseOffset, '3')
    }
    await t.rejects(broker.restore('else'), { message: 'there is no snapshot else; the snapshots are filled' })
  },
)

t.test(
  'a snapshot is refused while a transaction is open, and existing producers can still produce after a snapshot is restored',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 1 })
    const [producer, transactional] = [
      kafka.producer({ idempotent: true }),
      kafka.producer({ transactionalId: 't', idempotent: true, maxInFlightRequests: 1 }),
    ]
    await Promise.all([producer.connect(), transactional.connect()])
    const send = (value: string) => producer.send({ topic: 'orders', messages: [{ value }] })
    const inTransaction = async (value: string) => {
      const transaction = await transactional.transaction()
      await transaction.send({ topic: 'orders', messages: [{ value }] })
      return transaction
    }
    const values = async () => (await broker.messages('orders')).map(({ offset, value }) => `${offset} ${value}`)
    await (await inTransaction('aborted')).abort()
    await send('a')
    await (await inTransaction('b')).commit()
    t.same(await values(), ['2 a', '3 b'], 'a committed transaction is there at once')
    await broker.clock.advance('1d')
    await broker.snapshot()

    await send('c')
    const open = await inTransaction('d')
    await t.rejects(broker.snapshot(), {
      message: 'orders-0 has an open transaction: commit or abort it before a snapshot',
    })
    await open.commit()
    await broker.restore()
    await send('e')
    await (await inTransaction('f')).commit()
    t.same(await values(), ['2 a', '3 b', '5 e', '6 f'])

    await broker.clock.advance('8d')
    await broker.restore()
    t.ok(broker.clock.now.getTime() - Date.now() < 2 * 86_400_000, 'the clock shows the time of the snapshot')
    await broker.clock.advance('5d')
    t.same(await values(), ['2 a', '3 b'], 'records are as old as they were')
    await Promise.all([broker.reset(), broker.reset()])
    t.ok(broker.clock.now.getTime() - Date.now() < 3_600_000, 'reset sets the clock to the real time')
    await Promise.all([producer.disconnect(), transactional.disconnect()])
  },
)

t.test('a member that gets an injected UNKNOWN_MEMBER_ID joins again at once', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const consumer = kafka.consumer({ groupId: 'readers', ...QUICK })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  const { members } = await broker.waitForGroup('readers')
  await broker.faults.error('Heartbeat', 'UNKNOWN_MEMBER_ID', { times: 1 }).hit()
  const joined = await broker.waitForGroup('readers')
  t.equal(joined.members.length, 1)
  t.not(joined.members[0]!.memberId, members[0]!.memberId)
  await consumer.disconnect()
})

t.test('a test can look up the requests, clients and rebalances that the broker has seen', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const producer = kafka.producer()
  await producer.connect()
  broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 })
  await producer.send({ topic: 'orders', messages: [{ value: 'x' }] })
  t.match(broker.activity.requests({ api: 'Produce' }), [
    { clientId: 'kafkajs', error: 'NOT_ENOUGH_REPLICAS', version: 7 },
    { clientId: 'kafkajs', error: null },
  ])
  t.match(broker.activity.clients(), [{ clientId: 'kafkajs', address: /^127\.0\.0\.1:\d+$/, software: null }])
  const consumer = kafka.consumer({ groupId: 'readers', ...QUICK })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  await broker.waitForGroup('readers')
  await Promise.all([consumer.disconnect(), producer.disconnect()])
  t.match(broker.activity.groupEvents('readers'), [
    { event: 'join', reason: /^member kafkajs-\S+ joined$/ },
    { event: 'rebalance', reason: /^member kafkajs-\S+ joined$/ },
    { event: 'rebalance', reason: /^left: member kafkajs-/ },
  ])
  t.same(broker.activity.producers(), [])
})
