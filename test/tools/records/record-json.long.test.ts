import { deepStrictEqual } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import { parseRecordFile } from '../../../src/tools/records/record-file.ts'
import { fromRecordJson, toRecordJson } from '../../../src/tools/records/record-json.ts'

const read = (content: string | Buffer) => parseRecordFile(Buffer.from(content), 'seed.jsonl')

t.test('every record has the same bytes after a round trip through JSON', async (t) => {
  const text = fc.string({ unit: 'binary' })
  const bytes = fc.option(
    fc.oneof(
      fc.uint8Array().map((array) => Buffer.from(array)),
      text.map((one) => Buffer.from(one)),
      fc.constant(Buffer.from('\ufeff\r\n\u2028')),
    ),
  )
  const header = fc.tuple(fc.oneof(text, fc.constant('__proto__')), bytes).map(([key, value]) => ({ key, value }))
  const records = fc.record({ timestamp: fc.integer({ min: -1 }), key: bytes, value: bytes, headers: fc.array(header) })
  const property = fc.property(records, fc.nat(), (record, partition) => {
    const line = JSON.stringify(toRecordJson('orders', partition, { ...record, offset: 7 }))
    deepStrictEqual(read(line), [{ ...record, topic: 'orders', partition, place: 'seed.jsonl, line 1' }])
  })
  await t.resolves(fc.assert(property))
})

t.test(
  'fromRecordJson() accepts objects for the value and the headers of a record, and an ISO 8601 string for the timestamp',
  async (t) => {
    const json = {
      key: 7,
      value: { id: [1] },
      headers: { a: ['1', '2'], b: null },
      timestamp: '1970-01-01T01:00:02+01:00',
    }
    t.strictSame(fromRecordJson(json), {
      given: { key: { form: 'json' }, value: { form: 'json' } },
      topic: undefined,
      partition: undefined,
      timestamp: 2000,
      key: Buffer.from('7'),
      value: Buffer.from('{"id":[1]}'),
      headers: [
        { key: 'a', value: Buffer.from('1') },
        { key: 'a', value: Buffer.from('2') },
        { key: 'b', value: null },
      ],
    })
  },
)

t.test(
  'an ISO 8601 timestamp may have a space instead of the "T", and may omit the colon in its UTC offset',
  async (t) => {
    for (const timestamp of ['1970-01-01 00:00:02Z', '1970-01-01T01:00:02+0100', '1970-01-01 01:00:02.000+01:00'])
      t.equal(fromRecordJson({ value: '', timestamp }).timestamp, 2000, timestamp)
  },
)

t.test(
  'a record is refused if JSON cannot represent the value of the record, and the error names the field "value"',
  async (t) => {
    for (const value of [{ id: Number.POSITIVE_INFINITY }, () => {}, Symbol(), [Number.NaN]])
      t.throws(() => fromRecordJson({ value }), { name: 'RecordJsonError', message: /^"value" .*JSON cannot hold/ })
  },
)

t.test('a file with a byte-order mark, CRLF or UTF-16 gives the same records as a plain file', async (t) => {
  const [first, second] = ['{"key":"ä","value":"1"}', '{"value":null}']
  const clean = `${first}\n${second}\n`
  const records = (content: string | Buffer) => read(content).map(({ key, value }) => [key, value])
  t.strictSame(records(clean), [
    [Buffer.from('ä'), Buffer.from('1')],
    [null, null],
  ])
  const saved = {
    'byte-order mark': `\ufeff${clean}`,
    'two files with a mark, joined': `\ufeff${first}\n\ufeff${second}`,
    'UTF-16LE': Buffer.from(`\ufeff${clean}`, 'utf16le'),
    'UTF-16BE': Buffer.from(`\ufeff${clean}`, 'utf16le').swap16(),
    CRLF: clean.replaceAll('\n', '\r\n'),
    CR: clean.replaceAll('\n', '\r'),
    'empty lines': `\n${first}\n \t\n${second}\n\n`,
    'an array': `[\n  ${first},\n  ${second}\n]`,
  }
  for (const [name, content] of Object.entries(saved)) t.strictSame(records(content), records(clean), name)
})

t.test(
  'the error for an invalid line in a file of JSON records names the file, the line number and the cause',
  async (t) => {
    const broken = {
      '{"value":"a"': ' is not JSON: ',
      '{': 'write each record on one line',
      '"a"': 'a record is an object',
      '{"key":"a"}': '"value" is missing',
      '{"Key":"a","value":""}': 'unknown field "Key"; did you mean "key"?',
      '{"id":1}': 'put the document under "value", as in {"value":{"id":1}}',
      '{"id":1,"timestamp":5}': 'put the document under "value"',
      '{"valeu":1}': 'unknown field "valeu"; did you mean "value"?',
      '{"id":1,"value":""}': 'unknown field "id"; the fields are key, value',
      '{"value":"a b","valueEncoding":"base64"}': '"value" is not base64',
      '{"value":"00","valueEncoding":"hex"}': '"valueEncoding" must be "base64"',
      '{"value":"\\ud800"}': 'half of a surrogate pair',
      '{"value":{"id":1e999}}': 'has the number 1e999, which is too large',
      '{"value":"","partition":-1}': '"partition" must be a whole number',
      '{"value":"","timestamp":"2026-02-31T00:00Z"}': '"timestamp" must be',
      '{"value":"","timestamp":"2026-01-31T00:00"}': '"timestamp" must be',
      '{"value":"","headers":["a","b"]}': '"headers[0]" must be an object',
    }
    for (const [line, message] of Object.entries(broken)) {
      const error = t.throws(() => read(`{"value":"fine"}\r\n\r\n${line}`), { message: /^seed\.jsonl, line 3\b/ }, line)
      t.match(error, { message })
    }
    t.throws(() => read('[{"value":1},{}]'), { message: 'seed.jsonl, record 2: "value" is missing' })
    t.throws(() => read(Buffer.from('{"value":"ä"}', 'latin1')), {
      message: 'seed.jsonl cannot be read: it is not text in UTF-8',
    })
  },
)

t.test(
  "if a record's key, value or header is given as JSON, the notation of its numbers and the order of its properties are preserved",
  async (t) => {
    const value = '{"b":1234567890123456.78,"404":12345678901234567890,"200":10.0}'
    const [record] = read(`{"key":1.50,"value":${value},"headers":{"a":[1e2]},"partition":1.0}`)
    t.same([record!.key, record!.value, record!.headers[0]!.value].map(String), ['1.50', value, '1e2'])
    t.equal(record!.partition, 1)
    for (const json of ['[-0]', '[1E2]', '[9007199254740993]', '{"b":1,"2":1}'])
      t.equal(String(read(`[{"value":${json}}]`)[0]!.value), json)
    t.throws(
      () => fromRecordJson({ value: { id: 2 ** 63 } }),
      /would lose digits/,
      'a JavaScript number is rounded already',
    )
  },
)
