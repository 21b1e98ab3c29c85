import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Codec } from '../../../protocol/compression/index.ts'
import { buildBatch, type RecordInput } from '../../../protocol/records/build.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { Found, ShownRecord } from '../../../src/tools/console/answers.ts'
import type { RecordJson } from '../../../src/tools/records/record-json.ts'
import { Wire } from '../../api/harness.ts'
import { routesAt } from './routes.ts'

const schemaRegistry = { schemas: { text: { schema: '"string"' } } }
const broker = await startBroker({ console: true, controls: 0, topics: { t: 2, many: 3 }, schemaRegistry })
t.teardown(() => broker.stop())
const { get, post, refusal } = routesAt(broker.consoleUrl)

async function writeGzip(index: number, record: Partial<RecordInput>): Promise<void> {
  const records = buildBatch({
    codec: Codec.GZIP,
    records: [{ timestamp: Date.now(), key: null, value: null, ...record }],
  })
  const wire = await Wire.open(broker.port)
  await wire.send(API_KEY.PRODUCE, 9, {
    acks: 1,
    timeoutMs: 10_000,
    topicData: [{ name: 't', partitionData: [{ index, records }] }],
  })
  wire.close()
}

const offsetsOf = async (search: object) =>
  (await post<Found>('topics/t/search', search)).records.map(({ offset }) => offset)

async function postToControls(topic: string, records: unknown[]) {
  const body = JSON.stringify({ records })
  const response = await fetch(`${broker.controlsUrl}/topics/${topic}/messages`, { method: 'POST', body })
  return { status: response.status, json: await response.json() }
}

t.test(
  'a record with very many headers can be shown and searched, but downloading or replaying it is refused',
  async (t) => {
    const headers = [...Array(50_000).fill({ key: '', value: null }), { key: 'last', value: Buffer.from('Needle') }]
    await writeGzip(0, { headers })
    const record = await get<ShownRecord>('topics/t/record?place=0:0')
    t.strictSame([record.headerCount, record.headers.length], [50_001, 100])
    t.strictSame(await offsetsOf({ partition: 0, text: 'needle' }), [0])
    t.match(await refusal('POST', 'topics/t/download', { places: '0:0' }), /^413 .* 50000 headers/)
    t.match(await refusal('POST', 'topics/t/replay', { place: '0:0' }), /^413 .* 50000 headers/)
  },
)

t.test(
  'two text searches and a download that read the same 5 MiB record at the same time all return correct results',
  async (t) => {
    const value = Buffer.alloc(5 * 1024 * 1024, '.')
    value.write('needle', 256 * 1024 - 3)
    await writeGzip(1, { value })
    const [found, absent, [whole]] = await Promise.all([
      offsetsOf({ partition: 1, text: 'needle' }),
      offsetsOf({ partition: 1, text: 'absent' }),
      post<RecordJson[]>('topics/t/download', { places: '1:0' }),
    ])
    t.strictSame([found, absent], [[0], []])
    t.ok(whole!.value === value.toString())
  },
)

t.test('the HTTP API answers 413 if it is asked to encode more than 100000 JSON values with a schema', async (t) => {
  const value = JSON.stringify(Array(100_001).fill(0))
  t.match(
    await refusal('POST', 'topics/t/records', { record: { value }, subject: 'text' }),
    /^413 .* 100000 JSON values/,
  )
  t.match(await postToControls('t', [{ value, valueSubject: 'text' }]), { status: 413 })
})

t.test(
  "a POST of 12,000 records to the broker's HTTP API writes them in order, and writes nothing if the last record is invalid",
  async (t) => {
    const records = Array.from({ length: 12_000 }, (_, index) => ({ value: String(index), partition: index % 3 }))
    t.match(await postToControls('many', [...records, { value: '', partition: 3 }]), {
      json: { error: /record 12001/ },
    })
    t.match(await postToControls('new', [...records, { valeu: '' }]), { json: { error: /record 12001/ } })
    t.match(await refusal('GET', 'topics/new'), /^404 /)
    const { json } = await postToControls('many', records)
    const places = records.map(({ partition }, index) => ({ partition, offset: Math.floor(index / 3) }))
    t.equal(JSON.stringify(json), JSON.stringify(places))
    const messages = await broker.messages('many')
    t.equal(messages.filter(({ partition, offset, value }) => value === String(3 * offset + partition)).length, 12_000)
  },
)
