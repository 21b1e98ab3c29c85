import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { INDEX_COUNTINGS } from '../../../src/registry/formats/schema.ts'
import { frame } from '../../../src/registry/records/framing.ts'
import { RegistryClient, RegistryClientError } from '../../../src/registry/records/registry-client.ts'
import { Client, Connection } from '../../../src/tools/client/client.ts'
import { Dump } from '../../../src/tools/dump/reader.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { start } from '../controls/setup.ts'
import { batchAt, makeDump, offsetsIn, positionsOf, schemaAt } from './setup.ts'

const HOUR_MS = 3_600_000
const KEYS = Array.from({ length: 100 }, (_, i) => `key-${i}`)
const COMPACTED = { 'cleanup.policy': 'compact', 'segment.ms': '60000', 'min.cleanable.dirty.ratio': '0' }

const root = mkdtempSync(join(tmpdir(), 'odradek-backup-'))
t.teardown(() => rmSync(root, { recursive: true }))
const path = (...names: string[]) => join(root, ...names)
let dumps = 0
const newDir = () => path(`dump-${dumps++}`)

/** Starts a broker, and returns it with functions that run commands against it. */
async function source(...args: Parameters<typeof start>) {
  const { broker, kafka } = await start(...args)
  const command = (...words: string[]) => runCommand([...words, '-b', broker.bootstrapServers])
  const dump = async (...flags: string[]) => {
    const dir = newDir()
    return { dir, ...(await command('dump', '-o', dir, ...flags)) }
  }
  return { broker, kafka, command, dump }
}

const restored = async (t: Test, load: string) => (await start(t, {}, { load, schemaRegistry: true })).broker

/** Runs `change` whenever the dump looks up the leader of a named topic, which it does before each stretch it reads. */
function beforeLookups(t: Test, times: number, change: () => Promise<unknown>): void {
  const { topics } = Client.prototype
  let [left, isChanging] = [times, false]
  t.capture(Client.prototype, 'topics', async function (this: Client, ...args: Parameters<typeof topics>) {
    if (args[0]?.length && !isChanging && left-- > 0) {
      isChanging = true
      await change()
      isChanging = false
    }
    return topics.apply(this, args)
  })
}

async function compactedSource(t: Test, config = {}) {
  const made = await source(t, { a: { config: { ...COMPACTED, ...config } } })
  const { broker } = made
  let round = 0
  const write = async () =>
    (
      await broker.produce(
        'a',
        KEYS.map((key) => ({ key, value: String(round) })),
      )
    )[0]!.offset
  const rewrite = async () => {
    round++
    const first = await write()
    await until(async () => {
      await broker.clock.advance(120_000)
      await broker.produce('a', [{ key: KEYS[0]!, value: String(round) }])
      return (await offsetsIn(broker, 'a'))[0]! >= first
    })
  }
  await write()
  return { ...made, write, rewrite }
}

const valuesIn = async (broker: Awaited<ReturnType<typeof restored>>) =>
  Object.fromEntries((await broker.messages('a')).map(({ key, value }) => [key, value]))

t.test('every key is restored although compaction overtakes the dump several times', async (t) => {
  const { broker, dump, rewrite } = await compactedSource(t)
  beforeLookups(t, 5, rewrite)
  const result = await dump()
  t.match(result, { code: 0, stderr: /^$/ })
  t.same(await valuesIn(await restored(t, result.dir)), await valuesIn(broker))
})

t.test('every key is restored although the old values of a compacted topic are deleted during the dump', async (t) => {
  const { command, dump, write } = await compactedSource(t, { 'cleanup.policy': 'compact,delete' })
  beforeLookups(t, 1, async () => command('topics', 'truncate', 'a', '--to-offset', String(await write())))
  const { dir, stderr } = await dump()
  t.match(stderr, 'the offsets 0 to 99 of a-0 were deleted')
  t.same(Object.keys(await valuesIn(await restored(t, dir))), KEYS)
})

t.test('a dump that never catches up with compaction fails', async (t) => {
  const { dump, rewrite } = await compactedSource(t)
  beforeLookups(t, Number.POSITIVE_INFINITY, rewrite)
  const result = await dump()
  t.match(result, { code: 1, stderr: /a-0 is compacted faster than it is read/ })
  t.notOk(existsSync(result.dir))
})

t.test('a dump warns if it may have missed a tombstone', async (t) => {
  const { dump, rewrite } = await compactedSource(t, { 'delete.retention.ms': '0' })
  beforeLookups(t, 3, rewrite)
  t.match(await dump(), { code: 0, stderr: /longer than its delete\.retention\.ms/ })
})

t.test('a dump fails if its topic is replaced meanwhile', async (t) => {
  const { broker, command, dump } = await source(t, { a: { seed: ['old'] } })
  beforeLookups(t, 1, async () => {
    await command('topics', 'delete', 'a')
    await broker.produce('a', ['new'])
  })
  t.match(await dump(), { code: 1, stderr: /Topic a was deleted and created again/ })
})

t.test('a group that has read into an open transaction continues at the end of the dump', async (t) => {
  const { command, dump, kafka } = await source(t, { a: { seed: ['x', 'y'] } })
  const producer = kafka.producer({ transactionalId: 'tx' })
  await producer.connect()
  await (await producer.transaction()).send({ topic: 'a', messages: [{ value: 'open' }] })
  await producer.disconnect()
  await command('consume', 'a', '-e', '-G', 'billing')
  const { dir, stderr } = await dump()
  t.match(stderr, /group billing is at offset 3 .* continue at that end/)
  t.same(await positionsOf((await restored(t, dir)).bootstrapServers, 'billing'), ['a-0@2'])
})

t.test('--since and --until', async (t) => {
  const nowMs = Date.now()
  const timeOf = (offset: number) => (offset === 3 ? nowMs : nowMs - 5 * HOUR_MS + (offset * HOUR_MS) / 20)
  const batches = Array.from({ length: 100 }, (_, at) => batchAt([at], { timestamp: timeOf(at) }))
  const load = makeDump(newDir(), [
    { name: 'clock', partitions: [batches] },
    { name: 'keys', configs: { 'cleanup.policy': 'compact' }, partitions: [batches.filter((_, at) => at % 2 === 0)] },
    { name: 'long', partitions: [Array.from({ length: 16 }, (_, at) => batchAt([at], { padding: 900_000 }))] },
  ])
  const { dump } = await source(t, {}, { load })
  const period = ['--since', String(nowMs - 2 * HOUR_MS), '--until', String(nowMs - HOUR_MS)]

  t.test('a record from a wrong clock does not end the dump before the records of the period', async (t) => {
    const { dir, stderr } = await dump('--topic', 'clock', ...period)
    t.equal(stderr, '')
    t.match((await Dump.open(dir)).manifest.topics[0]!.partitions, [{ startOffset: 3, endOffset: 80 }])
  })

  t.test('the dump warns that a compacted topic loses keys, and keeps the warnings', async (t) => {
    const { dir, stderr } = await dump('--topic', 'keys', ...period)
    t.match(stderr, /--since leaves out the keys.*--until leaves out the keys/s)
    t.match((await Dump.open(dir)).manifest.warnings, [/--since/, /--until/])
  })

  t.test('the dump says where it has stopped searching a long partition', async (t) => {
    t.match(await dump('--topic', 'long', ...period), { code: 0, stderr: /did not read on from long-0@1\d/ })
  })
})

t.test('a dump fails, and names the quota, if a quota lets no record through', async (t) => {
  const { command, dump } = await source(t, { a: { seed: ['x'] } })
  t.match(await command('quotas', 'set', '--client-id', 'odradek-dump', 'consumer_byte_rate=51200'), { code: 0 })
  // Apache Kafka answers like this if a batch exceeds the quota's window. Odradek would deliver the batch.
  const throttleTimes = [10, 10, 29_990]
  const { send } = Connection.prototype
  t.capture(Connection.prototype, 'send', async function (this: Connection, ...args: Parameters<typeof send>) {
    if (args[0] !== API_KEY.FETCH) return send.apply(this, args)
    return { errorCode: 0, responses: [], throttleTimeMs: throttleTimes.shift() }
  })
  const { code, stderr } = await dump()
  t.equal(code, 1)
  t.match(stderr, /a quota allows no progress within 30 s\. Raise the consumer_byte_rate/)
  t.match(stderr, 'the quotas of the cluster are left out')
})

async function rest(url: string | undefined, request: string, body?: object) {
  const [method, route] = request.split(' ') as [string, string]
  const headers = { 'content-type': 'application/json' }
  return (await fetch(url + route, { method, headers, body: body ? JSON.stringify(body) : null })).json()
}

t.test('an id is taken from every context, with the references in that context', async (t) => {
  const references = [{ name: 'part', subject: 'part', version: 3 }]
  const used = [
    schemaAt(1, 'payments-value', '"long"'),
    { ...schemaAt(1, ':.team:orders-value'), references },
    schemaAt(2, ':.team:part', '"int"'),
  ]
  const load = makeDump(newDir(), [], { schemas: [...used, schemaAt(2, 'unused', '"float"')] })
  const { broker, dump } = await source(t, {}, { load, schemaRegistry: true })
  await broker.produce('orders', [{ value: frame(1, Buffer.of(0)) }])
  for (const flags of [['--schema-registry', broker.schemaRegistryUrl!], []]) {
    const { dir } = await dump('--topic', 'orders', ...flags)
    const { schemas } = (await Dump.open(dir)).manifest
    t.same(new Set(schemas.map(({ guid: _, ...version }) => version)), new Set(used))
    const url = (await restored(t, dir)).schemaRegistryUrl
    t.same(await rest(url, 'GET /schemas/ids/1?subject=:.team:'), { schema: '"string"', references })
  }
})

t.test('a dump without options decodes as its source does, also after a new schema is registered', async (t) => {
  const recordOf = (...names: string[]) =>
    JSON.stringify({ type: 'record', name: 'Event', fields: names.map((name) => ({ name, type: 'int' })) })
  // Clients number the message Paid differently, depending on whether they count the type of the map.
  const schema =
    'syntax = "proto3"; message Outer { map<string, int32> m = 1; message Paid { int32 cents = 1; } message Lost { int32 id = 1; } }'
  const schemas = [
    schemaAt(1, 'orders-value', recordOf('orderId', 'cents')),
    { ...schemaAt(2, 'paid-value', schema), schemaType: 'PROTOBUF', messageIndexes: INDEX_COUNTINGS[0] } as const,
  ]
  const { broker, dump } = await source(t, {}, { load: makeDump(newDir(), [], { schemas }), schemaRegistry: true })
  await broker.produce('orders', [
    { value: frame(1, Buffer.of(34, 10)) },
    { value: frame(2, Buffer.of(4, 0, 2, 8, 7)) },
  ])
  const decoded = async ({ bootstrapServers, schemaRegistryUrl }: typeof broker) => {
    const read = ['consume', 'orders', '--from-beginning', '--exit', '--schema-registry', schemaRegistryUrl!]
    return [
      (await runCommand([...read, '-b', bootstrapServers])).stdout,
      await rest(schemaRegistryUrl, 'GET /schemas/ids/2'),
    ]
  }
  const before = await decoded(broker)
  t.match(before, [/"orderId":17,"cents":5/, { messageIndexes: INDEX_COUNTINGS[0] }])
  const loaded = await restored(t, (await dump()).dir)
  const added = { schema: recordOf('refundedCents', 'customerId') }
  t.match(await rest(loaded.schemaRegistryUrl, 'POST /subjects/refunds-value/versions', added), { id: 3 })
  t.same(await decoded(loaded), before)
})

t.test('the backup of a registry', async (t) => {
  const schemas = { a: { schema: '"int"' }, b: { schema: '"long"' }, gone: { schema: '"float"' } }
  const { broker, dump } = await source(t, {}, { schemaRegistry: { schemas } })
  const url = broker.schemaRegistryUrl!
  const settings = {
    '/config': { compatibility: 'FULL', normalize: true },
    '/config/a': { normalize: true, compatibilityGroup: 'major', defaultMetadata: { properties: { major: '1' } } },
    '/mode/a': { mode: 'READONLY' },
    '/config/alias': { alias: 'a' },
    '/config/planned': { compatibility: 'NONE' },
    '/mode/imported': { mode: 'IMPORT' },
  }
  for (const [route, body] of Object.entries(settings)) await rest(url, `PUT ${route}`, body)
  for (const query of ['', '?permanent=true']) await rest(url, `DELETE /subjects/gone${query}`)

  for (const flags of [['--schema-registry', url], []])
    t.test(`configs, modes, aliases and the highest id come back ${flags[0] ?? 'without options'}`, async (t) => {
      const { dir, stderr } = await dump(...flags)
      t.equal(stderr, '')
      const { schemaRegistryUrl: loaded } = await restored(t, dir)
      for (const route of [...Object.keys(settings), '/subjects/alias/versions/1', '/schemas']) {
        const answer = await rest(loaded, `GET ${route}`)
        t.notMatch(answer, { error_code: Number })
        t.same(answer, await rest(url, `GET ${route}`), route)
      }
      t.match(await rest(loaded, 'POST /subjects/next/versions', { schema: '"double"' }), { id: 4 })
    })

  t.test('a dump fails if it cannot read the topic of the registry, unless it is to go without schemas', async (t) => {
    broker.faults.error('Fetch', 'TOPIC_AUTHORIZATION_FAILED', { topic: '_schemas', times: 1 })
    t.match(await dump('--without', 'schemas'), { code: 0, stdout: /0 schemas/, stderr: /the schemas are left out/ })
    t.match(await dump(), {
      code: 1,
      stderr: /may not read the topic _schemas: .*--schema-registry URL.*--without schemas/,
    })
  })

  t.test('a dump that cannot list all settings fails, unless it is to go without them', async (t) => {
    const other = await source(t)
    const failed = await other.dump('--schema-registry', url)
    t.match(failed, { code: 1, stderr: /lack schema settings, .* elsewhere: .*--without schema-settings/ })
    t.notOk(existsSync(join(failed.dir, 'manifest.json')))
    t.match(await other.dump('--schema-registry', url, '--without', 'schema-settings'), {
      code: 0,
      stdout: /2 schemas/,
      stderr: /the schema settings are left out/,
    })
    broker.faults.error('Fetch', 'TOPIC_AUTHORIZATION_FAILED', { topic: '_schemas', times: 1 })
    t.match(await dump('--schema-registry', url), { code: 1, stderr: /may not read it: .*--without schema-settings/ })
  })

  t.test(
    'a dump outlasts an outage of the registry, and fails if it is denied a setting or the contexts',
    async (t) => {
      const { request } = RegistryClient.prototype
      let outages = 2
      let refused: readonly [route: string, code: number] = ['/mode/a', 501]
      t.capture(
        RegistryClient.prototype,
        'request',
        async function (this: RegistryClient, method: string, route: string) {
          if (route.includes('/versions/1') && outages-- > 0) throw new RegistryClientError('no leader', 50004)
          if (route === refused[0]) throw new RegistryClientError('refused', refused[1])
          return request.call(this, method, route)
        },
      )
      t.match(
        await dump('--schema-registry', url),
        { code: 0, stdout: /2 schemas/ },
        'a registry without modes has none',
      )
      refused = ['/mode/a', 40301]
      t.match(await dump('--schema-registry', url), { code: 1, stderr: /show \/mode\/a, .*--without schema-settings/ })
      refused = ['/subjects?deleted=true', 40301]
      await broker.produce('a', [{ value: '1', valueSubject: 'a' }])
      const named = ['--schema-registry', url, '--topic', 'a']
      t.match(await dump(...named), { code: 1, stderr: /lack schema contexts, .*--without schema-contexts/ })
      t.match(await dump(...named, '--without', 'schema-contexts'), { code: 0, stdout: /1 schema\n/ })
    },
  )

  t.test('a dump warns of versions that an alias hides, and does not put others in their place', async (t) => {
    await rest(url, 'PUT /config/b', { alias: 'a' })
    t.match(await dump('--schema-registry', url), {
      stdout: /1 schema\n/,
      stderr: /an alias hides, are left out of: b/,
    })
  })
})

const withoutGit = spawnSync('git', ['--version']).status !== 0 && 'Git is not installed'

t.test(
  'Git takes a dump only by force, and then whole, although it ignores *.log and converts line ends',
  { skip: withoutGit },
  async (t) => {
    makeDump(path('repository', 'dump'), [{ name: 'a', partitions: [[batchAt([10])]] }])
    writeFileSync(path('repository', '.gitignore'), '*.log\n')
    writeFileSync(path('repository', '.gitattributes'), '* text eol=crlf\n')
    // In a Git hook, variables such as GIT_DIR would point to this project's repository.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')))
    const git = (args: string) => String(spawnSync('git', args.split(' '), { cwd: path('repository'), env }).stdout)
    for (const args of ['init', 'add -A']) git(args)
    t.equal(git('ls-files'), '.gitattributes\n.gitignore\n')
    for (const args of ['add -f dump', 'checkout-index --all --prefix=checkout/']) git(args)
    t.equal((await Dump.open(path('repository', 'checkout', 'dump'))).facts.get('a')!.records, 1)
  },
)
