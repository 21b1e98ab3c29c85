import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import t from 'tap'
import type { Running } from '../../../src/entry/library/common.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { until } from '../../until.ts'
import { apply, intactValues, mishaps, rollBackMetadata } from './mishaps.ts'

/** For a sweep, set MISHAPS to the number of directories of each kind. */
const RUNS = Number(process.env.MISHAPS ?? 0)
const home = temporaryDir()
const config = {
  'offsets.topic.num.partitions': '1',
  'broker.session.timeout.ms': '9000',
  'metadata.log.max.record.bytes.between.snapshots': '3000',
}
const segments = { 'internal.segment.bytes': '200' }
/** These topics lose their records, unless the metadata has the later change of their configs. */
const FORGETFUL = {
  aging: { config: { ...segments, 'retention.ms': '3600000', 'retention.bytes': '200' } },
  latest: { config: { ...segments, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' } },
}
const KEEPING = ['retention.ms=-1', 'retention.bytes=-1', 'cleanup.policy=delete'].flatMap((pair) => [
  '--add-config',
  pair,
])
const FIRST = { orders: { config: segments }, lone: { partitions: 3, replicationFactor: 1 } }
const TOPICS = { ...FIRST, aging: {}, latest: {}, later: { config: { ...segments, 'cleanup.policy': 'compact' } } }

function start(brokers: number, dataDir: string, topics: Partial<typeof TOPICS>): Promise<Running> {
  const options = { dataDir, config, topics, logLevel: process.env.MISHAPS_LOG ? 'info' : 'error' } as const
  return brokers === 1 ? startBroker(options) : startCluster({ ...options, brokers })
}

let written = 0
async function write(broker: Running, topics: Partial<typeof TOPICS>, count: number): Promise<string[]> {
  const values: string[] = []
  for (const topic of Object.keys(topics)) {
    for (let i = 0; i < count; i++) {
      const value = `<${topic} ${written++}>`
      await broker.produce(topic, [
        { key: topic === 'latest' ? 'same' : String(written), value, partition: topic === 'lone' ? i % 3 : 0 },
      ])
      values.push(value)
    }
  }
  await command(broker, ['groups', 'reset-offsets', 'app', '--topic', 'orders', '--to-latest', '--execute'])
  return values
}

async function command(broker: Running, args: readonly string[]): Promise<void> {
  const { code, stderr } = await runCommand([...args, '-b', broker.bootstrapServers])
  if (code !== 0) throw new Error(stderr)
}

/** Leaves copies of a directory: after a first stop, during the second run, and after its stop. */
async function history(brokers: number) {
  const [dir, earlier, running] = ['stopped', 'earlier', 'running'].map((name) => join(home, `${name}-${brokers}`))
  const first = await start(brokers, dir!, { ...FIRST, ...FORGETFUL })
  const values = await write(first, FIRST, 7)
  await first.stop()
  cpSync(dir!, earlier!, { recursive: true })
  await using second = await start(brokers, dir!, TOPICS)
  for (const topic of Object.keys(FORGETFUL)) await command(second, ['configs', 'alter', 'topic', topic, ...KEEPING])
  values.push(...(await write(second, TOPICS, 7)))
  cpSync(dir!, running!, { recursive: true, filter: (file) => !/\.(lock|tmp|part)$/.test(file) })
  return { values, earlier: earlier!, copies: { stopped: dir!, running: running! } }
}

async function served(broker: Running): Promise<Set<string>> {
  const messages = await Promise.all(Object.keys(TOPICS).map((topic) => broker.messages(topic)))
  return new Set(messages.flat().map(({ value }) => value!))
}

/** Starts on `dir`, and writes. Returns what is not served of `all`, or else of what is intact and not set aside. */
async function missingValues(brokers: number, dir: string, all: readonly string[] | undefined): Promise<string[]> {
  const intact = intactValues(dir)
  const startMs = performance.now()
  await using broker = await start(brokers, dir, TOPICS)
  const added = await write(broker, TOPICS, 3)
  if (RUNS > 0) console.log(`# took writes after ${Math.round(performance.now() - startMs)} ms`)
  await broker.clock.advance('2h')
  const read = await served(broker)
  await broker.stop()
  const aside = intactValues(dir, (file) => file.includes('-stray'))
  return [...(all ?? [...intact].filter((value) => !aside.has(value))), ...added].filter((value) => !read.has(value))
}

for (const brokers of [1, 3]) {
  t.test(`a directory of ${brokers} starts and takes writes, whatever has happened to its files`, async (t) => {
    t.setTimeout(120_000 + RUNS * 20_000)
    const { values, earlier, copies } = await history(brokers)
    const dir = join(home, 'tried')
    const cases = fc.tuple(
      fc.constantFrom('stopped', 'running' as const),
      fc.array(mishaps, { minLength: 1, maxLength: 4 }),
    )
    const drawn = fc.sample(cases, RUNS || (brokers === 1 ? 12 : 4))
    for (const [copy, list] of [['stopped', []], ['running', []], ...drawn] as const) {
      rmSync(dir, { recursive: true, force: true })
      cpSync(copies[copy], dir, { recursive: true })
      const title = [copy, ...list.map((mishap) => apply(mishap, dir, earlier))].join('; ')
      if (!title.includes(process.env.MISHAPS_LOG ?? '')) continue
      if (RUNS > 0) t.comment(title)
      const missing = await missingValues(brokers, dir, list.length === 0 ? values : undefined).catch(String)
      t.strictSame(missing, [], `${title} ${missing}`)
    }
    rmSync(dir, { recursive: true })
    cpSync(copies.stopped, dir, { recursive: true })
    rollBackMetadata(dir, earlier)
    t.strictSame(await missingValues(brokers, dir, undefined), [], 'all metadata is older than the configs')
  })
}

for (const since of ['its creation', 'a lost change']) {
  t.test(`older metadata neither hides nor disowns the records of a topic that is tiered since ${since}`, async (t) => {
    const at = (name: string) => join(home, since, name)
    const [dataDir, earlier, tieredStorage] = [at('data'), at('earlier'), at('store')]
    const options = { dataDir, tieredStorage, config: { 'rlmm.config.remote.log.metadata.topic.num.partitions': 1 } }
    const tiered = { 'remote.storage.enable': 'true', 'local.retention.ms': '60000' }
    const first = await startBroker({
      ...options,
      topics: { orders: { config: since === 'its creation' ? tiered : {} } },
    })
    await first.produce('orders', ['a'])
    await first.clock.advance('2m')
    await first.stop()
    cpSync(dataDir, earlier, { recursive: true })
    const second = await startBroker(options)
    await command(second, [
      'configs',
      'alter',
      'topic',
      'orders',
      ...Object.entries(tiered).flatMap((pair) => ['--add-config', pair.join('=')]),
    ])
    await second.produce('orders', ['b'])
    await second.clock.advance('1h')
    await second.stop()
    t.notOk(existsSync(join(dataDir, 'orders-0', `${'0'.repeat(20)}.log`)))
    rollBackMetadata(dataDir, earlier)

    await using broker = await startBroker(options)
    const read = await until(() => broker.messages('orders').catch(() => undefined))
    t.strictSame(
      read.map(({ value }) => value),
      ['a', 'b'],
    )
    const stored = () => readdirSync(tieredStorage, { recursive: true }).filter((name) => String(name).endsWith('.log'))
    const before = stored().length
    await command(broker, ['configs', 'alter', 'topic', 'orders', '--add-config', 'local.retention.ms=60000'])
    await broker.produce('orders', ['c'])
    await broker.clock.advance('8d')
    t.ok(stored().length > before, 'uploads go on')
    t.equal((await broker.messages('orders')).length, 3)
    t.strictSame(await broker.findings(), [])
  })
}
