// No conversion turns different bytes into the same value, or a value into other bytes, in silence.
import { deepStrictEqual } from 'node:assert'
import { isUtf8 } from 'node:buffer'
import { join } from 'node:path'
import * as fc from 'fast-check'
import t, { type Test } from 'tap'
import { type BrokerOptions, connect, defineTopic, type StandardSchema } from '../../../src/index.ts'
import { exactText } from '../../../src/tools/records/exact-text.ts'
import { start } from '../controls/setup.ts'

const hexOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('hex')
const fromHex = (hex: string) => Buffer.from(hex.replaceAll(' ', ''), 'hex')
const schemaOf = <Input, Output>(convert: (input: Input) => Output): StandardSchema<Input, Output> => ({
  '~standard': { validate: (input) => ({ value: convert(input as Input) }) },
})

t.test('text tells all bytes apart, and is plain for UTF-8', async (t) => {
  const piece = fc.oneof(
    fc.uint8Array({ maxLength: 3 }),
    fc.string({ unit: 'binary' }).map((one) => Buffer.from(`${one}\ufffd`)),
  )
  const property = fc.property(fc.array(piece), (pieces) => {
    const bytes = Buffer.concat(pieces)
    const text = exactText(bytes)!
    const back = [...text].map((char) =>
      char.isWellFormed() ? Buffer.from(char) : Buffer.of(char.charCodeAt(0) - 0xdc00),
    )
    deepStrictEqual([Buffer.concat(back), text.isWellFormed()], [bytes, isUtf8(bytes)])
  })
  await t.resolves(fc.assert(property))
})

for (const where of ['in this process', 'through connect']) {
  const open = async (t: Test, options: BrokerOptions = {}) => {
    let warnings = ''
    t.capture(process, 'emitWarning')
    t.capture(process.stderr, 'write', (text: unknown) => {
      warnings += text
      return true
    })
    const { broker } = await start(t, options.topics, { ...options, controls: 0 })
    const last = async (name: string) => (await broker.messages(name)).at(-1)!
    const controls = where === 'through connect' ? connect(broker.controlsUrl) : broker
    return { broker, last, controls, warnings: () => warnings }
  }

  t.test(`a field of bytes takes only bytes, in each format, ${where}`, async (t) => {
    const folder = t.testdir({
      'a.proto': 'syntax = "proto3"; message A { bytes data = 1; }',
      'a.avsc': '{"type":"record","name":"A","fields":[{"name":"data","type":"bytes"}]}',
    })
    const formats = {
      proto: { key: { file: join(folder, 'a.proto') }, value: { file: join(folder, 'a.proto') } },
      avro: { key: { file: join(folder, 'a.avsc') }, value: { file: join(folder, 'a.avsc') } },
      msgpack: { key: 'msgpack', value: 'msgpack' },
      json: { key: 'json', value: 'json' },
    } as const
    const { broker, controls, last } = await open(t, { formats })
    for (const topic of ['proto', 'avro'])
      for (const data of [
        new ArrayBuffer(2),
        new Blob(['a']),
        Promise.resolve(Buffer.of(1)),
        {},
        { 0: 1 },
        Int16Array.of(1),
      ])
        for (const record of [{ value: { data } }, { key: { data }, value: null }])
          await t.rejects(controls.produce(topic, [record]), /cannot be encoded|the field "data" of/)
    const expected = { proto: '0a0201ff', avro: '0401ff', msgpack: '81a464617461c40201ff' }
    for (const [topic, hex] of Object.entries(expected))
      for (const data of [Buffer.of(1, 255), Uint8Array.of(1, 255)]) {
        await controls.produce(topic, [{ key: { data }, value: { data } }])
        t.same([(await last(topic)).bytes.key, (await last(topic)).bytes.value].map(hexOf), [hex, hex])
      }
    // Java and Go print bytes as Base64, and name those strings.
    const records = [{ value: '{"data":"Af8="}', valueEncoding: 'json', valueBase64s: ['Af8='] }]
    for (const [topic, hex] of Object.entries({ ...expected, json: hexOf(Buffer.from(records[0]!.value)) })) {
      await fetch(`${broker.controlsUrl}/topics/${topic}/messages`, {
        method: 'POST',
        body: JSON.stringify({ records }),
      })
      t.equal(hexOf((await last(topic)).bytes.value), hex)
    }
    await t.rejects(controls.produce('json', [{ value: { at: new Date('never') } }]), /an invalid date/)
  })

  t.test(`bytes that stand for null are not read as a tombstone, ${where}`, async (t) => {
    const formats = { packed: { value: 'msgpack' }, keyed: { key: 'json' } } as const
    const { broker, controls } = await open(t, { formats })
    const codec = {
      encode: (one: unknown) => Buffer.from(JSON.stringify(one)),
      decode: (bytes: Buffer) => JSON.parse(`${bytes}`),
    }
    const readers = [
      controls.topic('stock'),
      ...[undefined, 'json' as const, codec].map((value) =>
        controls.topic(defineTopic('stock', { value, tombstones: true })),
      ),
    ]
    await broker.produce('stock', [
      { key: 'desk', value: null },
      { key: 'sofa', value: '{"a":null}' },
    ])
    for (const reader of readers) t.match(await reader.messages(), [{ value: null }, { value: { a: null } }])
    await broker.produce('stock', [{ key: 'lamp', value: 'null' }])
    for (const reader of readers) await t.rejects(reader.messages(), /value at offset 2 of stock-0 .* no tombstone/)
    t.equal((await controls.messages('stock'))[2]!.value, 'null')
    t.match(await broker.report(), /key desk {2}value \(tombstone\)\n.*\n.*key lamp {2}value null\n/)
    await broker.produce('packed', [Buffer.of(0xc0)])
    await t.rejects(controls.messages('packed', { decode: true }), /no tombstone/)
    await broker.produce('keyed', [{ key: Buffer.from('null'), value: '1' }])
    await t.rejects(controls.topic('keyed').messages(), /not the same as no key/)
  })

  t.test(`binary keys and headers differ as text, and are never written as other bytes, ${where}`, async (t) => {
    const { broker, controls, last } = await open(t)
    const longs = ['c8', 'c9'].map((end) => fromHex(end.padStart(16, '0')))
    await broker.produce(
      'ids',
      longs.map((key) => ({ key, value: '1', headers: { id: key } })),
    )
    const [one, other] = await controls.topic('ids').messages()
    t.not(one!.key, other!.key)
    t.not(one!.headers.id, other!.headers.id)
    await t.rejects(
      controls.produce('ids', [{ key: one!.key as string, value: '2' }]),
      /binary data that was read as text/,
    )
    await t.rejects(controls.topic(defineTopic('ids')).messages(), /is not text: give defineTopic the option key/)
    await controls.topic('ids').produce([{ ...one!, value: 2 }])
    t.strictSame((await last('ids')).bytes, { ...one!.bytes, value: Buffer.from('2') })
    t.match(
      await (await fetch(`${broker.controlsUrl}/topics/ids/messages`)).text(),
      /^[^d]*(d(?!c)[^d]*)*$/,
      'no surrogates',
    )
  })

  t.test(`a schema does not convert twice what an edit leaves alone, ${where}`, async (t) => {
    type Item = { price: number; note?: string }
    const inCents = ({ price, ...rest }: Item) => ({ price: price * 100, ...rest })
    const schema = schemaOf((order: Item & { items: Item[] }) => ({
      ...inCents(order),
      items: order.items.map(inCents),
    }))
    const { controls, last } = await open(t)
    for (const orders of [controls.topic('orders', schema), controls.topic(defineTopic('orders', { value: schema }))]) {
      await orders.produce([{ value: { price: 5, items: [{ price: 1 }, { price: 2 }] } }])
      const read = (await orders.messages()).at(-1)!
      const [first, second] = read.value!.items as [Item, Item]
      const storedFor = async (change: object) => {
        await orders.produce([{ ...read, value: { ...read.value!, ...change } } as never])
        return JSON.parse((await last('orders')).value!)
      }
      t.same(await storedFor({ note: 'a' }), { price: 5, items: [{ price: 1 }, { price: 2 }], note: 'a' })
      t.same(await storedFor({ price: 6, items: [{ price: 3 }, second, first] }), {
        price: 6,
        items: [{ price: 3 }, { price: 2 }, { price: 1 }],
      })
      t.same(await storedFor({ items: [first, { ...second, note: 'b' }] }), {
        price: 5,
        items: [{ price: 1 }, { price: 2, note: 'b' }],
      })
      await t.rejects(
        storedFor({ items: [{ ...second, note: 'b' }] }),
        /value.items has items that its schema has converted/,
      )
    }
  })

  t.test(`an edit of MessagePack keeps the types of keys and numbers, or says that it cannot, ${where}`, async (t) => {
    const { broker, controls, last, warnings } = await open(t, { formats: { a: { value: 'msgpack' } } })
    const two = 'cb4000000000000000'
    // { b: 1, 1: 2.0, l: [2.0, { x: 2.0, y: 0 }] }, with a 1 of two bytes
    await broker.produce('a', [fromHex(`83 a162 cc01 01 ${two} a16c 92 ca40000000 82 a178 ${two} a179 00`)])
    const [read] = await controls.topic<object>('a').messages()
    const storedFor = async (change: object) => {
      await controls.topic('a').produce([{ ...read!, value: { ...read!.value, ...change } }])
      return (await last('a')).bytes.value
    }
    const rest = `a16c 92 ca40000000 82 a178 ${two} a179 00`
    t.same(await storedFor({ b: 2 }), fromHex(`83 a162 02 01 ${two} ${rest}`))
    t.same(await storedFor({ 1: 3, c: true }), fromHex(`84 a162 cc01 01 cb4008000000000000 ${rest} a163 c3`))
    t.same(
      await storedFor({ b: undefined, l: [{ x: 2, y: 1 }, 2] }),
      fromHex(`82 01 ${two} a16c 92 82 a178 ${two} a179 01 ca40000000`),
    )
    t.equal(warnings(), '')
    await storedFor({ l: [{ x: 2, y: 1 }] })
    t.match(warnings(), /drops data of its original that is not shown: the types of the keys and numbers/)
  })

  t.test(`an edit of a list of proto2 leaves an unset field unset, or is refused, ${where}`, async (t) => {
    const proto =
      'message A { repeated B items = 1; } message B { optional int32 id = 1; optional int32 size = 2 [default = 7]; }'
    const file = join(t.testdir({ 'a.proto': `syntax = "proto2"; ${proto}` }), 'a.proto')
    const { broker, controls, last, warnings } = await open(t, { formats: { a: { value: { file, message: 'A' } } } })
    await broker.produce('a', [fromHex('0a020801 0a020802')])
    const [read] = await controls.topic<{ items: object[] }>('a').messages()
    const [first, second] = read!.value!.items
    for (const [items, hex] of [
      [[second], '0a020802'],
      [[first, { ...second, id: 3 }], '0a0208010a020803'],
      [[{ ...second, id: 3 }], '0a020803'],
      [[first, { id: 9 }, { ...second, id: 3 }], '0a0208010a0208090a020803'],
      [[first, { ...second, id: 3 }, { id: 9, size: 8 }], '0a0208010a0208030a0408091008'],
    ] as const) {
      await controls.topic('a').produce([{ ...read!, value: { items } }])
      t.same([hexOf((await last('a')).bytes.value), warnings()], [hex, ''])
    }
    const items = [first, { id: 9, size: 7 }, { ...second, id: 3 }]
    await t.rejects(
      controls.topic('a').produce([{ ...read!, value: { items } }]),
      /edited item of A.items may be a new one/,
    )
  })
}
