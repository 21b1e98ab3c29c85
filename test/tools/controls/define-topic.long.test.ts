// Topics of defineTopic, in the process of the broker and through connect().
import assert from 'node:assert'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import {
  type BrokerOptions,
  connect,
  defineTopic,
  type StandardSchema,
  startBroker,
  type TopicOf,
} from '../../../src/index.ts'
import { scriptsLoadedByBroker } from '../../loaded-scripts.ts'
import { start } from './setup.ts'

/** Its bytes begin like a schema id, and are no JSON. */
const cents = {
  encode: async (order: { cents: number }) => Uint8Array.of(0, 0, 0, 0, 9, order.cents),
  decode(bytes: Buffer) {
    if (bytes.length !== 6) throw new Error('not an order')
    return { cents: bytes[5]! }
  },
}
const schemaOf = <Input, Output>(convert: (input: Input) => Output | undefined): StandardSchema<Input, Output> => ({
  '~standard': {
    validate: (input) => {
      const value = convert(input as Input)
      return value === undefined ? { issues: [{ message: 'no fit' }] } : { value }
    },
  },
})
const hexOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('hex')
const orders = defineTopic('orders', { partitions: 6, partitioner: 'crc32', key: 'long', value: cents })
const CENTS_SCHEMA = { schema: { type: 'record', name: 'Order', fields: [{ name: 'cents', type: 'int' }] } }

for (const where of ['in this process', 'through connect']) {
  const open = async (t: Test, options: BrokerOptions) => {
    const { broker } = await start(t, options.topics, { ...options, controls: 0 })
    const stored = async (name: string) =>
      (await broker.messages(name)).map(({ bytes }) => [hexOf(bytes.key), hexOf(bytes.value)])
    return { broker, stored, controls: where === 'through connect' ? connect(broker.controlsUrl) : broker }
  }

  t.test(`a key with quotes is not read as the key without them, ${where}`, async (t) => {
    const { broker, controls } = await open(t, { topics: ['ids', 'numbers'] })
    const read = (name: string, fits: (key: unknown) => boolean) =>
      controls.topic(defineTopic(name, { key: schemaOf((key) => (fits(key) ? key : undefined)) })).messages()
    await broker.produce(
      'ids',
      ['o-1', '"o-1"'].map((key) => ({ key, value: '1' })),
    )
    await t.rejects(
      read('ids', (key) => key === 'o-1'),
      /key at offset 1 of ids-0 does not fit/,
    )
    t.same(
      (await read('ids', (key) => typeof key === 'string')).map(({ key }) => key),
      ['o-1', '"o-1"'],
    )
    await broker.produce('numbers', [{ key: '17', value: '1' }])
    t.match(await read('numbers', (key) => typeof key === 'number'), [{ key: 17 }])
  })

  for (const topic of [orders, 'orders:6'])
    t.test(
      `a definition is followed by a broker that ${topic === orders ? 'has' : 'lacks'} it, ${where}`,
      async (t) => {
        // Neither a subject nor a format of the broker touches the bytes of a codec.
        const schemaRegistry = { schemas: { 'orders-value': CENTS_SCHEMA } }
        const formats = { orders: { value: 'uuid' } } as const
        const { controls, stored } = await open(t, { topics: [topic, 'other'], schemaRegistry, formats })
        const [written] = await controls.topic(orders).produce([{ key: 3, value: { cents: 5 }, headers: { a: 'b' } }])
        t.equal(written!.partition, 3, 'by the hash of librdkafka')
        const [read] = await controls.topic(orders).waitForMessages(({ value }) => value.cents === 5)
        t.match(read, { key: 3, value: { cents: 5 }, headers: { a: 'b' } })
        await controls.topic(orders).produce([{ ...read!, value: { cents: 6 } }, read!])
        t.same(
          await stored('orders'),
          ['05', '06', '05'].map((last) => ['0000000000000003', `0000000009${last}`]),
        )
      },
    )

  t.test(`an error of a codec and a tombstone name their place, ${where}`, async (t) => {
    const plain = defineTopic('plain', { value: cents })
    const { broker, controls, stored } = await open(t, { topics: [plain, 'users'] })
    const values = [
      { cents: 1 },
      {
        get cents(): number {
          throw new Error('no cents')
        },
      },
    ]
    await t.rejects(controls.topic(plain).produce(values.map((value) => ({ value }))), {
      message: 'produce, record 2 for plain: the codec of the value has failed: no cents',
    })
    const lazy = defineTopic('plain', { value: { ...cents, encode: () => ({}) as never } })
    await t.rejects(
      controls.topic(lazy).produce([{ value: { cents: 1 } }]),
      /must return a Uint8Array from encode, got Object/,
    )
    t.same(await stored('plain'), [])
    await broker.produce('plain', ['a'])
    await t.rejects(controls.topic(plain).waitForMessages(1), {
      message: 'the value at offset 0 of plain-0 cannot be decoded by its codec: not an order',
    })
    const users = defineTopic('users', { value: cents, tombstones: true })
    await controls.topic(users).produce([{ key: 'a', value: null }])
    t.match(await controls.topic(users).messages(), [{ key: 'a', value: null }])
    await t.rejects(
      controls.topic({ ...users, tombstones: false }).messages(),
      /offset 0 of users-0 is null.*tombstones: true/,
    )
  })

  t.test(`Standard Schemas check and convert keys and values, although they have encode, ${where}`, async (t) => {
    const key = schemaOf((one: { id: number }) => (one.id === undefined ? undefined : `user ${one.id}`))
    const value = Object.assign(
      schemaOf((text: string) => (text ? new Date(text) : undefined)),
      cents,
    )
    const logins = defineTopic('logins', { key, value })
    const { broker, controls } = await open(t, { topics: [logins] })
    await broker.produce('logins', [{ key: '{ "id": 1 }', value: '"2026-01-31"' }])
    const [read] = await controls.topic(logins).messages()
    t.match(read, { key: 'user 1', value: new Date('2026-01-31') })
    await controls.topic(logins).produce([read as never, { key: { id: 2 }, value: '2026-02-01' }])
    t.same(
      (await broker.messages('logins')).slice(1).map((one) => [one.key, one.value]),
      [
        ['{ "id": 1 }', '"2026-01-31"'],
        ['{"id":2}', '"2026-02-01"'],
      ],
    )
    await t.rejects(controls.topic(logins).produce([{ key: {} as never, value: '2026' }]), /the key does not fit/)
    await broker.produce('logins', ['null'])
    await t.rejects(
      controls.topic(logins).messages(),
      /the value at offset 3 of logins-0 has bytes that stand for null/,
    )
  })

  t.test(`a write creates the topic of a definition that is not listed, ${where}`, async (t) => {
    const stock = defineTopic('stock', { partitions: 3, config: { 'cleanup.policy': 'compact' } })
    const { controls } = await open(t, { config: { 'auto.create.topics.enable': false } })
    const writes = [1, 2].map((value) => controls.topic(stock).produce([{ key: 'a', value, partition: 2 }]))
    t.match(await Promise.all(writes), [[{ offset: 0 }], [{ offset: 1 }]])
    await t.rejects(controls.topic(stock).produce([{ value: 1 }]), /compacted topic needs a key/)
    await t.rejects(
      controls.topic({ ...stock, name: 'b', config: { a: 1 } }).produce([{ value: 1 }]),
      /could not be created/,
    )
  })

  t.test(`an encode that never ends holds up no other broker, and ends with the test, ${where}`, async (t) => {
    const encode = (order: { cents: number }) =>
      order.cents === 0 ? new Promise<never>(() => {}) : cents.encode(order)
    const stuck = defineTopic('stuck', { value: { ...cents, encode } })
    const [{ controls }, other] = [await open(t, { topics: [stuck] }), await open(t, {})]
    for (const control of ['clear', 'reset'] as const) {
      const writes = [0, 1].map((cents) =>
        controls
          .topic(stuck)
          .produce([{ value: { cents } }])
          .catch(String),
      )
      await other.controls.topic(stuck).produce([{ value: { cents: 1 } }])
      await controls[control]()
      for (const write of writes) t.match(await write, `had not ended at ${control}()`)
      await controls.topic(stuck).produce([{ value: { cents: 2 } }])
      t.match(await controls.topic(stuck).messages(), [{ value: { cents: 2 } }])
    }
  })

  t.test(`each method that takes a topic takes a definition, ${where}`, async (t) => {
    const { controls } = await open(t, { topics: [orders, 'other'] })
    const typed: TopicOf<typeof orders> = controls.topic(orders)
    await controls.produce(orders, [{ key: 3, value: { cents: 5 } }])
    await controls.produce('other', ['a'])
    t.strictSame(await controls.messages(orders, { latest: true }), await typed.messages())
    t.match(await controls.waitForMessages(orders, ({ value }) => value.cents === 5), [{ key: 3 }])
    t.match(await controls.activity.events({ topic: orders, kind: 'wrote' }), [{ topic: 'orders' }])
    t.match(await controls.waitForPartition(orders, 5), { topic: 'orders', leader: 1 })
    await controls.moveLeader(orders, 0, 1)
    await controls.waitForIdle({ ignoreTopics: [orders, 'other'], quietMs: 0 })
    await t.rejects(controls.waitForNoLag('billing', { topics: [orders], timeoutMs: 0 }), /no offset in orders-3/)
    const fault = await controls.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { topic: orders })
    t.match(fault.description, /for topic orders$/)
    await fault.remove()
    await controls.clear({ topics: [orders] })
    t.same([(await typed.messages()).length, (await controls.messages('other')).length], [0, 1])
  })

  t.test(`a file and a subject of a definition need no formats in the broker, ${where}`, async (t) => {
    const file = join(t.testdir({ 'a.proto': 'syntax = "proto3"; message A { int32 cents = 1; }' }), 'a.proto')
    const [byFile, byId] = [defineTopic('a', { value: { file } }), defineTopic('b', { value: { subject: 'shop' } })]
    const { broker, controls, stored } = await open(t, {
      schemaRegistry: { schemas: { shop: CENTS_SCHEMA } },
      formats: { c: { key: 'long' } },
    })
    t.capture(process, 'emitWarning')
    await broker.produce('a', [Buffer.from('08011007', 'hex')])
    const [read] = await controls.topic(byFile).messages()
    await controls.topic(byFile).produce([{ ...read!, value: { cents: 2 } }])
    t.same((await stored('a'))[1], [null, '08021007'], 'a copy keeps its unknown field')
    await controls.topic(byId).produce([{ value: { cents: 2 } }, read!])
    t.same(await stored('b'), [
      [null, '000000000104'],
      [null, '000000000102'],
    ])
    t.match(await controls.topic(byId).messages(), [{ value: { cents: 2 } }, { value: { cents: 1 } }])
    await broker.produce('b', ['{}'])
    await t.rejects(controls.topic(byId).messages(), /offset 2 of b-0 has no schema id/)
    await broker.produce('c', [{ key: 1, value: 1 }])
    await t.rejects(controls.topic(defineTopic('c')).messages(), /is not text: give defineTopic the option key/)
  })
}

t.test('a listed definition creates and seeds its topic, and adds to the formats', async (t) => {
  const seeded = defineTopic('orders', {
    key: 'long',
    value: cents,
    config: { 'retention.ms': -1 },
    seed: [{ key: 17, value: { cents: 5 }, partition: 2, timestamp: 0 }],
  })
  const { broker } = await start(t, [seeded], { formats: { '*': { value: 'bytes' } } })
  await broker.reset()
  t.match(await broker.topic(seeded).messages(), [{ key: 17, value: { cents: 5 }, partition: 2 }])
  t.match(await broker.messages('orders', { decode: true }), [{ key: 17, value: Buffer.from('000000000905', 'hex') }])
})

t.test('a name beside its definition in the list adds to it, and may not contradict it', async (t) => {
  const stock = defineTopic('stock', { config: { 'cleanup.policy': 'compact' } })
  for (const topics of [
    ['stock:3', stock],
    [stock, 'stock:3'],
  ]) {
    const { broker } = await start(t, topics)
    await t.rejects(broker.produce('stock', [{ value: 'a', partition: 2 }]), /compacted topic needs a key/)
  }
  await t.rejects(
    startBroker({ topics: ['orders:3', orders] }),
    /its definition and its name in topics differ in partitions/,
  )
})

t.test('the other properties of a Standard Schema are not read, since those of ArkType may throw', async (t) => {
  const value = Object.defineProperty(
    Object.assign(
      () => {},
      schemaOf((one: number) => one),
    ),
    'encode',
    { get: () => assert.fail() },
  )
  const numbers = (await start(t)).broker.topic(defineTopic('numbers', { value }))
  await numbers.produce([{ value: 1 }])
  t.match(await numbers.messages(), [{ value: 1 }])
})

t.test('writes keep their order, and their bytes, with a slow codec that uses one buffer', async (t) => {
  const shared = Buffer.alloc(1)
  const encode = async (byte: number) => {
    for (let turn = byte; turn > 0; turn--) await new Promise(setImmediate)
    return shared.fill(byte)
  }
  const slow = defineTopic('slow', { value: { encode, decode: (bytes) => bytes[0]! } })
  const { broker } = await start(t, [slow])
  await Promise.all([[9, 8], [0]].map((bytes) => broker.topic(slow).produce(bytes.map((value) => ({ value })))))
  t.same(
    (await broker.topic(slow).messages()).map(({ value }) => value),
    [9, 8, 0],
  )
})

t.test('a wrong definition is refused before anything starts', async (t) => {
  t.strictSame(defineTopic('a', { partitions: 2 }), { name: 'a', partitions: 2 })
  const refusals: [unknown, RegExp][] = [
    [{ tombstone: true }, /defineTopic a: .*tombstone.*tombstones/],
    [{ tombstones: 'yes' }, /tombstones must be true or false/],
    [{ value: { encode() {} } }, /the codec of the value needs the two functions/],
    [{ key: { parse() {} } }, /key must be a format/],
    [3, /the options of defineTopic are an object/],
  ]
  for (const [options, message] of refusals) t.throws(() => defineTopic('a', options as never), message)
  const starts: [BrokerOptions, RegExp][] = [
    [
      { topics: [defineTopic('a', { key: 'lnog' as never })] },
      /topic a, key: "lnog" is not known; did you mean "long"/,
    ],
    [
      { topics: [orders], formats: { orders: { key: 'int' } } },
      /topic orders: its definition and formats differ in key/,
    ],
    [{ topics: { orders } as never }, /belongs in a list/],
  ]
  for (const [options, message] of starts) await t.rejects(startBroker(options), { name: 'ConfigError', message })
})

t.test('a broker without formats loads no code for formats or for the records of definitions', async (t) => {
  const code =
    /defined-|topics-file|load-formats|records\/serdes|schema-(?:file|imports)\.|descriptor-set|protobuf|yaml/g
  t.same((await scriptsLoadedByBroker('index.ts', "await broker.topic('a').produce([{ value: 1 }])")).match(code), null)
  const defined = "await broker.topic({ name: 'a' }).produce([{ value: 1 }])"
  t.same((await scriptsLoadedByBroker('index.ts', defined)).match(code), ['defined-'])
})
