// A checkout takes a directory back to a time when its topic had a short retention, and later files then return.
import { cpSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { apply, EVERYTHING, filesIn, intactValues, rollBackMetadata } from './mishaps.ts'

const topics = { aging: { config: { 'internal.segment.bytes': '200', 'retention.ms': '3600000' } } }
const valuesOf = (from: number, count: number) => Array.from({ length: count }, (_, at) => `<aging ${from + at}>`)
const KEPT = valuesOf(0, 5)
const start = (dataDir: string, config = {}) => startBroker({ dataDir, topics, config, logLevel: 'error' })

/** Writes the values, and lets two hours pass. Returns what is served then, and what findings name. */
async function live(dataDir: string, values: readonly string[] = [], config = {}) {
  await using broker = await start(dataDir, config)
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

t.test('segments that return below a log start which retention has raised are named', async (t) => {
  const { dir, earlier, later } = await history()
  apply(EVERYTHING, dir, earlier)
  t.strictSame(await live(dir, valuesOf(5, 7)), { served: [], named: [] }, 'an earlier copy is healthy')
  t.notMatch(readdirSync(dir).join(), /set-aside/)
  cpSync(later, dir, { recursive: true })
  const { served, named } = await live(dir)
  t.strictSame([...served, ...named].sort(), KEPT)
})

t.test('records that return without their metadata are not left to the retention of the other run', async (t) => {
  const { dir, earlier, later } = await history()
  apply(EVERYTHING, dir, earlier)
  await live(dir)
  cpSync(join(later, 'aging-0'), join(dir, 'aging-0'), { recursive: true })
  t.strictSame((await live(dir)).served, KEPT)
})

for (const [count, expires] of [
  [7, true],
  [3, true],
  [7, false],
  [5, false],
] as const) {
  t.test(`a folder that replaces one with ${count} ${expires ? 'expired' : 'other'} records loses none`, async (t) => {
    const { dir, earlier, later } = await history()
    apply(EVERYTHING, dir, earlier)
    {
      await using other = await start(dir)
      for (const value of valuesOf(5, count)) await other.produce('aging', [value])
      if (expires) await other.clock.advance('2h')
    }
    rmSync(join(dir, 'aging-0'), { recursive: true })
    cpSync(join(later, 'aging-0'), join(dir, 'aging-0'), { recursive: true })
    const { served, named } = await live(dir)
    t.strictSame([...new Set([...served, ...named])].sort(), KEPT)
  })
}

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
