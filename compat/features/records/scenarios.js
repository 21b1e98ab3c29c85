// WAYS and KINDS limit the table. With KINDS=plain no format is stated, so an earlier release can be tried too.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { run, scenario } from '../../lib/runner.js'
import { openTab } from '../console/browser.js'
import { projectOf } from '../languages/projects.js'
import { nodeSerializers } from './node-serializers.js'
import { goProgram, javaProgram, OTHER_WAYS, output } from './other-ways.js'
import { linesOf, OWN_WAYS } from './own-ways.js'
import { AVRO, HEADERS, KINDS, normal, PROTOS } from './table.js'

const LONG = { deadlineMs: 1_800_000 }
const chosen = (all, names = Object.keys(all).join()) =>
  names.split(',').map((name) => [name, all[name] ?? assert.fail(name)])
const ways = chosen({ ...OWN_WAYS, 'node-serializers': nodeSerializers, ...OTHER_WAYS }, process.env.WAYS)
const kinds = chosen(KINDS, process.env.KINDS).map(([kind]) => kind)
const stated = kinds.filter((kind) => KINDS[kind].formats).map((kind) => [`${kind}.*`, KINDS[kind].formats])
const formats = Object.fromEntries(stated)

const canCopy = ({ copy, startsBroker }) => copy || startsBroker
const writers = ways.flatMap(([name, way]) =>
  (canCopy(way) ? [name, `${name}-copy`] : [name]).map((writer) => [writer, way]),
)
const topics = kinds.flatMap((kind) => writers.map(([writer]) => `${kind}.${writer}`))
const kindOf = (topic) => topic.split('.')[0]

/** Runs `work` beside a broker of the packed package. */
async function withSite(folder, options, work) {
  const { startBroker, connect } = createRequire(join(projectOf('node'), 'index.js'))('odradek')
  const broker = await startBroker({ dataDir: join(folder, 'data'), controls: 0, ...options })
  const env = {
    KAFKA_BOOTSTRAP_SERVERS: broker.bootstrapServers,
    ODRADEK_BOOTSTRAP_SERVER: broker.bootstrapServers,
    SCHEMA_REGISTRY_URL: broker.schemaRegistryUrl,
    ODRADEK_SCHEMA_REGISTRY_URL: broker.schemaRegistryUrl,
    ODRADEK_FORMATS: JSON.stringify(options.formats),
  }
  const bin = join(projectOf('node'), 'node_modules/.bin/odradek')
  const tab = options.console ? await openTab() : undefined
  try {
    return await work({
      broker,
      connect,
      env,
      tab,
      odradek: (words, input) => output(folder, [bin, ...words], { env, input }),
    })
  } finally {
    await Promise.all([tab?.close(), broker.stop()])
  }
}

async function runJob(folder, way, job, variables) {
  const headers = HEADERS.map(({ key, value }) => ({ key, hex: value.toString('hex') }))
  const whole = { formats, headers, protos: PROTOS, avro: AVRO, rowCount: 3, writes: [], copies: [], reads: [], ...job }
  writeFileSync(join(folder, 'job.json'), JSON.stringify(whole))
  const { command, env } = way.program()
  await output(folder, command, { env: { ...variables, ...env } })
  return JSON.parse(readFileSync(join(folder, 'read.json'), 'utf8'))
}

/** Each way writes the table, and copies what it has written. */
async function write(folder, [name, way], site) {
  const writes = kinds.map((kind) => ({ topic: `${kind}.${name}`, rows: KINDS[kind].rows }))
  const copies = canCopy(way) ? writes.map(({ topic }) => ({ from: topic, to: `${topic}-copy` })) : []
  if (way.program) return runJob(folder, way, { writes, copies }, site?.env)
  for (const { topic } of writes) await way.write?.(site, topic, kindOf(topic))
  for (const { from, to } of copies) await way.copy(site, from, to)
}

/** Returns the number of topics that a way has read. */
async function check(folder, [name, way], site) {
  if (!way.program && !way.read) return 0
  const read = way.program ? await runJob(folder, way, { reads: topics }, site?.env) : {}
  for (const topic of topics) {
    const kind = kindOf(topic)
    const normalRows = (rows) => rows.map(({ key, value }) => [normal(key, kind), normal(String(value), kind)])
    const rows = read[topic] ?? (await way.read(site, topic, kind))
    assert.deepEqual({ name, topic, rows: normalRows(rows) }, { name, topic, rows: normalRows(KINDS[kind].rows) })
  }
  return topics.length
}

scenario(
  'the table is written in each way, and read in each',
  async ({ note }) => {
    const folder = mkdtempSync(join(process.env.PROJECTS, 'table-'))
    const options = {
      console: ways.some(([name]) => name === 'console'),
      schemaRegistry: { schemas: { 'shop.Order': AVRO } },
      ...(stated.length > 0 && { formats }),
    }
    const seedOf = (topic) => {
      writeFileSync(join(folder, topic), linesOf(kindOf(topic)))
      return { seed: join(folder, topic) }
    }
    const created = Object.fromEntries(topics.map((topic) => [topic, topic.endsWith('.seed') ? seedOf(topic) : 1]))
    const [apart, beside] = [true, undefined].map((starts) => ways.filter(([, way]) => way.startsBroker === starts))
    await withSite(folder, { ...options, topics: created }, async (site) => {
      for (const way of beside) await write(folder, way, site)
    })
    for (const way of apart) await write(folder, way)
    let count = 0
    for (const way of apart) count += await check(folder, way)
    await withSite(folder, options, async (site) => {
      for (const way of beside) count += await check(folder, way, site)
      for (const kind of kinds)
        for (const [writer] of writers.filter(([, way]) => !way.hasNoHeaders))
          for (const { topic, bytes } of await site.broker.messages(`${kind}.${writer}`))
            assert.deepEqual({ topic, headers: bytes.headers }, { topic, headers: HEADERS })
    })
    note(
      `${writers.length} writers, ${count / topics.length} readers and ${kinds.length} kinds of topics: ${count} readings agree`,
    )
  },
  LONG,
)

const KEYS = Array.from({ length: 1000 }, (_, at) => (at % 2 ? `user-${at}` : `Müller ${at ** 3} 東京`))
const keyLines = (keys) => keys.map((key) => `${key}:v\n`).join('')
const kcat = (folder, { broker }, topic, keys) =>
  output(folder, ['kcat', '-P', '-K:', '-b', broker.bootstrapServers, '-t', topic], { input: keyLines(keys) })
const ofProgram = (program) => (folder, site, topic) => {
  writeFileSync(join(folder, 'keys.txt'), KEYS.join('\n'))
  const { command, env } = program()
  return output(folder, command, { env: { ...site.env, ...env, TOPIC: topic } })
}
const CLIENTS = [
  ['the Java client', 'murmur2', ofProgram(() => javaProgram('keys'))],
  ['kcat', 'crc32', (folder, site, topic) => kcat(folder, site, topic, KEYS)],
  ['Sarama', 'fnv1a', ofProgram(() => goProgram('TestKeys'))],
]

for (const [client, partitioner, writeKeys] of CLIENTS)
  scenario(
    `1,000 keys land where ${client} puts them`,
    async () => {
      const folder = mkdtempSync(join(process.env.PROJECTS, 'keys-'))
      const records = KEYS.map((key) => ({ key, value: 'v' }))
      const topics = { client: 6, test: 6, command: 6, seed: { partitions: 6, seed: records } }
      await withSite(folder, { topics, formats: { '*': { partitioner } } }, async (site) => {
        await writeKeys(folder, site, 'client')
        await site.broker.produce('test', records)
        await site.odradek(['produce', 'command', '-K:'], keyLines(KEYS))
        const placesOf = async (topic) =>
          new Map((await site.broker.messages(topic)).map(({ key, partition }) => [key, partition]))
        const wanted = await placesOf('client')
        assert.equal(wanted.size, KEYS.length)
        for (const topic of ['test', 'command', 'seed']) assert.deepEqual(await placesOf(topic), wanted)
      })
    },
    LONG,
  )

scenario(
  'tombstones leave no key of kcat alive, if the partitioner is stated',
  async ({ note }) => {
    const folder = mkdtempSync(join(process.env.PROJECTS, 'tombstones-'))
    const keys = Array.from({ length: 60 }, (_, at) => `user-${at}`)
    const compacted = { partitions: 6, config: { 'cleanup.policy': 'compact' } }
    const options = {
      topics: { stated: compacted, unstated: compacted },
      formats: { stated: { partitioner: 'crc32' } },
    }
    await withSite(folder, options, async (site) => {
      for (const topic of ['stated', 'unstated']) {
        await kcat(folder, site, topic, keys)
        await site.odradek(
          ['produce', topic, '--json'],
          keys.map((key) => `${JSON.stringify({ key, value: null })}\n`).join(''),
        )
      }
      await site.broker.clock.advance('9d')
      const alive = async (topic) => (await site.broker.messages(topic)).filter(({ value }) => value !== null).length
      assert.deepEqual([await alive('stated'), await alive('unstated')], [0, 46])
      note('0 of 60 keys are alive, and 46 without the partitioner')
    })
  },
  LONG,
)

await run('records', { ownNodes: true })
