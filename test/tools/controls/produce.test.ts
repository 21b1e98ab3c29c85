import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import t from 'tap'
import { ConfigError, startBroker } from '../../../src/index.ts'
import { start, valuesOf } from './setup.ts'

const BYTES = Buffer.from([0, 0xff, 0xfe])

t.test(
  'binary data, repeated headers, timestamps and tombstones can be written and read back with broker.produce() and broker.messages(), and with the HTTP control API',
  async (t) => {
    const { broker } = await start(t, { a: 1 }, { controls: 0 })
    await broker.produce('a', [
      { key: BYTES, value: { n: 1 }, headers: { h: ['x', BYTES] }, timestamp: new Date(2000) },
      { key: 'k', value: null, timestamp: 1000 },
    ])
    const [first, second] = await broker.messages('a')
    const headers = [Buffer.from('x'), BYTES].map((value) => ({ key: 'h', value }))
    t.strictSame(first!.bytes, { key: BYTES, value: Buffer.from('{"n":1}'), headers })
    // messages() returns the messages of a partition in offset order, so this message is second although it has the
    // older timestamp.
    const plain = { topic: 'a', partition: 0, offset: 1, timestamp: new Date(1000), key: 'k', value: null, headers: {} }
    // A message also has its raw data in the property `bytes`, which deepEqual ignores because it is not enumerable.
    assert.deepEqual(second, plain)

    const url = (topic: string) => `${broker.controlsUrl}/topics/${topic}/messages`
    const records = await (await fetch(`${url('a')}?format=records`)).json()
    t.match(records, [
      { key: 'AP/+', keyEncoding: 'base64' },
      { key: 'k', value: null },
    ])
    const response = await fetch(url('created'), { method: 'POST', body: JSON.stringify({ records }) })
    t.same(
      await response.json(),
      [0, 1].map((offset) => ({ partition: 0, offset })),
    )
    t.strictSame((await broker.messages('created'))[0]!.bytes, first!.bytes)
  },
)

t.test('a record with a key goes to the partition that Kafka clients choose for that key', async (t) => {
  const { broker, kafka } = await start(t, { a: 7 })
  const records = ['a', 'bb', 'order-17', 'ü'].map((key) => ({ key, value: 'x' }))
  const produced = await broker.produce('a', records)
  const producer = kafka.producer()
  await producer.connect()
  for (const [i, record] of records.entries())
    t.match(await producer.send({ topic: 'a', messages: [record] }), [{ partition: produced[i]!.partition }])
  await producer.disconnect()
})

t.test('no record is written if one of the records is invalid', async (t) => {
  const config = { 'cleanup.policy': 'compact', 'max.message.bytes': 1000 }
  const { broker } = await start(t, { a: { config } })
  const good = { key: 'k', value: 'x'.repeat(600) }
  for (const [wrong, message] of [
    [{ ...good, partition: 1 }, /^produce, record 2: topic a has no partition 1/],
    [{ value: 'x' }, /needs a key$/],
    [{ key: 'k', value: 'x'.repeat(1000) }, /raise max.message.bytes/],
    [{ ...good, timestamp: Date.now() + 1e9 }, /raise message.timestamp.after.max.ms/],
    [{ ...good, kye: 'k' }, /did you mean "key"/],
  ] as const)
    await t.rejects(broker.produce('a', [good, wrong as typeof good]), { message })
  t.match(await broker.produce('a', [good, good]), [{ offset: 0 }, { offset: 1 }], 'large lists take several batches')
})

t.test(
  "a topic's initial records are loaded from its seed file at the first start and by broker.reset(), but not at a restart",
  async (t) => {
    const dir = t.testdir()
    const seed = join(dir, 'seed.jsonl')
    const options = { dataDir: join(dir, 'data'), topics: { a: { seed } } }
    writeFileSync(seed, '\ufeff{"value":"a"}\r\n\r\n{"value":"b","partition":2}\r\n', 'utf16le')
    await (await startBroker(options)).stop()
    await using broker = await startBroker(options)
    t.same(valuesOf(await broker.messages('a')), ['a', 'b'])
    await broker.produce('a', ['c'])
    await broker.reset()
    t.same(valuesOf(await broker.messages('a')), ['a', 'b'])
    writeFileSync(seed, '{"value":"a"}\n{"value":')
    const error = await startBroker({ topics: options.topics }).catch((cause) => cause)
    t.ok(error instanceof ConfigError)
    t.match(error.message, /seed\.jsonl, line 2 is not JSON/)
  },
)

t.test(
  'an old seed outlasts the default retention, and causes a warning with a retention that the user has set',
  async (t) => {
    const written = t.capture(process.stderr, 'write', () => true)
    const seed = [
      { key: 'k', value: 'new' },
      { key: 'k', value: 'old', timestamp: 1000 },
    ]
    const topics = {
      lifted: { seed: seed.slice(1) },
      expiring: { seed, config: { 'retention.ms': 604_800_000 } },
      kept: { seed, config: { 'retention.ms': -1 } },
      compacted: { seed, config: { 'cleanup.policy': 'compact' } },
      recent: { seed: ['new', { value: 'without a time', timestamp: -1 }] },
    }
    await using broker = await startBroker({ topics })
    await broker.reset()
    const lines = written().map(({ args }) => String(args[0]))
    t.equal(lines.length, 1)
    t.match(lines[0], /seed of topic expiring, record 2 is older than retention\.ms/)
    await broker.clock.advance('10m')
    t.same(valuesOf(await broker.messages('lifted')), ['old'])
  },
)

t.test('concurrent produce() calls append their records in call order, even if one of the calls fails', async (t) => {
  const { broker } = await start(t, { orders: {} })
  const long = broker.produce('orders', Array(5000).fill('a'))
  const failing = t.rejects(broker.produce('orders', [{ value: 'b', partition: 9 }]), { message: /no partition 9/ })
  t.strictSame(await broker.produce('orders', ['c']), [{ partition: 0, offset: 5000 }])
  t.strictSame((await long).at(-1), { partition: 0, offset: 4999 })
  await failing
})

t.test('a field whose content JSON drops is refused, unless it has a JSON form of its own', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  for (const [record, message] of [
    [{ key: [new Set([1])], value: 'a' }, /^produce, record 1: the field "0" of "key" has a Set/],
    [{ value: { tags: new Map([['a', 1]]) } }, /the field "tags" of "value" has a Map, of which JSON keeps nothing/],
    [{ value: { order: { lines: Promise.resolve() } } }, /the field "lines" of "value" has a promise: await it first/],
    [{ value: 'a', headers: { a: new Error('b') } }, /"headers\[0\].value" has an Error/],
  ] as const)
    await t.rejects(broker.produce('orders', [record as never]), { message })
  const tags = Object.assign(new Map([['a', 1]]), { toJSON: () => ({ a: 1 }) })
  await broker.produce('orders', [{ value: { tags, empty: {}, url: new URL('a:b') } }])
  t.match(await broker.messages('orders'), [{ value: '{"tags":{"a":1},"empty":{},"url":"a:b"}' }])
})

t.test('a key, a value or headers of which JSON would keep nothing are refused', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  const circle: Record<string, unknown> = {}
  circle.self = circle
  for (const [record, message] of [
    [{ value: Promise.resolve({ cents: 5 }) }, /record 1: "value" has a promise: await it first$/],
    [Promise.resolve({ value: 'a' }), /"record" has a promise/],
    [{ value: new Map([['a', 1]]) }, /"value" has a Map, of which JSON keeps nothing/],
    [{ key: new Set([1]), value: 'a' }, /"key" has a Set/],
    [{ value: [1].values() }, /"value" has an Array Iterator/],
    [{ value: runInNewContext('new Map([[1, 2]])') }, /"value" has a Map/],
    [{ value: 'a', headers: new Map([['a', 'b']]) }, /"headers" has a Map/],
    [{ value: 'a', headers: new Headers({ a: 'b' }) }, /"headers" has a Headers/],
    [{ value: circle }, /"value" has a circular reference/],
  ] as const)
    await t.rejects(broker.produce('orders', [record as never]), { name: 'TypeError', message })
  await t.rejects(broker.produce('orders', Promise.resolve([]) as never), /got a promise: await it first/)

  class Empty {}
  const healthy = [
    {},
    [],
    new Empty(),
    new Date(0),
    { url: new URL('http://a/') },
    JSON.parse('{"then":"later"}'),
    Object.create(null),
  ]
  await broker.produce(
    'orders',
    healthy.map((value) => ({ value })),
  )
  t.same(
    (await broker.messages('orders')).map(({ value }) => value),
    healthy.map((value) => JSON.stringify(value)),
  )
})
