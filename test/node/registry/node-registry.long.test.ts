import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { get as getHttp, type IncomingMessage } from 'node:http'
import { get as getHttps } from 'node:https'
import { join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { scriptsLoadedByBroker } from '../../loaded-scripts.ts'
import { record, registryAt, startRegistry } from '../../registry/setup.ts'

const LISTENER = 'odradek.schema.registry.listener'
const USERS = 'odradek.schema.registry.users'

t.test(
  'schema files are registered at startup and after broker.reset(), and broker.snapshot() also saves schemas that were registered since startup',
  async (t) => {
    const folder = t.testdir()
    const invoice = '{"type":"record","name":"Invoice",\r\n"fields":[{"name":"order","type":["null","Order"]}]}'
    writeFileSync(join(folder, 'order.avsc'), record('Order', 'id'))
    writeFileSync(join(folder, 'invoice.json'), `\ufeff${invoice}`, 'utf16le')
    const schemas = {
      order: join(folder, 'order.avsc'),
      invoice: join(folder, 'invoice.json'),
      number: [{ schema: '"int"' }, { schema: { type: 'long' }, schemaType: 'AVRO' as const }],
    }
    const { broker, ask, register } = await startRegistry(t, { schemaRegistry: { schemas } })
    const atStart = await ask('GET /schemas')
    t.match(atStart, [
      { subject: 'invoice', id: 2, references: [{ name: 'Order', subject: 'order', version: 1 }] },
      { subject: 'number', version: 1 },
      { subject: 'number', version: 2 },
      { subject: 'order', id: 1 },
    ])
    await register('kept', '"string"')
    await broker.snapshot()
    await register('lost', '"bytes"')
    await broker.reset()
    t.same(await ask('GET /schemas'), atStart)
    await broker.restore()
    t.same(await ask('GET /subjects'), ['invoice', 'kept', 'number', 'order'])
    t.match(await register('next', '"float"'), { id: 7 }, 'the id 6 may still be cached')
  },
)

t.test(
  'the registry keeps its schemas across restarts, and startup fails if a schema file in the options is incompatible with the stored version',
  async (t) => {
    const folder = t.testdir({ 'a.avsc': '"long"', 'b.avsc': '"int"' })
    const optionsOf = (file: string) => ({
      dataDir: join(folder, 'data'),
      schemaRegistry: { schemas: { a: join(folder, file) } },
    })
    const first = await startRegistry(t, optionsOf('a.avsc'))
    await first.register('b', '"string"')
    const before = await first.ask('GET /schemas')
    await first.broker.stop()
    await t.rejects(startBroker(optionsOf('b.avsc')), {
      name: 'ConfigError',
      message: /b\.avsc: Schema .* incompatible/,
    })
    const second = await startRegistry(t, optionsOf('a.avsc'))
    t.same(await second.ask('GET /schemas'), before)
    await second.broker.stop()
  },
)

t.test('invalid schema registry options are refused with an error that gives the cause', async (t) => {
  const refuses = (schemaRegistry: unknown, message: RegExp) =>
    t.rejects(startBroker({ schemaRegistry: schemaRegistry as true }), { name: 'ConfigError', message })
  await refuses(8081, /must be true, or an object/)
  await refuses({ schema: {} }, /did you mean schemas/)
  await refuses({ schemas: { a: 'missing.avsc' } }, /missing\.avsc cannot be read/)
  await refuses({ schemas: { a: '{"type":"int"}' } }, /as \{ schema: text \}/)
  await refuses({ schemas: { a: { schema: '"nope"' } } }, /^The schema of subject a: Invalid schema/)
  await t.rejects(startBroker({ schemaRegistry: true, topics: ['_schemas'] }), { message: /cleanup\.policy=compact/ })
})

t.test(
  'the schema registry may be exposed to other machines only with authentication and TLS, unless odradek.schema.registry.unprotected is set',
  async (t) => {
    const resolve = (flags: Record<string, string>) => () => resolveConfig({ flags })
    t.throws(resolve({ [LISTENER]: '0.0.0.0:8081' }), { message: /set odradek\.schema\.registry\.users and begin/ })
    t.throws(resolve({ [LISTENER]: '0.0.0.0:8081', [USERS]: 'a:b' }), { message: /0: begin its address with https/ })
    t.throws(resolve({ [USERS]: 'secret' }), { message: /^(?!.*secret).*user:password/ })
    t.doesNotThrow(resolve({ [LISTENER]: 'https://0.0.0.0:8081', [USERS]: 'a:b' }))
    t.doesNotThrow(resolve({ [LISTENER]: '0.0.0.0:8081', 'odradek.schema.registry.unprotected': 'true' }))

    const statusOf = async (request: NodeJS.EventEmitter) =>
      ((await once(request, 'response')) as [IncomingMessage])[0].resume().statusCode
    const { url } = await startRegistry(t)
    t.equal(await statusOf(getHttp(url, { headers: { host: 'site.example' } })), 403)
    t.equal(await statusOf(getHttp(url, { headers: { origin: 'http://site.example' } })), 403)
    const config = { [LISTENER]: 'https://127.0.0.1:0', [USERS]: 'ann:one, bob:t:wo' }
    const { broker } = await startRegistry(t, { tls: true, config })
    const as = (auth: string) =>
      statusOf(getHttps(`${broker.schemaRegistryUrl}/subjects`, { ca: broker.tls!.ca, auth }))
    t.same([await as('bob:t:wo'), await as('bob:one')], [200, 401])
  },
)

t.test('in a cluster, each node serves a schema that another node has just registered', async (t) => {
  const cluster = await startCluster({ schemaRegistry: { schemas: { first: { schema: '"int"' } } } })
  t.teardown(() => cluster.stop())
  const nodes = [1, 2, 3].map((id) => registryAt(cluster.node(id).schemaRegistryUrl!))
  t.equal(cluster.schemaRegistryUrl, nodes[0]!.url)
  const ids = await Promise.all(
    Array.from({ length: 12 }, async (_, at) => {
      const schema = record(`R${at}`, 'a')
      const { id } = await nodes[at % 3]!.register(`s${at}`, schema)
      t.same(await nodes[(at + 1) % 3]!.ask(`GET /schemas/ids/${id}`), { schema })
      return id
    }),
  )
  t.equal(new Set(ids).size, 12)
  await cluster.snapshot()
  await cluster.reset()
  for (const { ask } of nodes) t.same(await ask('GET /subjects'), ['first'])
  await cluster.restore()
  for (const [at, { register }] of nodes.entries()) t.match(await register(`n${at}`, record(`N${at}`)), { id: 14 + at })
})

t.test('a broker without the schema registry option loads neither the registry code nor an HTTP server', async (t) => {
  const loaded = await scriptsLoadedByBroker('entry/library/start-broker.ts', 'await broker.reset()')
  t.same(loaded.match(/(?<=\/src\/).*(?:registry|http\/server).*/g)?.sort(), [
    'node/registry/schemas-configs.ts',
    'registry/config.ts',
  ])
})
