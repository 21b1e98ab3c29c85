import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import fc from 'fast-check'
import t from 'tap'
import type { Running } from '../../../src/entry/library/common.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { apply, intactValues, mishaps } from './mishaps.ts'

/** For a sweep, set MISHAPS to the number of directories of each kind. */
const RUNS = Number(process.env.MISHAPS ?? 0)
const home = temporaryDir()
const config = {
  'offsets.topic.num.partitions': '1',
  'broker.session.timeout.ms': '9000',
  'metadata.log.max.record.bytes.between.snapshots': '3000',
}
const segments = { 'internal.segment.bytes': '200' }
const FIRST = { orders: { config: segments }, lone: { partitions: 3, replicationFactor: 1 } }
const TOPICS = { ...FIRST, later: { config: { ...segments, 'cleanup.policy': 'compact' } } }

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
      await broker.produce(topic, [{ key: String(written), value, partition: topic === 'lone' ? i % 3 : 0 }])
      values.push(value)
    }
  }
  const commit = ['groups', 'reset-offsets', 'app', '--topic', 'orders', '--to-latest', '--execute']
  const { code, stderr } = await runCommand([...commit, '-b', broker.bootstrapServers])
  if (code !== 0) throw new Error(stderr)
  return values
}

/** Leaves copies of a directory: after a first stop, during the second run, and after its stop. */
async function history(brokers: number) {
  const [dir, earlier, running] = ['stopped', 'earlier', 'running'].map((name) => join(home, `${name}-${brokers}`))
  const first = await start(brokers, dir!, FIRST)
  const values = await write(first, FIRST, 7)
  await first.stop()
  cpSync(dir!, earlier!, { recursive: true })
  await using second = await start(brokers, dir!, TOPICS)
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
  })
}
