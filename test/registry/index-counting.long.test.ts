// Needs: own process
import t from 'tap'
import { RegistryClient } from '../../src/registry/records/registry-client.ts'
import { jsonTextOf } from '../../src/tools/records/readings.ts'
import { Serdes } from '../../src/tools/records/serdes.ts'
import { NO_FORMATS } from '../../src/tools/records/stated-formats.ts'
import { until } from '../until.ts'
import { hex, protobuf } from './formats/helpers.ts'
import { startRegistry } from './setup.ts'

const NESTED = 'message Tax { int32 rate = 1; } message Gift { bool wrapped = 1; }'
const TEXT = `syntax = "proto3"; message Order { map<string, string> notes = 1; ${NESTED} }`
const ENTRY = 'message NotesEntry { option map_entry = true; string key = 1; string value = 2; }'
const WITH_ENTRY = `syntax = "proto3"; message Order { repeated NotesEntry notes = 1; ${ENTRY} ${NESTED} }`
const DESCRIPTOR = protobuf(TEXT).serialized()
/**
 * A Protobuf record that clients decode in two different ways. The record identifies its message type by that type's
 * position in the schema. When counting positions, some clients include the hidden type that protoc generates for a map
 * field, and get `{"rate":1}`. Others skip the hidden type, and get `{"wrapped":true}`.
 */
const RECORD = hex('00 00000001 04 00 02 08 01')
const [TAX, GIFT] = ['{"rate":1}', '{"wrapped":true}']

const { broker, url, ask } = await startRegistry(t)
t.beforeEach(() => broker.reset())

const send = (path: string, schema: string, client: string) =>
  ask(`POST ${path}`, { schema, schemaType: 'PROTOBUF' }, { 'Confluent-Client-Version': client })

const decoded = (): Promise<string> =>
  new Serdes(NO_FORMATS, new RegistryClient(url)).decode('orders', 'value', RECORD, []).then(
    (found) => jsonTextOf(found!),
    (error) => error.message,
  )

t.test(
  'the message indexes in Protobuf records are encoded and decoded by the convention of the client library (Python, JavaScript or Java) that registered the schema',
  async (t) => {
    const habits = [
      ['python/2.16.2', DESCRIPTOR, TAX],
      ['javascript/1.10.1', DESCRIPTOR, GIFT],
      ['java/8.1.0', WITH_ENTRY, TAX],
      ['java/8.1.0', TEXT, GIFT],
    ] as const
    for (const [client, schema, text] of habits) {
      await broker.reset()
      await send('/subjects/a/versions', schema, client)
      t.equal(await decoded(), text, client)
      await broker.produce('a', [
        { value: text, valueSubject: 'a', valueMessage: text === TAX ? 'Order.Tax' : 'Order.Gift' },
      ])
      const [message] = await broker.messages('a', { decode: true })
      t.same([message!.bytes.value, message!.value], [RECORD, JSON.parse(text)])
    }
  },
)

t.test(
  "decoding a Protobuf record fails as ambiguous if the registry cannot tell how the producer's client library numbers message types",
  async (t) => {
    for (const [client, schema] of [
      ['go/2.12.0', TEXT],
      ['other', DESCRIPTOR],
    ] as const) {
      await broker.reset()
      await send('/subjects/a/versions', schema, client)
      t.match(await decoded(), 'the value is ambiguous', client)
    }
  },
)

t.test(
  'decoding a Protobuf record fails as ambiguous once its schema has been used by two client libraries that number message types differently',
  async (t) => {
    for (const path of ['/subjects/a/versions', '/subjects/b/versions', '/subjects/a']) {
      await broker.reset()
      await send('/subjects/a/versions', TEXT, 'other')
      t.match(await send(path, DESCRIPTOR, 'python/2.16.2'), { id: 1, version: 1 })
      await until(async () => (await decoded()) !== GIFT)
      t.match(await decoded(), 'the value is ambiguous', path)
    }
  },
)
