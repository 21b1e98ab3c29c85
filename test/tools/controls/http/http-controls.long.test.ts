import { Kafka, logLevel } from 'kafkajs'
import t, { type Test } from 'tap'
import { silentLogger } from '../../../../src/base/logger.ts'
import { createSystem } from '../../../../src/base/system/create-system.ts'
import { removeTemporaryDirectory } from '../../../../src/base/system/temporary-directory.ts'
import { setUp } from '../../../../src/node/config/options.ts'
import { instrumentedNode } from '../../../../src/tools/controls/instrumented-node.ts'
import { runCommand } from '../../../entry/cli/command.ts'

const CONTROLS = { 'odradek.admin.listener': '127.0.0.1:0', 'odradek.controls.enable': 'true' }

/** Starts a broker, and returns a function that sends requests to the broker's HTTP control API. */
async function start(t: Test, flags: Record<string, string> = {}, partitions = 1) {
  const topics = [{ name: 'orders', partitions, replicationFactor: 1, configs: {} }]
  const setup = setUp({ port: 0, flags: { ...CONTROLS, ...flags }, topics })
  const onFatal = (error: Error) => {
    throw error
  }
  const { node } = instrumentedNode(createSystem(), setup, { logger: silentLogger, onFatal })
  t.teardown(async () => {
    await node.stop()
    await Promise.all(setup.dataDirs.map(removeTemporaryDirectory))
  })
  await node.start()
  const url = `http://127.0.0.1:${node.adminAddress!.port}`
  const ask = async (what: string, body?: unknown, headers: Record<string, string> = {}) => {
    const [method, path] = what.split(' ') as [string, string]
    const sent = typeof body === 'string' ? body : JSON.stringify(body)
    const response = await fetch(url + path, { method, headers, ...(body !== undefined && { body: sent }) })
    return { status: response.status, json: JSON.parse(await response.text()) }
  }
  const { port } = node.listeners[0]!.advertised
  const kafka = new Kafka({
    brokers: [`127.0.0.1:${port}`],
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 10 },
  })
  return { ask, kafka, at: url.slice('http://'.length) }
}

t.test('the HTTP control API injects faults, sets the clock, and shows and resets the state of a broker', async (t) => {
  const { ask, kafka } = await start(t)
  const fault = { api: 'Produce', error: 'NOT_ENOUGH_REPLICAS', topic: 'orders', times: 2 }
  const description = 'Produce: NOT_ENOUGH_REPLICAS for topic orders'
  t.same(await ask('POST /faults', fault), { status: 200, json: { id: 1, description, hits: 0 } })
  t.same((await ask('GET /faults')).json, [{ id: 1, description, hits: 0 }])
  const producer = kafka.producer()
  await producer.connect()
  const sending = producer.send({ topic: 'orders', messages: [{ key: 'k', value: 'a' }] })
  t.match((await ask('GET /faults/1?hits=2')).json, { hits: 2 })
  await sending
  t.match((await ask('GET /topics/orders/messages?count=1')).json, [{ offset: 0, key: 'k', value: 'a', headers: {} }])
  t.match(await ask('GET /topics/orders/messages?count=2&timeoutMs=1'), {
    status: 504,
    json: { error: /^topic orders has 1 of 2 records after 1 ms\nThe last events of topic orders:/ },
  })

  const before = Date.parse((await ask('GET /clock')).json.now)
  const after = Date.parse((await ask('POST /clock', { advance: '8d' })).json.now)
  t.ok(after - before >= 8 * 86_400_000)
  t.same((await ask('GET /topics/orders/messages')).json, [], 'retention has removed the record')

  await ask('POST /faults', { api: 'Fetch', delayMs: 10 })
  t.match((await ask('DELETE /faults/2')).json, { id: 2, description: 'Fetch: delayed by 10 ms' })
  await ask('POST /faults', { api: 'Fetch', disconnect: true })
  t.same(await ask('POST /reset'), { status: 200, json: {} })
  t.same((await ask('GET /faults')).json, [])
  await producer.disconnect()
})

t.test('the HTTP control API refuses an invalid request with a message that says what is allowed', async (t) => {
  const { ask } = await start(t)
  const refused = async (status: number, error: string | RegExp, ...request: Parameters<typeof ask>) =>
    t.match(await ask(...request), { status, json: { error } }, String(error))
  await refused(400, 'there is no API produce; did you mean Produce?', 'POST /faults', { api: 'produce', delayMs: 1 })
  await refused(400, /^a fault is one of three: an error, /, 'POST /faults', { api: 'Produce' })
  await refused(400, /^there is no field topics; the fields are api, error, /, 'POST /faults', {
    api: 'Produce',
    topics: 'x',
  })
  await refused(400, 'the field api is missing', 'POST /faults', {})
  await refused(400, 'times must be a whole number, 0 or more', 'POST /faults', {
    api: 'Produce',
    delayMs: 1,
    times: '2',
  })
  await refused(400, 'the body must be a JSON object', 'POST /clock', '[1]')
  await refused(400, /^the body must be a JSON object: /, 'POST /clock', '{')
  await refused(413, 'a request has at most 65536 bytes', 'POST /clock', ' '.repeat(70_000))
  await refused(400, 'there is no parameter n; the parameters are count, timeoutMs', 'GET /topics/orders/messages?n=1')
  await refused(400, 'count must be a whole number', 'GET /topics/orders/messages?count=many')
  await refused(400, 'there is no topic nope; the topics are orders', 'GET /topics/nope/messages')
  await refused(400, 'there is no kind of finding stuck', 'GET /findings?ignore=idle-members,stuck')
  await refused(400, 'URI malformed', 'GET /topics/%ff/messages')
  await refused(400, 'there is no fault 9; there are no faults', 'GET /faults/9')
  await refused(405, '/clock supports GET and POST', 'DELETE /clock')
})

t.test('a control request with a harmful value, such as a negative clock advance, is refused', async (t) => {
  const { ask, at, kafka } = await start(t)
  const errorOf = async (...request: Parameters<typeof ask>) => (await ask(...request)).json.error
  t.equal(await errorOf('POST /clock', { advance: '-1h' }), 'a clock cannot be set back')
  t.equal(
    await errorOf('POST /clock', { advance: '9999999999d' }),
    'a clock can be set forward to the end of the year 9999',
  )
  t.match(await errorOf('POST /faults', { api: 'Produce', error: 'NONE' }), /^there is no error NONE/)
  t.equal(
    await errorOf('POST /faults', { api: 'Produce', delayMs: 1, topic: 'orders', partition: -1 }),
    'partition must be a whole number, 0 or more',
  )
  t.equal(
    await errorOf('POST /faults', { api: 'Produce', delayMs: 1, probability: 0.5, seed: 0 }),
    'seed must be from 1 to 2147483646, got 0',
  )
  t.equal(await errorOf('DELETE /faults/first'), 'id must be a whole number, 0 or more')
  t.equal(await errorOf('GET /requests?api=produce'), 'there is no API produce; did you mean Produce?')
  t.match(await errorOf('GET /topics/%3Cb%3E/messages'), 'there is no topic <b>; the topics are orders')
  t.match(
    await errorOf('POST /topics/nope/leader', { partition: 0, nodeId: 1 }),
    'there is no topic nope; the topics are orders',
  )
  t.match(await errorOf('POST /topics/orders/leader', { partition: 9, nodeId: 1 }), /orders-9: orders has 0$/)
  const missing = await fetch(`http://${at}/nope`)
  t.equal(missing.headers.get('content-type'), 'text/plain')
  t.match(await missing.text(), '/openapi.json')
  t.equal((await fetch(`http://${at}/reset/`, { method: 'POST' })).status, 404)

  t.same((await ask('GET /faults')).json, [])
  t.ok(Math.abs(Date.parse((await ask('GET /clock')).json.now) - Date.now()) < 3_600_000, 'the clock is unchanged')
  const producer = kafka.producer()
  await producer.connect()
  const [sent] = await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
  t.equal(sent!.baseOffset, '0')
  await producer.disconnect()
})

t.test('the HTTP control API has an OpenAPI description', async (t) => {
  const { ask } = await start(t)
  const { openapi, paths } = (await ask('GET /openapi.json')).json
  t.equal(openapi, '3.1.0')
  t.same(
    paths['/faults/{id}'].get.parameters.map(({ name }: { name: string }) => name),
    ['id', 'hits', 'timeoutMs'],
  )
  t.match(paths['/clock'].post.requestBody.content['application/json'].schema, {
    required: ['advance'],
    properties: { advance: { type: 'string' } },
  })
})

t.test(
  'the HTTP control API refuses requests from web pages, and requests that lack the configured token',
  async (t) => {
    const { ask } = await start(t)
    t.equal((await ask('POST /reset', {}, { origin: 'http://localhost' })).status, 403)
    const { ask: askWithToken } = await start(t, { 'odradek.controls.token': 'secret' })
    t.equal((await askWithToken('GET /clock')).status, 401)
    t.equal((await askWithToken('GET /clock', undefined, { authorization: 'Bearer wrong' })).status, 401)
    t.equal((await askWithToken('GET /clock', undefined, { authorization: 'Bearer secret' })).status, 200)
    const listener = { 'odradek.admin.listener': '0.0.0.0:9404' }
    t.throws(() => setUp({ flags: { ...CONTROLS, ...listener } }), {
      message: /needs odradek\.controls\.token, since others reach odradek\.admin\.listener at 0\.0\.0\.0/,
    })
    t.throws(() => setUp({ flags: { 'odradek.controls.enable': 'true' } }), {
      message: /needs odradek\.admin\.listener/,
    })
  },
)

t.test('the command odradek control offers the operations of the HTTP control API', async (t) => {
  const { at, kafka } = await start(t)
  const control = async (...words: string[]) => {
    const { code, stdout, stderr } = await runCommand(['control', ...words, '--at', at])
    return code === 0 ? JSON.parse(stdout) : stderr
  }
  t.match(await control('add-fault', 'Produce', '--error', 'NOT_ENOUGH_REPLICAS', '--times', '1'), { id: 1, hits: 0 })
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
  await producer.disconnect()
  t.match(await control('requests', '--api', 'Produce'), [{ error: 'NOT_ENOUGH_REPLICAS' }, { error: null }])
  t.same(await control('snapshot', 'one/two'), {})
  t.same(await control('reset'), {})
  t.same(await control('messages', 'orders'), [])
  t.same(await control('restore', 'one/two'), {})
  t.match(await control('messages', 'orders'), [{ value: 'a' }])
  t.equal(await control('restore', 'other'), 'odradek: there is no snapshot other; the snapshots are one/two\n')
  t.equal(
    await control('move-leader', 'orders', '0', '7'),
    'odradek: orders-0 has its replicas on the nodes 1, not on 7\n',
  )
  t.equal(await control('advance', '-1h'), 'odradek: a clock cannot be set back\n')
  t.match(await control('snapshot', ''), /^odradek: The name must not be empty\.\n/)
  const port = at.split(':')[1]!
  for (const place of [port, `http://${at}/`])
    t.match(await runCommand(['control', 'faults', '--at', place]), { code: 0, stdout: '[]\n' })
  t.match(await runCommand(['control', 'time', '--at', 'localhost:1']), {
    code: 1,
    stderr: /^odradek: Nothing answers/,
  })
})

t.test('a long list of records is streamed, merged by time and with each partition in order', async (t) => {
  const { ask, at } = await start(t, {}, 3)
  const nowMs = Date.now()
  const records = Array.from({ length: 1200 }, (_, index) => {
    return { partition: index % 3, timestamp: nowMs + (index >> 3) - (index % 7), value: String(index).padEnd(1000) }
  })
  await ask('POST /topics/orders/messages', { records })
  const latest = [0, 0, 0]
  const ranked = records.map(({ partition, timestamp, value }) => {
    latest[partition] = Math.max(latest[partition]!, timestamp)
    return { partition, value, rank: latest[partition] }
  })
  const numbers = (list: unknown) => (list as { value: string }[]).map(({ value }) => Number(value)).join()
  const expected = numbers(ranked.sort((one, other) => one.rank - other.rank || one.partition - other.partition))
  for (const query of ['', '?count=1200&format=records']) {
    const response = await fetch(`http://${at}/topics/orders/messages${query}`)
    t.equal(response.headers.get('transfer-encoding'), 'chunked')
    t.equal(numbers(await response.json()), expected)
  }
  t.match(await ask('GET /topics/orders/messages?count=1201&timeoutMs=1'), { json: { error: /1200 of 1201/ } })
})
