// Tests the schema registry with several client libraries. Each library has a test program, which gets the environment
// variables BOOTSTRAP_SERVERS and SCHEMA_REGISTRY_URL, reads its test data from plan.json, and prints its result as
// JSON. Each program has two commands.
// - The command `write PREFIX` fills one topic per schema format, such as PREFIX-AVRO. It registers versions 1 and 2 of
//   schemas/order, which both refer to schemas/customer, and writes one record with each version. It then tries to
//   register the incompatible version 3, and prints the HTTP status of that attempt for each topic.
// - The command `read TOPIC...` prints the decoded records of each topic.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { run, Skip, scenario } from '../../lib/runner.js'
import { urlOf } from './values-scenarios.js'

const { formats, orders } = JSON.parse(readFileSync('plan.json', 'utf8'))
const DEADLINE_MS = 180_000
const CLIENTS = {
  kafkajs: [process.execPath, 'node-client.js', 'kafkajs'],
  confluent: [process.execPath, 'node-client.js', 'confluent'],
  python: ['target/bin/python', '-B', 'client.py'],
  franz: ['target/client'],
}
const exec = (command, args, env) =>
  promisify(execFile)(command, args, { env: { ...process.env, ...env }, timeout: DEADLINE_MS })
const topicsOf = (client) => formats.map(({ type }) => `${client}-${type}`)
const allTopics = Object.keys(CLIENTS).flatMap(topicsOf)

const get = async (broker, path) => (await fetch(urlOf(broker) + path)).json()

async function ask(broker, client, ...words) {
  const [command, ...args] = CLIENTS[client]
  const env = { BOOTSTRAP_SERVERS: broker.bootstrap, SCHEMA_REGISTRY_URL: urlOf(broker) }
  return JSON.parse((await exec(command, [...args, ...words], env)).stdout)
}

const writers = new Set()
const slowScenario = (name, body) => scenario(name, body, { deadlineMs: DEADLINE_MS })

for (const client of Object.keys(CLIENTS)) {
  slowScenario(`${client} registers, evolves and writes all formats, with references`, async ({ broker }) => {
    const refusals = await ask(broker, client, 'write', client)
    writers.add(client)
    assert.deepEqual(refusals, Object.fromEntries(topicsOf(client).map((topic) => [topic, 409])))
    for (const topic of topicsOf(client)) {
      const latest = await get(broker, `/subjects/${topic}-value/versions/latest`)
      assert.deepEqual([latest.version, latest.references.length], [2, 1], topic)
    }
  })
}

scenario('a Protobuf schema has one id, whether it was sent as text or as a descriptor', async ({ broker }) => {
  const subjects = ['kafkajs-PROTOBUF-customer', 'franz-PROTOBUF-customer', 'customer.proto']
  const { id } = await get(broker, '/subjects/customer.proto/versions/latest')
  assert.deepEqual((await get(broker, `/schemas/ids/${id}/subjects`)).sort(), subjects.sort())
})

for (const client of Object.keys(CLIENTS)) {
  slowScenario(`${client} reads what each client has written`, async ({ broker }) => {
    assert.equal(writers.size, Object.keys(CLIENTS).length, 'not all clients have written their records')
    const values = await ask(broker, client, 'read', ...allTopics)
    assert.deepEqual(values, Object.fromEntries(allTopics.map((topic) => [topic, orders])))
  })
}

// The tests of Confluent's package use fixed ports, so they run in their own network namespace.
slowScenario('the tests that ship in @confluentinc/schemaregistry pass', async ({ note }) => {
  await exec('unshare', ['-rn', 'ip', 'link', 'set', 'lo', 'up']).catch(() => {
    throw new Skip('needs unshare and ip, and the right to create a network namespace')
  })
  const { stderr } = await exec('unshare', ['-rn', './shipped-tests.sh'])
  note(/^Tests:.*/m.exec(stderr)[0])
})

await run('registry', { brokerConfig: { 'odradek.schema.registry.listener': 0 } })
