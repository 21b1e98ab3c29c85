// The general rules, which know a symptom and not its cause, each beside the healthy cases that look like it.
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { batchOf, Wire } from '../../api/harness.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { start } from '../controls/setup.ts'
import {
  committer,
  connect,
  consume,
  every,
  fetched,
  impatient,
  KEEP_SESSIONS,
  kindsOf,
  onlyFinding,
  producerOf,
  send,
  staysHealthy,
  values,
} from './setup.ts'

t.test('a producer that keeps asking for a missing topic is reported, until the topic exists', async (t) => {
  const { broker } = await start(t, {}, { config: { 'auto.create.topics.enable': false } })
  const producer = await producerOf(t, impatient(broker))
  await every(broker, '1ms', 10, () => t.rejects(send(producer, 'orders')))
  t.same(await kindsOf(broker), [], 'a short burst of failures')
  await every(broker, '1m', 1, () => t.rejects(send(producer, 'orders')))
  t.match(await onlyFinding(t, broker), {
    summary: 'Client shop keeps getting UNKNOWN_TOPIC_OR_PARTITION for topic orders.',
    advice: /topics create/,
  })
  await every(broker, '5m', 1, () => t.rejects(send(producer, 'orders')))
  t.same(await kindsOf(broker), [], 'a periodic refresh')
  await t.rejects(send(producer, 'orders'))
  await runCommand(['topics', 'create', 'orders', '-b', broker.bootstrapServers])
  t.same(await kindsOf(broker), [])
})

t.test('the success of another client on the host hides no refusal', async (t) => {
  const { broker } = await start(t, { orders: {} }, { config: { 'auto.create.topics.enable': false } })
  const producer = await producerOf(t, impatient(broker))
  for (let times = 0; times < 4; times++) {
    await t.rejects(send(producer, 'payments'))
    await t.rejects(producerOf(t, impatient(broker, { ssl: true })))
  }
  await broker.clock.advance('1m')
  for (const clientId of ['other', 'shop']) {
    await send(await producerOf(t, impatient(broker, { clientId })), 'orders')
    t.match(await broker.findings(), [
      { summary: 'Client shop keeps getting UNKNOWN_TOPIC_OR_PARTITION for topic payments.' },
      { summary: /^A client on .* CONNECTION_CLOSED/, severity: 'warning' },
    ])
  }
})

t.test('a producer that refreshes a deleted topic a few times is no finding', async (t) => {
  const { broker } = await start(t, { orders: {} }, { config: { 'auto.create.topics.enable': false } })
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: batchOf(['v']) }] }]
  await wire.send(API_KEY.PRODUCE, 9, { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData })
  await runCommand(['topics', 'delete', 'orders', '-b', broker.bootstrapServers])
  await every(broker, '10s', 4, () => wire.send(API_KEY.METADATA, 8, { topics: [{ name: 'orders' }] }))
  t.same(await kindsOf(broker), [])
})

t.test('an error without a known remedy is reported while it lasts', async (t) => {
  const { broker } = await start(t, { orders: {} })
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  const write = (baseSequence: number) => {
    const records = batchOf(['v'], { producerId: 7, producerEpoch: 0, baseSequence })
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
    return wire.send(API_KEY.PRODUCE, 9, { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData })
  }
  await write(0)
  await every(broker, '10s', 10, () => write(5))
  t.match(await onlyFinding(t, broker), { kind: 'client-refused', summary: /OUT_OF_ORDER_SEQUENCE_NUMBER/ })
  await broker.clock.advance('1m')
  t.same(await kindsOf(broker), [])
})

for (const [name, config, advice] of [
  ['SASL', { sasl: { mechanism: 'plain', username: 'alice', password: 'secret' } }, /does not use SASL/],
  ['TLS', { ssl: true }, /match the listener/],
] as const) {
  t.test(
    `${name} at a plain port is reported beside a healthy client of that id and host, until it ends`,
    async (t) => {
      const { broker } = await start(t, { orders: {} })
      await every(broker, '10s', 3, () => t.rejects(producerOf(t, impatient(broker, config))))
      await send(await producerOf(t, impatient(broker)), 'orders')
      const severities = (await broker.findings()).map(({ severity }) => severity)
      t.same(severities, name === 'TLS' ? ['warning'] : [], 'it may be the same client, corrected')
      await every(broker, '10s', 1, () => t.rejects(producerOf(t, impatient(broker, config))))
      await send(await producerOf(t, impatient(broker)), 'orders')
      t.match(await onlyFinding(t, broker), { kind: 'client-refused', severity: 'error', advice })
      await broker.clock.advance(name === 'TLS' ? '6m' : '1m')
      t.same(await kindsOf(broker), [])
    },
  )
}

t.test(
  'consumers that keep taking over one group.instance.id are reported, although each succeeds at first',
  async (t) => {
    const { broker } = await start(t)
    const wire = await Wire.open(broker.port)
    t.teardown(() => wire.close())
    await (await connect(t, broker.port)).coordinator('billing')
    const ids = { groupId: 'billing', groupInstanceId: 'pod' }
    const join = async () => {
      const protocols = [{ name: 'any', metadata: Buffer.alloc(0) }]
      const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 }
      const { memberId, generationId } = await wire.send(API_KEY.JOIN_GROUP, 5, {
        ...ids,
        ...timeouts,
        memberId: '',
        protocolType: 'test',
        protocols,
      })
      await wire.send(API_KEY.SYNC_GROUP, 3, { ...ids, memberId, generationId, assignments: [] })
      return { ...ids, memberId, generationId }
    }
    let older = await join()
    await every(broker, '10s', 3, async () => {
      const newer = await join()
      for (const member of [older, newer]) await wire.send(API_KEY.HEARTBEAT, 3, member)
      older = newer
    })
    t.match(await onlyFinding(t, broker), { summary: /FENCED_INSTANCE_ID/, advice: /same group.instance.id/ })
  },
)

t.test('a client is reported once a quota has held it back for a minute', async (t) => {
  const { broker } = await start(t, { orders: {} })
  await runCommand(['quotas', 'set', 'producer_byte_rate=200', '--client-id', 'shop', '-b', broker.bootstrapServers])
  await send(await producerOf(t, impatient(broker)), 'orders', { value: Buffer.alloc(40_000) })
  t.same(await kindsOf(broker), [])
  await broker.clock.advance('1m')
  t.match(await onlyFinding(t, broker), { kind: 'client-throttled', clientId: 'shop' })
  await broker.clock.advance('5m')
  t.same(await kindsOf(broker), [])
})

t.test(
  'a group that commits in one partition is stuck in another, where it has fetched and never committed',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 2 })
    await broker.produce(
      'orders',
      [0, 1, 1].map((partition) => ({ value: 'x', partition })),
    )
    const commit = await committer(t, broker, kafka)
    await commit(1)
    await broker.clock.advance('15m', KEEP_SESSIONS)
    t.match(await onlyFinding(t, broker), { kind: 'group-stuck', partition: 1, offset: 0, advice: /--to-offset 1 / })
    await commit(2, 1)
    t.same(await kindsOf(broker), [])
  },
)

t.test('a group without any commit is stuck only while its fetches do not advance', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['a', 'b'] } })
  let isMended = false
  await consume(t, kafka, 'orders', { autoCommit: false, eachMessage: async () => void (await until(() => isMended)) })
  await fetched(broker)
  await broker.clock.advance('15m', KEEP_SESSIONS)
  t.match(await onlyFinding(t, broker), { summary: 'Group billing is stuck at or near offset 0 of orders-0.' })
  isMended = true
  await until(async () => (await kindsOf(broker)).length === 0)
  await staysHealthy(t, broker)
})

t.test('a group that began at the end owes no commit for older records, which another group has read', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 })
  await broker.produce('orders', [{ value: 'old', partition: 1 }])
  const consumer = await consume(t, kafka, 'orders', { fromBeginning: false })
  await fetched(broker)
  await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '0' }])
  await consume(t, kafka, 'orders', { groupId: 'audit' })
  await broker.waitForNoLag('audit')
  await staysHealthy(t, broker)
})

t.test('the position of a group without a commit is not that of another with its client id', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 })
  const write = () => broker.produce('orders', [{ value: 'x', partition: 1 }])
  let handled = 0
  await write()
  await (await committer(t, broker, kafka))(0)
  await consume(t, kafka, 'orders', { groupId: 'audit', fromBeginning: false, eachMessage: async () => void handled++ })
  await until(() => write().then(() => handled))
  await broker.waitForNoLag('audit')
  await broker.clock.advance('15m', KEEP_SESSIONS)
  t.match(await onlyFinding(t, broker), {
    summary: 'Group billing is stuck at or near offset 0 of orders-1.',
    offset: 0,
  })
})

t.test('no skip is offered if a group without a commit may have fetched ahead of its handler', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 })
  const write = () => broker.produce('orders', [{ value: 'x', partition: 1 }])
  let handled = 0
  const consumer = await consume(t, kafka, 'orders', { autoCommit: false, eachMessage: async () => void handled++ })
  await write()
  await until(() => handled === 1)
  await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '0' }])
  await write()
  await until(() => handled === 2)
  await new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve))
  consumer.seek({ topic: 'orders', partition: 1, offset: '1' })
  await until(() => handled === 3)
  await broker.clock.advance('15m', KEEP_SESSIONS)
  const { summary, advice, offset } = await onlyFinding(t, broker)
  t.match(summary, 'billing is stuck at or before')
  t.notMatch(advice, 'reset-offsets')
  t.equal(offset, undefined)
})

for (const [name, committedAt, kinds] of [
  ['only grows', (minute) => 5 * minute, ['lag-growing']],
  ['is large and steady', (minute) => 50 * minute, []],
  ['shrinks', (minute) => 60 * minute, []],
  ['grows between rare commits', (minute) => 300 + 350 * Math.floor(minute / 7), []],
] satisfies [string, (minute: number) => number, string[]][]) {
  t.test(`a lag that ${name} is ${kinds.length > 0 ? '' : 'not '}reported`, async (t) => {
    const { broker, kafka } = await start(t, { orders: { seed: values(300) } })
    const commit = await committer(t, broker, kafka)
    await every(broker, '1m', 13, async (minute) => {
      await broker.produce('orders', values(50))
      await commit(committedAt(minute))
    })
    t.same(await kindsOf(broker), kinds)
  })
}
