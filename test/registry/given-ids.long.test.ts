// An id that a stored record or a running client may carry is never given to another schema.
import { equal, match } from 'node:assert'
import { globSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import t, { type Test } from 'tap'
import type { Running } from '../../src/entry/library/common.ts'
import { type BrokerOptions, startBroker } from '../../src/entry/library/start-broker.ts'
import { startCluster } from '../../src/entry/library/start-cluster.ts'
import { frame } from '../../src/registry/records/framing.ts'
import { RegistryClient } from '../../src/registry/records/registry-client.ts'
import { jsonTextOf } from '../../src/tools/records/readings.ts'
import { Serdes } from '../../src/tools/records/serdes.ts'
import { NO_FORMATS } from '../../src/tools/records/stated-formats.ts'
import { runCommand } from '../entry/cli/command.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { start } from '../tools/controls/setup.ts'
import { withAdmin } from '../tools/dump/setup.ts'
import { until } from '../until.ts'
import { registryAt, startRegistry } from './setup.ts'

const home = temporaryDir()
const newDir = () => mkdtempSync(join(home, 'dir-'))

/** All these schemas fit the same bytes. */
const pairOf = (...names: string[]) =>
  JSON.stringify({ type: 'record', name: 'Pair', fields: names.map((name) => ({ name, type: 'long' })) })
const [PAYMENT, STOCK] = [pairOf('cents', 'account'), pairOf('shelf', 'count')]
const recordWith = (id: number) => frame(id, Buffer.from('e8070e', 'hex'))
const PAID = '{"cents":500,"account":7}\n'

type Started = Awaited<ReturnType<typeof startRegistry>>

async function dumpOf({ bootstrapServers }: Pick<Running, 'bootstrapServers'>, ...flags: string[]): Promise<string> {
  const dir = newDir()
  const { code, stderr } = await runCommand(['dump', '-b', bootstrapServers, '-o', dir, '--no-sync', ...flags])
  equal(code, 0, stderr)
  return dir
}

const consume = ({ broker, url }: Started) =>
  runCommand([
    ...'consume payments --from-beginning --exit -b'.split(' '),
    broker.bootstrapServers,
    '--schema-registry',
    url,
  ])

async function failsLoudly(t: Test, started: Started): Promise<void> {
  t.match(await consume(started), { code: 1, stderr: /has no schema with the id/ })
}

async function deleteForGood({ ask }: Pick<Started, 'ask'>, subject: string): Promise<void> {
  for (const query of ['', '?permanent=true']) await ask(`DELETE /subjects/${subject}${query}`)
}

const deleteSchemasTopic = ({ bootstrapServers }: Running) =>
  withAdmin(bootstrapServers, async (admin) => {
    if ((await admin.listTopics()).includes('_schemas')) await admin.deleteTopics({ topics: ['_schemas'] })
  })

t.test('the dump of a cluster whose registry keeps its state elsewhere', async (t) => {
  const { broker: source } = await start(t, ['payments', 'keyed'])
  await source.produce('payments', [
    recordWith(1),
    { value: 'x', headers: { __value_schema_id: frame(3, Buffer.of()) } },
  ])
  await source.produce('keyed', [{ key: Buffer.from('007ffffff0000001', 'hex'), value: 'a Long key' }])
  const load = await dumpOf(source)

  t.test('reserves each id of its records, and a binary key raises no id', async (t) => {
    const loaded = await startRegistry(t, { load })
    t.match([await loaded.register('a', STOCK), await loaded.register('b', '"int"')], [{ id: 2 }, { id: 4 }])
    await failsLoudly(t, loaded)
  })

  t.test('reserves them for a registry that only a later start turns on', async (t) => {
    const dataDir = newDir()
    await (await startBroker({ load, dataDir })).stop()
    t.match(await (await startRegistry(t, { dataDir })).register('a', STOCK), { id: 2 })
  })

  t.test('reserves them on all nodes of a cluster', async (t) => {
    await using cluster = await startCluster({ load, schemaRegistry: true })
    t.match(await registryAt(cluster.node(3).schemaRegistryUrl!).register('a', STOCK), { id: 2 })
  })

  t.test('lets an import bring the schema of a reserved id back', async (t) => {
    const loaded = await startRegistry(t, { load })
    await loaded.ask('PUT /mode/payments-value', { mode: 'IMPORT' })
    t.match(await loaded.register('payments-value', PAYMENT, { id: 1 }), { id: 1 })
    t.equal((await consume(loaded)).stdout.slice(0, PAID.length), PAID)
  })
})

t.test('a dump through a registry keeps the id of a permanently deleted schema from other schemas', async (t) => {
  const registry = await startRegistry(t)
  const { broker: source } = await start(t, ['payments'])
  await source.produce('payments', [recordWith((await registry.register('payments-value', PAYMENT)).id)])
  await deleteForGood(registry, 'payments-value')
  for (const flags of [[], ['--topic', 'payments']]) {
    const loaded = await startRegistry(t, { load: await dumpOf(source, '--schema-registry', registry.url, ...flags) })
    t.match(await loaded.register('payments-value', STOCK), { id: 2 })
    await failsLoudly(t, loaded)
  }
})

t.test('after a reset, the id that a serializer has cached is given only to its own schema', async (t) => {
  const started = await startRegistry(t, { schemaRegistry: { schemas: { first: { schema: '"int"' } } } })
  const { broker, register, ask } = started
  const { id } = await register('payments-value', PAYMENT)
  await deleteForGood(started, 'first')
  await broker.reset()
  t.match(await ask('GET /subjects/first/versions/1'), { id: 1 }, 'a schema of the start keeps its id')
  t.match(await register('stock-value', STOCK), { id: 3 })
  await broker.produce('payments', [recordWith(id)])
  await failsLoudly(t, started)
  t.match(await register('payments-value', PAYMENT), { id }, 'each test that registers a schema gets the same id')
  t.match(await consume(started), { code: 0, stdout: PAID })
})

t.test('an import cannot give the id of a deleted schema to another schema', async (t) => {
  const started = await startRegistry(t)
  await started.register('a', PAYMENT)
  await deleteForGood(started, 'a')
  await started.ask('PUT /mode', { mode: 'IMPORT' })
  t.match(await started.register('a', STOCK, { id: 1 }), {
    error_code: 42205,
    message: /has belonged to another schema/,
  })
  t.match(await started.register('a', PAYMENT, { id: 1 }), { id: 1 })
})

t.test('the nodes of a cluster share their ids across a reset, also with a node that was down', async (t) => {
  await using cluster = await startCluster({ schemaRegistry: true })
  const at = (node: number) => registryAt(cluster.node(node).schemaRegistryUrl!)
  await cluster.node(3).stop()
  t.match(await at(2).register('a', PAYMENT), { id: 1 })
  await cluster.reset()
  await cluster.node(3).start()
  t.match([await at(3).register('b', STOCK), await at(1).register('a', PAYMENT)], [{ id: 2 }, { id: 1 }])
})

t.test('when _schemas is deleted in a cluster, each node tells the others its ids', async (t) => {
  await using cluster = await startCluster({ schemaRegistry: true, logLevel: 'error' })
  const at = (node: number) => registryAt(cluster.node(node).schemaRegistryUrl!)
  await at(2).register('a', PAYMENT)
  await deleteSchemasTopic(cluster)
  const records = () => cluster.messages('_schemas').catch(() => [])
  await until(async () => (await records()).some(({ key }) => key!.includes('odradek.taken.ids')))
  t.match(await at(3).register('b', STOCK), { id: 2 })
})

t.test('a node that has served no request knows the ids of a node that is down when _schemas is deleted', async (t) => {
  const dataDir = newDir()
  await using cluster = await startCluster({ dataDir, brokers: 4, schemaRegistry: true, logLevel: 'error' })
  const at = (node: number) => registryAt(cluster.node(node).schemaRegistryUrl!)
  await at(2).register('a', PAYMENT)
  await until(() => globSync(join(dataDir, '**/schema-ids.jsonl')).length === 4)
  await cluster.node(2).stop()
  await deleteSchemasTopic(cluster)
  t.match(await at(3).register('b', STOCK), { id: 2 })
})

t.test('a flipped bit in the metadata record of _schemas frees no id', async (t) => {
  const options = { dataDir: newDir(), topics: ['payments'], logLevel: 'error' } as const
  const first = await startRegistry(t, options)
  await first.broker.produce('payments', [recordWith((await first.register('payments-value', PAYMENT)).id)])
  await first.broker.stop()
  const metadata = join(options.dataDir, '__cluster_metadata-0')
  for (const name of readdirSync(metadata).filter((one) => /\.(log|checkpoint)$/.test(one))) {
    const bytes = readFileSync(join(metadata, name))
    if (!bytes.includes('_schemas')) continue
    bytes[bytes.indexOf('_schemas') + 1]! ^= 1
    writeFileSync(join(metadata, name), bytes)
  }
  const second = await startRegistry(t, options)
  t.match(await second.register('stock-value', STOCK), { id: 2 })
  t.match(await second.register('payments-value', PAYMENT), { id: 1 })
  t.match(await consume(second), { code: 0, stdout: PAID })
})

t.test('a damaged file of ids is rebuilt from _schemas, and then outlives that topic', async (t) => {
  const options = { dataDir: newDir(), logLevel: 'error' } as const
  const first = await startRegistry(t, options)
  await first.register('a', PAYMENT)
  await first.broker.stop()
  writeFileSync(join(options.dataDir, 'schema-ids.jsonl'), '{"taken":[[1,2147483647]],"given":[],"crc32c":0}')
  const second = await startRegistry(t, options)
  await second.ask('GET /subjects')
  await deleteSchemasTopic(second.broker)
  await second.broker.stop()
  t.match(await (await startRegistry(t, options)).register('b', STOCK), { id: 2 })
})

const SUBJECTS = ['payments-value', 'part']
const DUMPS = ['whole', 'through the registry', 'one topic', 'without schemas'] as const
const WRAPPER = '{"type":"record","name":"Wrapper","fields":[{"name":"pair","type":"Pair"}]}'
const steps = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ subject: fc.constantFrom(...SUBJECTS), schema: fc.nat(4), wraps: fc.boolean() }),
  },
  { weight: 1, arbitrary: fc.record({ deleted: fc.constantFrom(...SUBJECTS) }) },
  { weight: 1, arbitrary: fc.record({ dump: fc.constantFrom(...DUMPS) }) },
  { weight: 4, arbitrary: fc.constantFrom('reset', 'snapshot', 'restore', 'restart', 'delete _schemas') },
)
type Step = typeof steps extends fc.Arbitrary<infer One> ? One : never

/** A broker, and serializers that have cached their ids. Each record has its writer's value in a header. */
class Scene {
  #options: BrokerOptions = { dataDir: newDir() }
  #broker!: Running
  #writers: { id: number; json: string }[] = []
  #hasSnapshot = false

  async start(): Promise<void> {
    const schemaRegistry = { schemas: { first: { schema: pairOf('of', 'start') } } }
    const config = { 'odradek.schema.registry.compatibility': 'NONE', 'offsets.topic.num.partitions': '1' }
    this.#broker = await startBroker({
      ...this.#options,
      topics: ['payments'],
      schemaRegistry,
      config,
      logLevel: 'error',
    })
    this.#hasSnapshot = false
  }

  stop(): Promise<void> {
    return this.#broker.stop()
  }

  async take(step: Step): Promise<void> {
    const broker = this.#broker
    const registry = registryAt(broker.schemaRegistryUrl!)
    if (step === 'reset') await broker.reset()
    else if (step === 'snapshot') this.#hasSnapshot = await broker.snapshot().then(() => true)
    else if (step === 'restore') await (this.#hasSnapshot && broker.restore())
    else if (step === 'restart') await this.stop().then(() => this.start())
    else if (step === 'delete _schemas') await deleteSchemasTopic(broker)
    else if ('deleted' in step) for (const one of ['wrapper', step.deleted]) await deleteForGood(registry, one)
    else if ('dump' in step) {
      const flags = {
        whole: [],
        'through the registry': ['--schema-registry', registry.url],
        'one topic': ['--topic', 'payments', '--schema-registry', registry.url],
        'without schemas': ['--without', 'schemas'],
      }
      this.#options = { dataDir: newDir(), load: await dumpOf(broker, ...flags[step.dump]) }
      await this.stop().then(() => this.start())
    } else {
      const [{ subject, schema, wraps }, { register }] = [step, registry]
      const json = `{"a${schema}":500,"b${schema}":7}`
      const { id, version } = await register(subject, pairOf(`a${schema}`, `b${schema}`))
      this.#writers.push({ id, json })
      const wrapper =
        wraps && (await register('wrapper', WRAPPER, { references: [{ name: 'Pair', subject, version }] }))
      if (wrapper) this.#writers.push({ id: wrapper.id, json: `{"pair":${json}}` })
      match(await this.#read(recordWith(id)), /500/)
    }
  }

  async writeAndCheck(): Promise<void> {
    const records = this.#writers.map(({ id, json }) => ({ value: recordWith(id), headers: { json } }))
    if (records.length > 0) await this.#broker.produce('payments', records)
    const stored = new Map((await this.#broker.messages('payments')).map((one) => [one.value! + one.headers.json, one]))
    for (const { bytes, headers } of stored.values()) {
      const read = await this.#read(Buffer.from(bytes.value!))
      if (read !== headers.json) match(read, /has no schema with the id/)
    }
  }

  #read(value: Buffer): Promise<string> {
    const formats = new Map([...NO_FORMATS, ['payments', { value: { subject: 'payments-value' } }]])
    return new Serdes(formats, new RegistryClient(this.#broker.schemaRegistryUrl!))
      .read('payments', 'value', value, [])
      .then((found) => jsonTextOf(found!), String)
  }
}

t.test('no record decodes by another schema than that of its writer, whatever happens to the registry', async (t) => {
  const property = fc.asyncProperty(fc.array(steps, { minLength: 12, maxLength: 16 }), async (all) => {
    const scene = new Scene()
    await scene.start()
    try {
      for (const step of all) {
        await scene.take(step)
        await scene.writeAndCheck()
      }
    } finally {
      await scene.stop()
    }
  })
  await t.resolves(fc.assert(property, { numRuns: Number(process.env.ID_RUNS ?? 6), endOnFailure: true }))
})
