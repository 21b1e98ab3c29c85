import { cpSync, existsSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as fc from 'fast-check'
import t from 'tap'
import type { Running } from '../../../src/entry/library/common.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { livePaths } from '../../live-paths.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { until } from '../../until.ts'
import {
  acceptLosses,
  apply,
  changedFiles,
  copyRunning,
  type Ending,
  EVERYTHING,
  end,
  filesIn,
  intactValues,
  mishaps,
  rollBackMetadata,
} from './mishaps.ts'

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

const LAYOUTS = { 'one broker': 8, 'two log directories': 4, 'three brokers': 2 }
type Layout = keyof typeof LAYOUTS

const dirsOf = (layout: Layout, dataDir: string): string[] =>
  layout === 'two log directories' ? [join(dataDir, 'a'), join(dataDir, 'b')] : [dataDir]

function start(layout: Layout, dataDir: string, topics: Partial<typeof TOPICS>): Promise<Running> {
  const options = { config, topics, logLevel: process.env.MISHAPS_LOG ? 'info' : 'error' } as const
  if (layout === 'three brokers') return startCluster({ ...options, dataDir })
  return startBroker({ ...options, config: { ...config, 'log.dirs': dirsOf(layout, dataDir).join() } })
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
async function history(layout: Layout) {
  const [dir, earlier, running] = ['stopped', 'earlier', 'running'].map((name) => join(home, `${name}-${layout}`))
  const first = await start(layout, dir!, { ...FIRST, ...FORGETFUL })
  const values = await write(first, FIRST, 7)
  await first.stop()
  cpSync(dir!, earlier!, { recursive: true })
  await using second = await start(layout, dir!, TOPICS)
  for (const topic of Object.keys(FORGETFUL)) await command(second, ['configs', 'alter', 'topic', topic, ...KEEPING])
  values.push(...(await write(second, TOPICS, 7)))
  copyRunning(dir!, running!)
  return { values, earlier: earlier!, copies: { stopped: dir!, running: running! } }
}

async function served(broker: Running): Promise<Set<string>> {
  const messages = await Promise.all(Object.keys(TOPICS).map((topic) => broker.messages(topic)))
  return new Set(messages.flat().map(({ value }) => value!))
}

/** Returns the topics without a hold whose configs, as clients see them, ask the broker to remove what is written now. */
async function expiringTopics(broker: Running): Promise<string[]> {
  const expiring: string[] = []
  const held = (await broker.findings()).find(({ kind }) => kind === 'cleaning-held')?.summary ?? ''
  for (const topic of Object.keys(FORGETFUL)) {
    if (held.includes(`${topic}-0`) || held.endsWith('more.')) continue
    const { stdout } = await runCommand(['topics', 'describe', topic, '-b', broker.bootstrapServers])
    if (/min\.cleanable|retention\.ms/.test(stdout) && !/retention\.ms\W+-1/.test(stdout)) expiring.push(topic)
  }
  return expiring
}

/** Starts on `dir`, and writes `count` records to each topic. Returns those that are to last, what is served, and what findings name. */
async function live(layout: Layout, dir: string, count: number, ending: Ending = 'stop') {
  await using broker = await start(layout, dir, TOPICS)
  await acceptLosses(broker, ...dirsOf(layout, dir))
  const acknowledged = count === 0 ? [] : await write(broker, TOPICS, count)
  const expiring = await expiringTopics(broker)
  const added = acknowledged.filter((value) => !expiring.some((topic) => value.startsWith(`<${topic} `)))
  await broker.clock.advance('2h')
  const read = await served(broker)
  const findings = (await broker.findings()).flatMap(({ evidence }) => evidence).join()
  await end(broker, dir, ending)
  return { added, read, named: intactValues(dir, (file) => findings.includes(`${join(dir, dirname(file))} has`)) }
}

/** Returns what a start does not serve of `all`, or else of what is intact and not set aside. */
async function firstLife(layout: Layout, dir: string, count: number, ending: Ending, all?: readonly string[]) {
  const [intact, before] = [intactValues(dir), filesIn(dir)]
  try {
    const { added, read } = await live(layout, dir, count, ending)
    const aside = intactValues(dir, (file) => file.includes('set-aside'))
    const expected = [...(all ?? [...intact].filter((value) => !aside.has(value))), ...added]
    return { added, missing: expected.filter((value) => !read.has(value)) }
  } catch (error) {
    if (!/is empty, while/.test(String(error))) return { added: [], missing: [String(error)] }
    return { added: [], missing: filesIn(dir).filter((file) => !before.includes(file)) }
  }
}

/** Copies files back. Returns the values that are then neither served nor named, unless the copy has overwritten them. */
async function secondLife(
  layout: Layout,
  dir: string,
  back: { from: string; files: string[]; replaces: boolean },
  values: string[],
  added: string[],
) {
  const folders = new Set(
    back.files.map(dirname).filter((name) => back.replaces && /(aging|latest|orders)-0$/.test(name)),
  )
  const overwritten = intactValues(dir, (file) => back.files.includes(file) || folders.has(dirname(file)))
  for (const folder of folders) rmSync(join(dir, folder), { recursive: true, force: true })
  for (const name of [...back.files, ...folders]) cpSync(join(back.from, name), join(dir, name), { recursive: true })
  const { read, named } = await live(layout, dir, 0)
  if (RUNS > 0) console.log(`# added ${added.length}, only named: ${values.filter((value) => !read.has(value)).join()}`)
  const expected = [...values, ...added.filter((value) => !overwritten.has(value))]
  return expected.filter((value) => !read.has(value) && !named.has(value))
}

for (const [layout, runs] of Object.entries(LAYOUTS) as [Layout, number][]) {
  t.test(
    `a start with ${layout} takes writes whatever has happened to the files, and the next one undoes it`,
    async (t) => {
      t.setTimeout(180_000 + RUNS * 20_000)
      const { values, earlier, copies } = await history(layout)
      const dir = join(home, 'tried')
      const cases = fc.tuple(
        fc.constantFrom('stopped', 'running' as const),
        fc.array(mishaps, { minLength: 1, maxLength: 4 }),
        fc.constantFrom(3, 0),
        fc.constantFrom('stop', 'kill' as const),
      )
      let replaces = false
      for (const [copy, list, count, ending] of [
        ['stopped', [], 3, 'stop'],
        ['running', [], 3, 'stop'],
        ['stopped', [EVERYTHING], 3, 'stop'],
        ['stopped', [EVERYTHING], 0, 'stop'],
        ['stopped', [EVERYTHING], 3, 'kill'],
        ...(await fc.sample(cases, { numRuns: RUNS || runs })),
      ] as const) {
        replaces = !replaces
        rmSync(dir, { recursive: true, force: true })
        cpSync(copies[copy], dir, { recursive: true })
        const title = [copy, ...list.map((mishap) => apply(mishap, dir, earlier)), `${count} written`, ending].join(
          '; ',
        )
        if (!title.includes(process.env.MISHAPS_LOG ?? '')) continue
        if (RUNS > 0) t.comment(title)
        const back = { from: copies[copy], files: changedFiles(dir, copies[copy]), replaces }
        const { added, missing } = await firstLife(layout, dir, count, ending, list.length === 0 ? values : undefined)
        t.strictSame(missing, [], `${title} ${missing}`)
        if (list.length === 0) continue
        const lost = await secondLife(layout, dir, back, values, added).catch((error) => [String(error)])
        t.strictSame(lost, [], `${title}; files back ${lost}`)
      }
      rmSync(dir, { recursive: true })
      cpSync(copies.stopped, dir, { recursive: true })
      rollBackMetadata(dir, earlier)
      t.strictSame((await firstLife(layout, dir, 3, 'stop')).missing, [], 'all metadata is older than the configs')
    },
  )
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
    const stored = () => livePaths(tieredStorage).filter((name) => name.endsWith('.log'))
    const before = stored().length
    await command(broker, ['configs', 'alter', 'topic', 'orders', '--add-config', 'local.retention.ms=60000'])
    await broker.produce('orders', ['c'])
    await broker.clock.advance('8d')
    t.ok(stored().length > before, 'uploads go on')
    t.equal((await broker.messages('orders')).length, 3)
    t.strictSame(
      (await broker.findings()).map(({ kind }) => kind),
      ['cleaning-held'],
    )
  })
}
