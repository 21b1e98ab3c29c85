// Uses the features that start a thread or load a package at their first use.
import assert from 'node:assert/strict'
import { startBroker } from 'odradek'

const SCHEMAS = {
  json: JSON.stringify({ type: 'object', properties: { id: { type: 'string', pattern: '^a+$' } } }),
  protobuf: 'syntax = "proto3"; message Order { string id = 1; }',
}

const broker = await startBroker({ topics: ['json', 'protobuf'], schemaRegistry: true, console: true, controls: 0 })

async function request(url, options) {
  const response = await fetch(url, options)
  const text = await response.text()
  assert.equal(response.status, 200, `${url}: ${text}`)
  return text
}

for (const [topic, schema] of Object.entries(SCHEMAS)) {
  const valueSubject = `${topic}-value`
  await request(`${broker.schemaRegistryUrl}/subjects/${valueSubject}/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schemaType: topic.toUpperCase(), schema }),
  })
  await broker.produce(topic, [{ value: { id: 'aa' }, valueSubject }])
  assert.deepEqual((await broker.messages(topic, { decode: true }))[0].value, { id: 'aa' })
}
assert.match(await request(`${broker.consoleUrl}/api/topics`), /"protobuf"/)
assert.match(await request(`${broker.consoleUrl}/`), /<html/)
assert.match(await request(`${broker.controlsUrl}/metrics`), /# TYPE/)
await broker.stop()
