import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import t, { type Test } from 'tap'
import { runCommand } from '../entry/cli/command.ts'
import { hex } from './formats/helpers.ts'
import { record, startRegistry } from './setup.ts'

const ORDER = record('Order', 'id', 'note?')
const PROTO = 'syntax = "proto3"; package shop; message Order { string id = 1; } message Refund { int32 cents = 1; }'
const SCHEMAS = {
  'orders-value': { schema: ORDER },
  'orders-key': { schema: '"string"' },
  'proto-value': { schema: PROTO },
  'json-value': { schema: '{"type":"object","required":["id"]}', schemaType: 'JSON' },
} as const
const valueSubject = 'orders-value'
const start = (t: Test, more = {}) => startRegistry(t, { schemaRegistry: { schemas: SCHEMAS }, ...more })
const values = (messages: readonly { value: unknown }[]) => messages.map(({ value }) => value)

function fileWriter(t: Test) {
  const folder = mkdtempSync(join(tmpdir(), 'odradek-schemas-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  return (name: string, content: string | Buffer) => {
    writeFileSync(join(folder, name), content)
    return join(folder, name)
  }
}

t.test(
  "the embedded broker's API produces and reads Avro, Protobuf and JSON Schema records as JSON values",
  async (t) => {
    const { broker, ask } = await start(t)
    await broker.produce(
      'orders',
      [
        { key: '12', keySubject: 'orders-key', value: { id: 'a' }, valueSubject },
        { value: { cents: 5 }, valueSubject: 'proto-value', valueMessage: 'Refund' },
        { value: '{"id":12345678901234567890}', valueSubject: 'json-value' },
        { key: hex('00 00 00 00 00 00 00 07'), value: 'plain' },
        { value: null, valueSubject },
      ].map((each) => ({ ...each, partition: 0 })),
    )
    const [first, second] = await broker.messages('orders')
    t.same([first!.bytes.key, first!.bytes.value], [hex('00 00000002 04 3132'), hex('00 00000001 02 61 00')])
    t.same(second!.bytes.value, hex('00 00000003 02 02 08 05'))
    const decoded = await broker.messages('orders', { decode: true })
    t.strictSame(values(decoded), [{ id: 'a', note: '' }, { cents: 5 }, { id: 12345678901234567890n }, 'plain', null])
    t.equal(decoded[0]!.key, '12')
    const found = await broker.waitForMessages('orders', ({ value }) => (value as { cents?: number } | null)?.cents, {
      decode: true,
    })
    t.same(values(found), [{ cents: 5 }])

    const { guid } = await ask('GET /subjects/proto-value/versions/1')
    await broker.produce('by-header', [
      { value: hex('08 05'), headers: { __value_schema_id: hex(`01 ${guid.replaceAll('-', '')} 02 02`) } },
    ])
    t.same(values(await broker.messages('by-header', { decode: true })), [{ cents: 5 }])
  },
)

t.test('the error for a value that cannot be encoded or decoded gives the location and the cause', async (t) => {
  const { broker } = await start(t)
  const written = broker.produce('orders', [
    { value: { id: 'a' }, valueSubject },
    { value: { id: 1 }, valueSubject },
  ])
  await t.rejects(written, /record 2: the value cannot be encoded by orders-value: Order.id: expected a string, got 1/)
  t.same(await broker.messages('orders'), [])
  await t.rejects(broker.produce('orders', [{ value: {}, valueSubject: 'other' }]), /has no subject other/)
  const cases = [
    ['00 00000063 00', /no schema with the id 99/],
    ['00 00', /cut short within the id/],
    ['00 00000001 08 61', /Order.id: the value is cut short/],
  ] as const
  for (const [index, [bytes, message]] of cases.entries()) {
    await broker.produce(`bad${index}`, [hex(bytes)])
    await t.rejects(broker.messages(`bad${index}`, { decode: true }), message)
  }
})

t.test(
  'broker.reset() refills a topic from its configured file of initial records, and encodes those records with their registry schema',
  async (t) => {
    const seed = fileWriter(t)('orders.jsonl', '\uFEFF{"value":{"id":"a"},"valueSubject":"orders-value"}\r\n')
    const { broker } = await start(t, { topics: { orders: { seed } } })
    await broker.reset()
    t.same(values(await broker.messages('orders', { decode: true })), [{ id: 'a', note: '' }])
  },
)

t.test(
  'the produce and consume commands apply registry schemas, and produce accepts the output of consume --json as input',
  async (t) => {
    const { broker, url } = await start(t)
    const run = (command: string, input?: string) =>
      runCommand([...command.split(' '), '-b', broker.bootstrapServers, '--schema-registry', url], input)
    t.match(
      await run(
        'produce a --value-subject proto-value --value-message Refund -K : --key-subject orders-key',
        'k:{"cents":5}\n',
      ),
      { code: 0 },
    )
    t.match(await run('consume a -e -K :'), { code: 0, stdout: '"k":{"cents":5}\n' })
    t.match(await run('produce b --json', (await run('consume a -e --json')).stdout), { code: 0 })
    t.same((await broker.messages('b'))[0]!.bytes, (await broker.messages('a'))[0]!.bytes)
    t.match(await run('produce c --value-subject json-value', '{"id":1}\n{}\n'), {
      code: 1,
      stderr: /line 2: .*\$\.id: the required property is missing/,
    })
    await broker.produce('d', [hex('00 00000063'), { value: { id: 'ab' }, valueSubject }])
    t.match(await run('consume d -e'), {
      code: 1,
      stdout: /\{"id":"ab","note":""\}\n$/,
      stderr: /offset 0 of d-0 .* id 99/,
    })
  },
)

t.test('the command odradek schemas can register, list, show, check and delete schemas', async (t) => {
  const { url } = await startRegistry(t)
  const file = fileWriter(t)
  const schemas = (...args: string[]) => runCommand(['schemas', ...args, '--schema-registry', url])
  const subject = 'a/b %<i>'
  const utf16 = file('order.AVSC', Buffer.from(`\uFEFF${ORDER.replaceAll(',', ',\r\n')}`, 'utf16le'))
  t.match(await schemas('check', subject, utf16), { code: 0, stdout: /has no version to compare it with/ })
  t.match(await schemas('register', subject, utf16), { code: 0, stdout: /is version 1 of a\/b %<i>, with the id 1\./ })
  t.match(await schemas('register', subject, file('clean.json', ORDER)), { stdout: /is version 1/ })
  t.match(await schemas('check', subject, file('less.avsc', record('Order', 'id'))), {
    code: 0,
    stdout: /is compatible/,
  })
  const more = file('more.avsc', record('Order', 'id', 'sku'))
  for (const command of ['check', 'register'])
    t.match(await schemas(command, subject, more), { code: 1, stderr: /Order\.sku: the reader's field has no default/ })
  t.match(await schemas('check', 'new', file('broken.avsc', '{')), { code: 1, stderr: /broken\.avsc: .*not JSON/ })
  await schemas('register', 'shop', file('shop.proto', PROTO))
  const using = file('using.proto', 'syntax = "proto3"; import "shop.proto"; message M { shop.Order o = 1; }')
  t.match(await schemas('register', 'using', using, '--reference', 'shop.proto=shop'), { code: 0 })
  t.match(
    (await schemas('list')).stdout,
    /^SUBJECT +VERSION +ID +TYPE\na\/b %<i> +1 +1 +AVRO\nshop +1 +2 +PROTOBUF\nusing/,
  )
  t.equal((await schemas('show', subject, '1')).stdout, `${ORDER}\n`)
  t.match((await schemas('show', '--id', '2')).stdout, /^syntax = "proto3";\npackage shop;/)
  t.match(await schemas('delete', 'shop'), { code: 1 })
  t.match(await schemas('delete', 'using', 'latest'), { stdout: 'Deleted version 1 of using.\n' })
  t.match(await schemas('delete', subject, '--permanent'), { code: 0, stdout: /permanently/ })
  t.same(JSON.parse((await schemas('list', 'shop', '--json')).stdout), [
    { subject: 'shop', version: 1, id: 2, schemaType: 'PROTOBUF' },
  ])
})

t.test(
  "a topic with schema validation refuses values that do not match a schema of the topic's subject, and keeps valid records in order",
  async (t) => {
    const config = { 'odradek.schema.registry.validated.topics': 'orders,js*' }
    const { broker } = await start(t, { config, topics: { orders: 1, json: 1, free: 1 } })
    const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING, retry: { retries: 0 } })
    const producer = kafka.producer({ createPartitioner: () => () => 0 })
    await producer.connect()
    t.teardown(() => producer.disconnect())
    const send = (topic: string, ...all: (Buffer | null)[]) =>
      producer.send({ topic, compression: 1, messages: all.map((value) => ({ value })) })
    const good = hex('00 00000001 02 61 00')
    t.equal(await send('orders', good, hex('00 00000001 02')).catch((error) => error.type), 'INVALID_RECORD')
    await send('orders', good, null)
    await send('free', hex('00'))
    t.equal((await broker.messages('orders')).length, 2)
    const refusals = [
      [
        'orders',
        'text',
        /INVALID_RECORD \(The value does not fit the subject orders-value: it does not begin with a zero byte/,
      ],
      ['orders', hex('00 00000002 00'), /the schema with the id 2 is not a version of the subject/],
      ['orders', hex('00 00000063 00'), /no schema with the id 99/],
      ['json', hex('00 00000004 7b 7d'), /\$\.id: the required property is missing/],
    ] as const
    for (const [topic, value, message] of refusals) await t.rejects(broker.produce(topic, [value]), message)
    const long = broker.produce(
      'orders',
      Array.from({ length: 3000 }, () => good),
    )
    const [[longFirst], [short]] = await Promise.all([long, broker.produce('orders', [good])])
    t.same([longFirst!.offset, short!.offset], [2, 3002])
  },
)

t.test(
  'the number 1234567890123456.78 is not rounded by any of three ways to produce records: a seed file, the HTTP API and the command line',
  async (t) => {
    const total = { name: 'total', type: { type: 'bytes', logicalType: 'decimal', precision: 20, scale: 2 } }
    const text = '{"total":1234567890123456.78}'
    const line = (subject: string) => `{"value":${text},"valueSubject":"${subject}"}`
    const schemas = {
      d: { schema: { type: 'record', name: 'Pay', fields: [total] } },
      j: { schema: { type: 'object' } },
    }
    const topics = { pay: { partitions: 1, seed: fileWriter(t)('pay.jsonl', `${line('d')}\n${line('j')}`) } }
    const { broker, url } = await startRegistry(t, { schemaRegistry: { schemas }, topics, controls: 0 })
    const run = (command: string, input?: string) =>
      runCommand([...command.split(' '), '-b', broker.bootstrapServers, '--schema-registry', url], input)
    await fetch(`${broker.controlsUrl}/topics/pay/messages`, { method: 'POST', body: `{"records":[${line('d')}]}` })
    t.match(await run('produce pay --value-subject j', `${text}\n\n \n{"b":10.0,"404":1}\n`), { code: 0 })
    const [asString, last] = ['{"total":"1234567890123456.78"}', '{"b":10.0,"404":1}']
    t.same((await run('consume pay -e')).stdout.split('\n'), [asString, text, asString, text, last, ''])
    const decoded = values(await broker.messages('pay', { decode: true }))
    t.strictSame(
      decoded,
      [...Array(4).fill(asString), last].map((each) => JSON.parse(each)),
    )
  },
)

t.test(
  'the produce command refuses input that is not UTF-8, and skips empty lines unless the value schema is a string',
  async (t) => {
    const day = { schema: { type: 'int', logicalType: 'date' } }
    const { broker, url } = await start(t, { schemaRegistry: { schemas: { ...SCHEMAS, day } } })
    const run = (command: string, input?: string | Buffer) =>
      runCommand([...command.split(' '), '-b', broker.bootstrapServers, '--schema-registry', url], input)
    t.match(await run('produce a --value-subject orders-value', Buffer.from('\n{"id":"Jörg"}\n', 'latin1')), {
      code: 1,
      stderr: /line 2: .* it is not UTF-8; save the input as UTF-8/,
    })
    await run('produce b --value-subject orders-key', 'a\n\nb\n')
    await run('produce b --value-subject day', '2024-02-29\n')
    t.same(values(await broker.messages('b', { decode: true })), ['a', '', 'b', 19782])
    t.match((await run('consume b -e --times-as-text')).stdout, /"2024-02-29"\n$/)
  },
)
