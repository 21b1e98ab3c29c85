// Tests that Odradek's commands can decode the values that Confluent's serializers encode, and the other way round.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { scenario } from '../../lib/runner.js'

const LONG = { deadlineMs: 180_000 }
/**
 * Commands that run Confluent's Python and JavaScript serializers. Each takes a JSON list of test cases and prints a
 * list of results:
 * - A case with `bytes` is decoded.
 * - Any other case registers its schema, encodes its `value`, and gives the result as Base64.
 */
const PROGRAMS = { python: ['target/bin/python', '-B', 'values.py'], javascript: [process.execPath, 'values.cjs'] }
const CASES = [
  { type: 'AVRO', schema: '"bytes"', value: 'hello \u00ff' },
  {
    type: 'AVRO',
    schema: readFileSync('schemas/payment.avsc', 'utf8'),
    value: { total: '1234567890123456.78', notes: { a: 'b' }, payer: { name: 'Jörg' } },
  },
  // The Python and Node.js clients (values.py, values.cjs) use the same Protobuf schema, except for its `java_package`
  // option. That difference makes the registry store a separate schema for each client.
  {
    type: 'PROTOBUF',
    message: 'shop.Basket',
    value: { taxes: { a: { rate: 7 } }, gift: { wrapped: true }, receipt: '/wA=' },
  },
  // These two Protobuf messages encode to the same bytes. Only the message index, a prefix that says which message type
  // of the schema is meant, tells them apart.
  { type: 'PROTOBUF', message: 'shop.Basket.Tax', value: { rate: 1 } },
  { type: 'PROTOBUF', message: 'shop.Basket.Gift', value: { wrapped: true } },
  { type: 'JSON', schema: '{"type":"object"}', value: { total: 19.99, notes: { a: { b: 1 } } } },
]

export const urlOf = (broker) => {
  broker.registryUrl ??= /schema registry: (\S+)/.exec(broker.recentLog())[1]
  return broker.registryUrl
}

async function output(broker, [command, ...args], input = '') {
  const env = { ...process.env, SCHEMA_REGISTRY_URL: urlOf(broker), ODRADEK_SCHEMA_REGISTRY_URL: urlOf(broker) }
  const running = promisify(execFile)(command, args, { env, timeout: LONG.deadlineMs })
  running.child.stdin.end(input)
  return (await running).stdout
}

/** Runs an Odradek command that reads and prints records as JSON, one record per line. */
async function odradek(broker, words, records = []) {
  const command = [process.execPath, '../../../bin/odradek.js', ...words.split(' '), '--json', '-b', broker.bootstrap]
  const lines = await output(broker, command, records.map((record) => `${JSON.stringify(record)}\n`).join(''))
  return lines.split('\n').flatMap((line) => (line ? JSON.parse(line) : []))
}

for (const [name, program] of Object.entries(PROGRAMS)) {
  const exchange = async ({ broker }) => {
    const cases = CASES.map((each, index) => ({ ...each, topic: `values-${name}-${index}` }))
    const values = cases.map(({ value }) => value)
    const ask = async (given) => JSON.parse(await output(broker, [...program, JSON.stringify(given)]))

    const encoded = (await ask(cases)).map((value) => ({ value, valueEncoding: 'base64', partition: 0 }))
    await odradek(broker, `produce from-${name}`, encoded)
    const decoded = await odradek(broker, `consume from-${name} --exit --decode`)
    assert.deepEqual(
      decoded.map(({ value }) => JSON.parse(value)),
      values,
    )

    const given = cases.map(({ topic, value, message }) => ({
      value,
      valueSubject: `${topic}-value`,
      valueMessage: message,
      partition: 0,
    }))
    await odradek(broker, `produce to-${name}`, given)
    const written = (await odradek(broker, `consume to-${name} --exit`)).map(({ value, valueEncoding }) =>
      valueEncoding ? value : Buffer.from(value).toString('base64'),
    )
    assert.deepEqual(await ask(cases.map((each, index) => ({ ...each, bytes: written[index] }))), values)
    // For Protobuf, compare the raw bytes too, to catch a wrong message index (the prefix that identifies the message
    // type). The Python client would miss that mistake, because it is told which type to decode.
    const protobuf = (all) => all.filter((_, index) => cases[index].type === 'PROTOBUF')
    assert.deepEqual(
      protobuf(written),
      protobuf(encoded).map(({ value }) => value),
    )
  }
  scenario(
    `maps, nested messages, decimals and plain bytes go both ways with the serializers for ${name}`,
    exchange,
    LONG,
  )
}

scenario('records of _schemas as Karapace writes them are taken over, with its deletions', async ({ broker }) => {
  const key = (keytype, subject, more) =>
    JSON.stringify({ keytype, subject, ...more, magic: keytype === 'SCHEMA' ? 1 : 0 })
  const version = (subject, id, more) => ({
    key: key('SCHEMA', subject, { version: 1 }),
    value: { subject, version: 1, id, schema: '"int"', deleted: false, ...more },
  })
  await odradek(broker, 'produce _schemas --allow-internal', [
    version('karapace-kept', 9001, { schemaType: 'JSON', schema: '{"title":"z","type":"object"}' }),
    version('karapace-gone', 9002),
    { key: key('DELETE_SUBJECT', 'karapace-gone'), value: { subject: 'karapace-gone', version: 1 } },
    { key: key('SCHEMA', 'karapace-gone', { version: 1 }), value: '' },
    { key: key('CONFIG', 'karapace-kept'), value: { compatibilityLevel: 'NONE' } },
    { key: key('CONFIG', 'karapace-kept'), value: '' },
  ])
  const ask = async (path, body) =>
    (await fetch(urlOf(broker) + path, body && { method: 'POST', body: JSON.stringify(body) })).json()
  assert.deepEqual(await ask('/subjects?deleted=true&subjectPrefix=karapace'), ['karapace-kept'])
  assert.equal((await ask('/schemas/ids/9002')).error_code, 40403)
  assert.equal((await ask('/config/karapace-kept')).error_code, 40408)
  assert.equal(
    (await ask('/subjects/karapace-kept', { schemaType: 'JSON', schema: '{"type":"object","title":"z"}' })).id,
    9001,
  )
  assert.equal((await ask('/subjects/karapace-new/versions', { schema: '"null"' })).id, 9003)
  assert.doesNotMatch(broker.recentLog(), /damaged record/)
})
