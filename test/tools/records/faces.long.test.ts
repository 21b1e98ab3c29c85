// What a test writes and reads, in the process of the broker and through connect().
import { deepStrictEqual } from 'node:assert'
import * as fc from 'fast-check'
import t, { type Test } from 'tap'
import { type BrokerOptions, connect, type StoredMessage } from '../../../src/index.ts'
import { start } from '../controls/setup.ts'

const ID = 1234567890123456789n
const UUID = '123e4567-e89b-12d3-a456-426614174000'
const LONG_200 = Buffer.from('00000000000000c8', 'hex')
const FILES = 'test/fixtures/formats/formats.json'
const record = (name: string, fields: object) =>
  ({
    schema: { type: 'record', name, fields: Object.entries(fields).map(([name, type]) => ({ name, ...type })) },
  }) as const
const WITH_FAX = record('Customer', { id: { type: 'long' }, fax: { type: 'string' } })
const WITH_MAIL = record('Customer', { id: { type: 'long' }, mail: { type: 'string', default: '' } })
const bytesOf = (messages: readonly Pick<StoredMessage, 'bytes'>[]) => messages.map(({ bytes }) => bytes)

function warningsOf(t: Test): string[] {
  const warnings: string[] = []
  t.capture(process, 'emitWarning', (text: unknown) => void warnings.push(String(text)))
  return warnings
}

for (const where of ['in this process', 'through connect']) {
  const suffix = where.split(' ')[0]
  const open = async (t: Test, options: BrokerOptions = {}) => {
    const { broker } = await start(t, options.topics, { ...options, controls: 0 })
    const controls = where === 'through connect' ? connect(broker.controlsUrl) : broker
    const stored = async (topic: string) => bytesOf(await broker.messages(topic))
    return { broker, controls, stored }
  }

  t.test(`an object with a price, a UUID or a date is written as that object, ${where}`, async (t) => {
    const { broker, controls } = await open(t)
    const values = [
      { price: 19.99 },
      { id: UUID },
      { at: new Date(0) },
      { id: ID },
      6.02e23,
      '19.99',
      { a: '#0#1', b: 1n },
    ]
    await controls.topic('orders').produce(values.map((value) => ({ key: '1.5', value })))
    t.same(
      (await broker.messages('orders')).map(({ key, value }) => `${key} ${value}`),
      [
        '{"price":19.99}',
        `{"id":"${UUID}"}`,
        '{"at":"1970-01-01T00:00:00.000Z"}',
        `{"id":${ID}}`,
        '6.02e+23',
        '"19.99"',
        '{"a":"#0#1","b":1}',
      ].map((text) => `1.5 ${text}`),
    )
    await t.rejects(controls.produce('orders', [{ value: { id: Number(ID) } }]), /would lose digits/)
  })

  t.test(`plain JSON and the format json give every digit, ${where}`, async (t) => {
    const warnings = warningsOf(t)
    const [plain, small] = [`plain-${suffix}`, `small-${suffix}`]
    const { broker, controls } = await open(t, { formats: { exact: { value: 'json' } } })
    const text = `{"id":${ID},"n":10.0,"rate":0.12345678901234567890123,"$bigint":"5"}`
    for (const topic of [plain, 'exact']) await broker.produce(topic, [text, text])
    await broker.produce(small, ['{"card":"4111111111111111","rate":0.10000000000000001}'])
    const [guessed] = await controls.topic<{ n: number }>(plain).messages()
    const [exact] = await controls.topic<{ n: number }>('exact').messages()
    t.match(await controls.topic(small).messages(), [{ value: { card: '4111111111111111', rate: 0.1 } }])
    t.strictSame(guessed!.value, exact!.value)
    t.strictSame(exact!.value, { id: ID, n: 10, rate: '0.12345678901234567890123', $bigint: '5' })
    t.same(warnings, [])
    for (const message of [guessed!, exact!]) {
      await controls.topic(message.topic).produce([{ ...message, value: { ...message.value, more: 1 } }])
      t.equal((await broker.messages(message.topic))[2]!.value, text.replace('}', ',"more":1}'))
    }
  })

  t.test(`files of Protobuf and Avro, numbers and a partitioner need no registry, ${where}`, async (t) => {
    const order = {
      id: String(ID),
      price: { currency: 'EUR', amount: 19.99 },
      ref: UUID,
      at: '2026-01-31T18:30:00.250Z',
      name: 'Müller',
    }
    const topics = { orders: { partitions: 6, seed: [{ key: 200, value: order }] } }
    const { broker, controls, stored } = await open(t, { formats: FILES, topics })
    await controls.topic('orders').produce([{ key: 200n, value: { ...order, id: ID, at: new Date(order.at) } }])
    await controls.produce('orders', [{ key: '200', value: JSON.stringify(order) }])
    const read = await controls.topic('orders').waitForMessages(3)
    t.strictSame(
      read.map(({ key, value, partition }) => [key, value, partition]),
      Array(3).fill([200, order, read[0]!.partition]),
    )
    t.same((await stored('orders'))[1], { key: LONG_200, value: read[0]!.bytes.value, headers: [] })
    t.equal(read[0]!.bytes.value![0], 8)
    t.match(await broker.report(), /key 200 {2}value {"id":"1234567890123456789"/)
    const payment = { id: ID, price: order.price }
    await controls.produce('payments', [{ key: UUID, value: payment }])
    t.match(await controls.messages('payments', { decode: true }), [{ key: UUID, value: payment }])
    await t.rejects(
      controls.produce('orders', [{ key: 'a', value: null }]),
      /record 1: the key cannot be encoded by the format long/,
    )
    await controls.produce('payments', [Buffer.from('poison')])
    await t.rejects(
      controls.topic('payments').messages(),
      /value at offset 1 of payments-0 cannot be decoded: it does not fit the format payment.avsc/,
    )
  })

  t.test(`a copy keeps the bytes and the headers that were not changed, ${where}`, async (t) => {
    const warnings = warningsOf(t)
    const { controls, stored } = await open(t)
    const headers = [
      { key: 'a', value: Buffer.from('1') },
      { key: 'n', value: LONG_200 },
      { key: 'a', value: null },
      { key: 'b', value: Buffer.from('1') },
    ]
    const original = { key: LONG_200, value: Buffer.from('{ "cents": 500 }'), headers }
    await controls.produce('dlt', [original])
    const [text] = await controls.messages('dlt')
    const [message] = await controls.topic<{ cents: number }>('dlt').messages()
    await controls.topic('same').produce([message!, { ...message! }])
    await controls.produce('same', [message!, text!, { ...text!, timestamp: undefined }] as never)
    t.same(await stored('same'), Array(5).fill(original))
    await controls.produce('edited', [{ ...text!, value: 'x', headers: { ...text!.headers, b: '2', c: '3' } }])
    message!.value!.cents = 5
    await controls.produce('edited', [message as never])
    t.same(await stored('edited'), [
      {
        key: LONG_200,
        value: Buffer.from('x'),
        headers: [...headers.slice(0, 3), { key: 'b', value: Buffer.from('2') }, { key: 'c', value: Buffer.from('3') }],
      },
      { ...original, value: Buffer.from('{"cents":5}') },
    ])
    t.same(warnings, [])
  })

  t.test(
    `a copy keeps its schema version, unless the change or the topic needs another schema, ${where}`,
    async (t) => {
      const schemas = {
        'customers-value': [WITH_FAX, WITH_MAIL],
        'flat-value': record('Flat', { id: { type: 'long' } }),
      }
      const formats = { packed: { value: 'msgpack' } } as const
      const { controls, stored } = await open(t, { schemaRegistry: { schemas }, formats })
      const ids = async (topic: string) => (await stored(topic)).map(({ value }) => value![4])
      const customers = controls.topic<object>('customers')
      await customers.produce([{ value: { id: ID, fax: '1' }, valueVersion: 1 }])
      const [old] = await customers.messages()
      await customers.produce([
        old!,
        { ...old!, value: { ...old!.value, fax: '2' } },
        { ...old!, value: { id: 1, mail: 'a' } },
      ])
      t.same(await ids('customers'), [1, 1, 1, 2])
      await controls
        .topic('dlt')
        .produce([old!, { ...old!, value: { id: 1, fax: '' } }, { ...old!, value: { other: 1 } }])
      t.same(
        (await controls.topic('dlt').messages()).map(({ value }) => value),
        [old!.value, { id: 1, fax: '' }, { other: 1 }],
      )
      await controls.topic('packed').produce([old!])
      t.strictSame((await controls.topic('packed').messages())[0]!.value, old!.value)
      await controls.topic('raw').produce([{ value: { id: 7 } }])
      await controls.topic('flat').produce(await controls.topic('raw').messages())
      t.same(await ids('flat'), [3])
      await t.rejects(
        customers.produce([{ value: {}, valueVersion: 3 }]),
        /has no version 3 of the subject customers-value/,
      )
      await t.rejects(controls.produce('raw', [{ value: {}, valueVersion: 1 }]), /"valueVersion" needs "valueSubject"/)
    },
  )

  t.test(`a copy to another broker takes the schema id of that broker, ${where}`, async (t) => {
    const other = record('Other', { age: { type: 'long' }, name: { type: 'string' } })
    const text = { schema: '"string"' }
    const first = await open(t, { schemaRegistry: { schemas: { 'in-value': WITH_FAX, 'in-key': text } } })
    const second = await open(t, { schemaRegistry: { schemas: { other, 'in-value': WITH_FAX, 'in-key': text } } })
    await first.controls.topic('in').produce([{ key: 'k', value: { id: 1, fax: 'a' } }])
    await second.controls.topic('in').produce(await first.controls.topic('in').messages())
    t.match(await second.controls.topic('in').messages(), [{ key: /^k$/, value: { id: 1, fax: 'a' } }])
  })

  t.test(`what a test says beside a message is not taken for the original, ${where}`, async (t) => {
    warningsOf(t)
    const schemas = { 'avro-key': { schema: '"string"' }, 'avro-value': WITH_FAX }
    const formats = { exact: { key: 'bytes', value: 'json' } } as const
    const { broker, controls } = await open(t, { schemaRegistry: { schemas }, formats })
    const last = async (topic: string) => (await broker.messages(topic)).at(-1)!
    await controls.produce('ids', [
      { value: `[${ID},${ID + 1n}]`, headers: { __value_schema_id: Buffer.of(0, 0, 0, 0, 2) } },
    ])
    const [ids] = await controls.topic<bigint[]>('ids').messages()
    await controls.topic('ids').produce([{ ...ids!, value: ids!.value!.slice(1) }])
    t.equal((await last('ids')).value, `[${ID + 1n}]`)
    await controls.produce('ids', [{ ...ids, bytes: { ...ids!.bytes, value: Buffer.from('B') } } as never])
    const mutated = await last('ids')
    t.equal(mutated.value, 'B')
    mutated.bytes.value![0]!++
    await controls.produce('ids', [mutated])
    t.equal((await last('ids')).value, 'C')
    await controls.topic('exact').produce([{ key: 'user', value: [ID] }])
    const [exact] = await controls.topic('exact').messages()
    await controls.topic('exact').produce([{ ...exact!, value: [String(ID)] }])
    t.match(await last('exact'), { key: 'user', value: `["${ID}"]` })
    await controls.topic('avro').produce([{ key: 17, value: { id: 1, fax: '' } }])
    const [avro] = await controls.topic('avro').messages()
    t.equal(avro!.key, '17')
    await t.rejects(controls.topic('avro').produce([{ ...avro!, value: { bad: 1 } }]), /has no field "bad"/)
    await t.rejects(controls.produce('avro', [{ ...avro, value: { bad: 1 } } as never]), /has no field "bad"/)
    await controls.produce('other', [{ ...avro, value: { summary: 1 } } as never])
    t.equal((await last('other')).value, '{"summary":1}', 'a topic without a subject takes JSON')
    await controls.produce('avro', [{ ...avro, value: '{"bad":1}' } as never])
    t.equal((await last('avro')).value, '{"bad":1}', 'a poison pill is text')
    await t.resolves(controls.produce('long', [{ value: Array(100_001).fill(1) }]))
  })

  t.test(`a stated subject encodes a whole family of topics, and takes JavaScript's own types, ${where}`, async (t) => {
    const logical = (type: string, logicalType: string, more = {}) => ({ type: { type, logicalType, ...more } })
    const event = record('Event', {
      mass: { type: 'double' },
      size: { type: 'double' },
      data: { type: 'bytes' },
      day: logical('int', 'date'),
      ref: logical('fixed', 'uuid', { name: 'Ref', size: 16 }),
      sum: logical('bytes', 'big-decimal'),
      id: { type: 'long' },
    })
    const formats = { 'shop.*': { value: { subject: 'com.shop.Event' } } }
    const { controls } = await open(t, { schemaRegistry: { schemas: { 'com.shop.Event': event } }, formats })
    const value = {
      mass: 6.02e23,
      size: 10n ** 18n,
      data: Buffer.from([255]),
      day: new Date('1970-01-03'),
      ref: UUID,
      sum: '-12.50',
      id: String(ID),
    }
    const events = controls.topic<object>('shop.events')
    await events.produce([{ value }])
    const [read] = await events.messages()
    t.strictSame(read!.value, { ...value, size: 1e18, data: 'ÿ', day: 2, id: ID })
    await events.produce([{ ...read!, value: { ...read!.value, day: 3 } }])
    t.match((await events.messages())[1]!.value, { size: 1e18, day: 3 })
    await controls.produce('shop.events', [Buffer.from('{}')])
    await t.rejects(events.messages(), /offset 2 of shop.events-0 cannot be decoded: it has no schema id/)
  })

  t.test(
    `Protobuf without the indexes of its message is read with a warning, and edited in that form, ${where}`,
    async (t) => {
      const warnings = warningsOf(t)
      const topic = `carts-${suffix}`
      const schema = 'syntax = "proto3"; message Cart { string sku = 1; } message Other { int32 n = 1; }'
      const { controls, stored } = await open(t, { schemaRegistry: { schemas: { Cart: { schema } } } })
      await controls.produce(topic, [
        Buffer.from('00000000010a0161', 'hex'),
        { value: { n: 1 }, valueSubject: 'Cart', valueMessage: 'Other' },
      ])
      const read = await controls.topic<object>(topic).messages()
      t.same(
        read.map(({ value }) => value),
        [{ sku: 'a' }, { n: 1 }],
      )
      t.match(warnings, [/lacks the indexes of its message, as @kafkajs\/confluent-schema-registry/])
      await controls.topic(topic).produce([
        { ...read[0]!, value: { sku: 'b' } },
        { ...read[1]!, value: { n: 2 } },
      ])
      t.same(
        (await stored(topic)).slice(2).map(({ value }) => Buffer.from(value!).toString('hex')),
        ['00000000010a0162', '000000000102020802'],
      )
    },
  )
}

t.test('the other languages get every digit, with and without a registry', async (t) => {
  for (const schemaRegistry of [false, { schemas: { WITH_FAX } }]) {
    const formats = { stated: { key: 'long', value: { subject: 'WITH_FAX' } } } as const
    const { broker } = await start(t, {}, { schemaRegistry, formats, controls: 0 })
    const decoded = async (topic: string) =>
      (await fetch(`${broker.controlsUrl}/topics/${topic}/messages?format=decoded`)).text()
    await broker.produce('plain', [`{ "id": ${ID}, "n": 10.0 }`])
    t.match(await decoded('plain'), `"key":null,"value":{"id":${ID},"n":10},`)
    if (!schemaRegistry) continue
    await broker.produce('plain', ['4711', { value: { id: ID, fax: '' }, valueSubject: 'WITH_FAX' }])
    t.match(await decoded('plain'), new RegExp(`"value":"4711".*"value":{"id":"${ID}"`))
    await broker.produce('stated', [{ key: ID, value: { id: ID, fax: '' } }])
    t.match(await decoded('stated'), `"key":${ID},"value":{"id":${ID},`)
  }
})

t.test(
  'the same call writes the same bytes on both faces, and a record that is written again is unchanged',
  async (t) => {
    warningsOf(t)
    const formats = {
      'json.*': { key: 'json', value: 'json' },
      'msgpack.*': { key: 'bytes', value: 'msgpack' },
    } as const
    const { broker } = await start(t, {}, { formats, controls: 0 })
    const faces = { local: broker, remote: connect(broker.controlsUrl) }
    const text = fc.oneof(fc.string({ unit: 'grapheme' }), fc.uuid(), fc.double().map(String))
    const double = fc
      .double({ noNaN: true, min: -1e300, max: 1e300 })
      .filter((one) => Math.abs(one) < 2 ** 53 || Math.abs(one) >= 1e21)
    const leaf = fc.oneof(
      text,
      double,
      fc.integer(),
      fc.bigInt(-(2n ** 63n), 2n ** 63n),
      fc.boolean(),
      fc.constant(null),
      fc.date({ noInvalidDate: true }),
    )
    const name = fc.oneof(
      fc.string().filter((one) => one !== '__proto__'),
      fc.nat().map(String),
    )
    const { data } = fc.letrec((tie) => ({
      data: fc.oneof(
        { maxDepth: 3 },
        leaf,
        fc.array(tie('data'), { maxLength: 3 }),
        fc.dictionary(name, tie('data'), { maxKeys: 3 }),
      ),
    }))
    const bytes = fc.uint8Array({ maxLength: 9 })
    const headers = fc.array(fc.record({ key: fc.constantFrom('a', 'b', '7'), value: fc.oneof(bytes, data) }), {
      maxLength: 4,
    })
    const drawn = fc.record({ key: fc.oneof(bytes, data), value: fc.oneof(bytes, data), headers })
    const property = fc.property(
      fc.constantFrom('plain', 'json', 'msgpack'),
      fc.boolean(),
      drawn,
      async (kind, isTyped, one) => {
        await broker.clear()
        const results = []
        for (const [face, controls] of Object.entries(faces)) {
          const topic = `${kind}.${face}`
          const write = (records: readonly unknown[]) =>
            isTyped ? controls.topic(topic).produce(records as never) : controls.produce(topic, records as never)
          const refusal = await write([one]).then(
            () => undefined,
            (error: Error) => error.message,
          )
          const stored = refusal === undefined ? bytesOf(await broker.messages(topic)) : []
          results.push({ refusal, stored })
          if (refusal !== undefined) continue
          // Drawn bytes need not fit a format.
          const read = [
            ...(await controls.messages(topic)),
            ...(await controls
              .topic(topic)
              .messages()
              .catch(() => [])),
          ]
          await write(read.map((message) => ({ ...message })))
          deepStrictEqual(bytesOf(await broker.messages(topic)), Array(1 + read.length).fill(stored[0]))
        }
        deepStrictEqual(results[0], results[1])
      },
    )
    await t.resolves(fc.assert(property, { numRuns: 150 }))
  },
)
