// A checkout takes a directory back to a time when its topic had a short retention, and later files then return.
import { cpSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { acceptLosses, apply, EVERYTHING, end, filesIn, intactValues, rollBackMetadata } from './mishaps.ts'

const topics = { aging: { config: { 'internal.segment.bytes': '200', 'retention.ms': '3600000' } } }
const valuesOf = (from: number, count: number) => Array.from({ length: count }, (_, at) => `<aging ${from + at}>`)
const KEPT = valuesOf(0, 5)
const start = (dataDir: string, config = {}) => startBroker({ dataDir, topics, config, logLevel: 'error' })

/** Writes the values, and lets two hours pass. Returns what is served then, and what findings name. */
async function live(dataDir: string, values: readonly string[] = [], config = {}) {
  await using broker = await start(dataDir, config)
  await acceptLosses(broker, dataDir)
  for (const value of values) await broker.produce('aging', [value])
  await broker.clock.advance('2h')
  const served = (await broker.messages('aging')).map(({ value }) => value)
  const evidence = (await broker.findings()).flatMap((finding) => finding.evidence).join()
  return { served, named: [...intactValues(dataDir, (file) => evidence.includes(join(dataDir, dirname(file))))] }
}

/** `later` has lifted the retention of `earlier`, and has the records KEPT. `dir` is a copy of it. */
async function history() {
  const home = temporaryDir()
  const [dir, earlier, later] = [join(home, 'dir'), join(home, 'earlier'), join(home, 'later')]
  await (await start(dir)).stop()
  cpSync(dir, earlier, { recursive: true })
  {
    await using broker = await start(dir)
    const alter = ['configs', 'alter', 'topic', 'aging', '--add-config', 'retention.ms=-1']
    await runCommand([...alter, '-b', broker.bootstrapServers])
    for (const value of KEPT) await broker.produce('aging', [value])
  }
  cpSync(dir, later, { recursive: true })
  return { dir, earlier, later }
}

t.test('the leader epochs of lost records show that the metadata is older, so new records stay', async (t) => {
  const { dir, earlier } = await history()
  rollBackMetadata(dir, earlier)
  for (const file of filesIn(dir)) if (/^aging.*\.log$/.test(file)) rmSync(join(dir, file))
  t.strictSame((await live(dir, valuesOf(5, 3))).served, valuesOf(5, 3))
})

const RETURNS: Record<string, (from: string, to: string) => void> = {
  'the directory is copied over it': (from, to) => cpSync(from, to, { recursive: true }),
  'a folder is copied over it': (from, to) => cpSync(join(from, 'aging-0'), join(to, 'aging-0'), { recursive: true }),
  'a folder replaces its own': (from, to) => {
    rmSync(join(to, 'aging-0'), { recursive: true })
    cpSync(join(from, 'aging-0'), join(to, 'aging-0'), { recursive: true })
  },
  'only segment files return': (from, to) => {
    for (const file of filesIn(from))
      if (/^aging.*\.log$/.test(file)) cpSync(join(from, file), join(to, file), { preserveTimestamps: true })
  },
}

for (const ending of ['stop', 'kill'] as const) {
  t.test(`no record that returns after the ${ending} of another run is left to its retention`, async (t) => {
    t.setTimeout(300_000)
    const { dir, earlier, later } = await history()
    const other = join(dir, '..', 'other')
    for (const [count, expires] of [
      [0, false],
      [3, true],
      [7, true],
      [5, false],
      [7, false],
    ] as const) {
      apply(EVERYTHING, dir, earlier)
      const broker = await start(dir)
      for (const value of valuesOf(KEPT.length, count)) await broker.produce('aging', [value])
      if (expires) await broker.clock.advance('2h')
      await end(broker, dir, ending)
      rmSync(other, { recursive: true, force: true })
      cpSync(dir, other, { recursive: true, preserveTimestamps: true })
      t.strictSame(await live(dir), { served: [], named: [] }, 'the other run alone is healthy')
      t.notMatch(readdirSync(dir).join(), /set-aside/)
      for (const [how, bringBack] of Object.entries(RETURNS)) {
        rmSync(dir, { recursive: true })
        cpSync(other, dir, { recursive: true, preserveTimestamps: true })
        bringBack(later, dir)
        const { served, named } = await live(dir)
        const lost = KEPT.filter((value) => !served.includes(value) && !named.includes(value))
        t.strictSame(lost, [], `it has ${count} ${expires ? 'expired ' : ''}records, and ${how}`)
      }
    }
  })
}

t.test('compaction and retention in a cluster leave retention on after a kill', async (t) => {
  const dataDir = join(temporaryDir(), 'data')
  const compacted = { 'internal.segment.bytes': '200', 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' }
  const options = { dataDir, topics: { ...topics, latest: { config: compacted } }, logLevel: 'error' } as const
  for (let life = 0; life < 3; life++) {
    const cluster = await startCluster(options)
    const run = (...args: string[]) => runCommand([...args, '-b', cluster.bootstrapServers])
    t.notMatch((await run('topics', 'describe', 'aging')).stdout, /retention\.ms\W+-1/)
    for (const value of KEPT) await cluster.produce('latest', [{ key: 'same', value }])
    await cluster.produce('aging', KEPT)
    await cluster.clock.advance('2h')
    t.strictSame(await cluster.messages('aging'), [])
    t.ok((await cluster.messages('latest')).length < KEPT.length)
    await cluster.produce('aging', KEPT)
    t.strictSame(await cluster.findings(), [])
    await end(cluster, dataDir, 'kill')
  }
})

for (const runs of [2, 4]) {
  t.test(`the snapshots of ${runs} other runs do not hide the configs of a metadata log that returns`, async (t) => {
    const { dir, earlier, later } = await history()
    apply(EVERYTHING, dir, earlier)
    for (let run = 0; run < runs; run++) await live(dir, [], { 'metadata.log.max.record.bytes.between.snapshots': 1 })
    cpSync(later, dir, { recursive: true })
    t.strictSame((await live(dir)).served, KEPT)
  })
}

t.test('snapshots of the same run leave retention on', async (t) => {
  const dir = temporaryDir()
  for (let run = 0; run < 3; run++) {
    const outcome = await live(dir, valuesOf(run, 1), { 'metadata.log.max.record.bytes.between.snapshots': 1 })
    t.strictSame(outcome, { served: [], named: [] })
  }
  t.notMatch(readdirSync(dir).join(), /set-aside/)
})
