import t, { type Test } from 'tap'
import { connect } from '../../../src/entry/library/connect.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import type { StoredMessage, TestControls } from '../../../src/tools/controls/controls.ts'
import { defineTopic } from '../../../src/tools/controls/define-topic.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { clientOf, start, valuesOf } from './setup.ts'

const LONG = { timeoutMs: 60_000 }

/** Waits for `count` records, and lets the test see which ones the wait has read. */
function watch(broker: Pick<TestControls, 'waitForMessages'>, count: number, latest = false) {
  const seen = new Set<string | null>()
  const test = ({ value }: StoredMessage) => seen.add(value) && value !== 'other'
  const found = broker.waitForMessages('orders', test, { ...LONG, count, latest }).then(valuesOf)
  return { found, hasRead: (value: string) => until(() => seen.has(value)) }
}

t.test('a pending wait decodes each record once, and returns them in the order of messages', async (t) => {
  let decoded = 0
  const value = { encode: (n: number) => Buffer.from(`${n}`), decode: (bytes: Buffer) => [decoded++, Number(bytes)][1] }
  const definition = defineTopic('orders', { partitions: 3, value })
  const orders = (await start(t, [definition])).broker.topic(definition)
  const waiting = orders.waitForMessages(30, LONG)
  for (let n = 0; n < 30; n++) {
    await orders.produce([{ value: n, partition: n % 3, timestamp: Date.now() - ((n * 7919) % 100) * 1000 }])
    await until(() => decoded > n)
  }
  const found = await waiting
  t.equal(decoded, 30)
  t.strictSame(found, await orders.messages())
})

for (const isRemote of [false, true]) {
  const begin = async (t: Test, config = {}) => {
    const { broker } = await start(t, { orders: { config } }, { controls: 0 })
    return { broker, reader: isRemote ? connect(broker.controlsUrl) : broker }
  }
  const where = isRemote ? 'a wait through connect' : 'a wait'
  const keyed = (...values: string[]) => values.map((value) => ({ key: value, value }))

  for (const latest of [false, true])
    for (const change of ['clear', 'reset', 'truncate'] as const)
      t.test(`${where} forgets what a ${change} has removed${latest ? ', with latest' : ''}`, async (t) => {
        const { broker, reader } = await begin(t)
        await broker.produce('orders', [{ key: 'x', value: 'other' }])
        await broker.produce('orders', keyed('other'))
        const { found, hasRead } = watch(reader, 2, latest)
        await broker.produce('orders', keyed('a'))
        await hasRead('a')
        if (change !== 'truncate') await broker[change]()
        else await runCommand(['topics', 'truncate', 'orders', '-b', broker.bootstrapServers])
        await broker.produce('orders', keyed('b'))
        await hasRead('b')
        await broker.produce('orders', keyed('c'))
        t.same(await found, ['b', 'c'])
      })

  t.test(`${where} forgets what compaction has removed`, async (t) => {
    const { broker, reader } = await begin(t, { 'cleanup.policy': 'compact' })
    await broker.produce('orders', [...keyed('other', 'a'), { key: 'a', value: 'b' }])
    const { found, hasRead } = watch(reader, 3)
    await hasRead('b')
    await broker.clock.advance('8d')
    t.same(valuesOf(await broker.messages('orders')), ['other', 'b'])
    await broker.produce('orders', keyed('c'))
    await hasRead('c')
    await broker.produce('orders', keyed('d'))
    t.same(await found, ['b', 'c', 'd'])
  })

  t.test(`${where} finds an old record by a predicate whose variable is set later`, async (t) => {
    const { broker, reader } = await begin(t)
    await broker.produce(
      'orders',
      Array.from({ length: 1000 }, (_, n) => `${n}`),
    )
    let [wanted, looks] = ['', 0]
    const found = reader.waitForMessages('orders', ({ value }) => ++looks && value === wanted, LONG)
    await until(() => looks >= 1000)
    wanted = '999'
    t.same(valuesOf(await found), ['999'])
  })
}

t.test('a wait that succeeds at once calls its predicate once for each record', async (t) => {
  const { broker } = await start(t, ['orders'])
  await broker.produce('orders', ['a', 'a', 'b'])
  const seen = new Set<unknown>()
  const isFirst = ({ value }: StoredMessage) => seen.size < seen.add(value).size
  t.same(valuesOf(await broker.waitForMessages('orders', isFirst, { count: 2 })), ['a', 'b'])
})

t.test('the route of changes returns what is new, and everything for a cursor that it does not know', async (t) => {
  const { broker } = await start(t, ['orders'], { controls: 0 })
  const get = async (query = '') =>
    (await fetch(`${broker.controlsUrl}/topics/orders/changes${query}`)).json() as Promise<{ cursor: number }>
  await broker.produce('orders', ['a'])
  const first = await get()
  t.match(first, { isWhole: true, records: [{ value: 'a' }] })
  await broker.produce('orders', ['b'])
  t.match(await get(`?cursor=${first.cursor}`), { isWhole: false, records: [{ value: 'b' }] })
  t.match(await get(`?cursor=${first.cursor}`), { isWhole: true, records: [{ value: 'a' }, { value: 'b' }] })
})

t.test('a wait counts each record once across changes of the leader, and across a committed transaction', async (t) => {
  const cluster = await startCluster({ topics: { orders: { partitions: 1, replicationFactor: 3 } } })
  t.teardown(() => cluster.stop())
  const { found, hasRead } = watch(cluster, 5)
  for (const [value, leader] of [
    ['a', 2],
    ['b', 3],
    ['c', 2],
  ] as const) {
    await cluster.produce('orders', [value])
    await hasRead(value)
    await cluster.moveLeader('orders', 0, leader)
  }
  const producer = clientOf(cluster).producer({ transactionalId: 'billing' })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', messages: [{ value: 'd' }] })
  await cluster.produce('orders', ['e'])
  await transaction.commit()
  await producer.disconnect()
  t.same(await found, ['a', 'b', 'c', 'd', 'e'])
})
