// Binary keys and numbers can begin like a schema id, and the rest can fit that schema.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import t from 'tap'
import { frame } from '../../../src/registry/records/framing.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { routesAt } from '../console/routes.ts'
import { start } from '../controls/setup.ts'

const fields = ['cents', 'account'].map((name) => ({ name, type: 'long' }))
const schemas = {
  'payments-value': { schema: { type: 'record', name: 'Payment', fields } },
  'users-key': { schema: '"string"' },
  'com.shop.Count': { schema: '"long"' },
  'files-value': { schema: '"bytes"' },
}
const { broker } = await start(t, {}, { schemaRegistry: { schemas }, console: true })
const [PAYMENT, USER, COUNT] = ['e8070e', '046162', '808001'].map((hex, at) => frame(at + 1, Buffer.from(hex, 'hex')))
const read = async (topic: string, key: Buffer | undefined, value: Buffer | string | undefined) => {
  await broker.produce(topic, [{ key: key ?? null, value: value! }])
  return (await broker.messages(topic, { decode: true })).at(-1)!
}

t.test('a binary key is not decoded by the schema of other data', async (t) => {
  for (const key of [PAYMENT, USER, COUNT, frame(4, Buffer.alloc(11))])
    t.equal((await read('ids', key, 'a')).key, (await broker.messages('ids')).at(-1)!.key)
})

t.test('a Long value that fits the schema of another topic fails, and the error names the way on', async (t) => {
  await t.rejects(read('totals', undefined, PAYMENT), /fits a schema of payments-value, but perhaps by chance.* format/)
})

t.test('short records of the topic, of a record name, and longer ones of another topic are decoded', async (t) => {
  t.same((await read('payments', undefined, PAYMENT)).value, { cents: 500, account: 7 })
  t.match(await read('users', USER, COUNT), { key: 'ab', value: 8192 })
  const [key, value] = [frame(2, Buffer.from('\x06abc')), frame(1, Buffer.of(2, 4))]
  t.match(await read('dead', key, value), { key: 'abc', value: { cents: 1, account: 2 } })
})

t.test('short records are decoded in the mirrors, dead letters and retries of their topic only', async (t) => {
  for (const name of ['east.@', '@.DLT', '@-dlt', 'dlq_@', '@-retry-0', 'error.@.billing', 'dead-letter-topic-@']) {
    t.equal((await read(name.replace('@', 'users'), USER, 'a')).key, 'ab', name)
    t.same((await read(name.replace('@', 'payments'), undefined, PAYMENT)).value, { cents: 500, account: 7 }, name)
  }
  for (const topic of ['payments-per-day', 'prepayments', 'prepayments.DLT', 'totals.DLT'])
    await t.rejects(read(topic, undefined, PAYMENT), /by chance/, topic)
})

const consume = (topic: string, registry: string) =>
  runCommand(['consume', topic, '-e', '-K', ' ', '-b', broker.bootstrapServers, '--schema-registry', registry])

t.test('consume says once that it doubts a key', async (t) => {
  for (const value of ['a', 'b']) await read('counts', COUNT, value)
  t.match(await consume('counts', broker.schemaRegistryUrl!), {
    code: 0,
    stderr: /^odradek: a key of counts is printed without decoding: it fits a schema of com.shop.Count.*\n$/,
  })
})

t.test('a key is decoded through a proxy that serves only schemas, but an outage is no answer', async (t) => {
  await read('proxied', frame(2, Buffer.from('\x06abc')), 'a')
  let status = 0
  const proxy = createServer(async ({ url }, response) => {
    if (url!.endsWith('/subjects')) response.writeHead(status).end('no')
    else response.end(await (await fetch(broker.schemaRegistryUrl + url!)).text())
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => proxy.close())
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  for (status of [401, 403, 404]) t.same(await consume('proxied', url), { code: 0, stdout: '"abc" a\n', stderr: '' })
  status = 503
  t.match(await consume('proxied', url), { code: 1, stderr: /503/ })
})

t.test('a search of the console follows the same rule', async (t) => {
  const found = async (topic: string) =>
    (await routesAt(broker.consoleUrl).post<{ records: unknown[] }>(`topics/${topic}/search`, { text: 'account' }))
      .records
  t.same([(await found('totals')).length, (await found('payments')).length], [0, 1])
})
