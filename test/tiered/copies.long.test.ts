import { cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { type BrokerOptions, startBroker, startCluster } from '../../src/index.ts'
import type { TestControls } from '../../src/tools/controls/controls.ts'
import { runCommand, wordsOf } from '../entry/cli/command.ts'
import { livePaths } from '../live-paths.ts'
import { Program, ready, startBrokerProcess } from '../node/broker-process.ts'
import { formatOnce } from '../node/first-start.ts'
import { freePortRow } from '../ports.ts'
import { QUICK_TIERING } from '../soak/tiering.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { valuesOf } from '../tools/controls/setup.ts'
import { kindsOf } from '../tools/findings/setup.ts'
import { until } from '../until.ts'

const COLD = { 'remote.storage.enable': true, 'local.retention.ms': 1 }

/** A store, and brokers that use it from data directories beside it. */
function siteOf(t: Test) {
  const dir = temporaryDir()
  const path = (name: string) => join(dir, name)
  const common = { tieredStorage: path('store'), config: QUICK_TIERING, logLevel: 'error' } as const
  const filesIn = (name: string) => livePaths(path(name))
  const start = async (name: string, options: BrokerOptions = {}) => {
    const broker = await startBroker({ ...common, dataDir: path(name), ...options })
    t.teardown(() => broker.stop())
    return broker
  }
  const offloaded = (name: string, end: number) =>
    until(() => filesIn(`${name}/cold-0`).every((file) => !file.endsWith('.log') || Number.parseInt(file, 10) === end))
  const filled = async (name: string, ...seed: string[]) => {
    const broker = await start(name, { topics: { cold: { seed, config: COLD } } })
    await offloaded(name, seed.length)
    return broker
  }
  const storedLogs = () => filesIn('store').filter((file) => file.endsWith('.log')).length
  return { path, common, start, offloaded, filled, storedLogs }
}

const read = async (broker: TestControls) => valuesOf(await broker.messages('cold'))

const command = ({ bootstrapServers }: { readonly bootstrapServers: string }, line: string) =>
  runCommand([...line.split(' '), '-b', bootstrapServers])

t.test('clusters share a store, and a restore takes only the one that is named and has stopped', async (t) => {
  const { start, filled, storedLogs } = siteOf(t)
  const [one, other] = [await filled('one', 'a'), await filled('other', 'b')]
  t.same([await kindsOf(one), await kindsOf(other)], [[], []])
  const [, clusterId] = /Cluster: (\S+)/.exec((await command(one, 'cluster')).stdout)!
  await t.rejects(start('new', { restore: true }), /has several clusters; give --restore=\S+ for cold as of/)
  await t.rejects(start('new', { restore: { clusterId: 'nobody' } }), /has no cluster nobody/)
  await t.rejects(start('new', { restore: { clusterId: clusterId! } }), /belongs to a cluster that is still running/)
  t.same([await kindsOf(one), storedLogs()], [[], 2])
  await one.stop()
  const restored = await start('new', { restore: { clusterId: clusterId! } })
  await t.rejects(restored.reset(), /would delete its records/)
  t.same([await read(restored), await read(other)], [['a'], ['b']])
  await command(other, 'topics delete cold')
  await until(() => storedLogs() === 1)
  t.same(await read(restored), ['a'])
})

t.test('a copy from before the first tiered topic leaves the objects of its original alone', async (t) => {
  const { path, start, offloaded } = siteOf(t)
  const tier = 'configs alter topic cold --add-config remote.storage.enable=true --add-config local.retention.ms=1'
  await (await start('original', { topics: { cold: { seed: ['a'] } } })).stop()
  cpSync(path('original'), path('copy'), { recursive: true })
  const [original, copy] = [await start('original'), await start('copy')]
  await command(original, tier)
  await offloaded('original', 1)
  await command(copy, tier)
  await until(async () => (await kindsOf(copy)).includes('store-barred'))
  t.same([await kindsOf(original), await read(original)], [[], ['a']])
  t.has(await command(copy, 'storage take-over'), { code: 0 })
  await until(async () => (await kindsOf(original)).includes('store-barred'))
  await offloaded('copy', 1)
  t.same(await read(copy), ['a'])
})

/** Starts a copy of the disk that has only the record a, after its original has restarted and uploaded b and c. */
async function startEarlierCopy({ path, start, offloaded, filled }: ReturnType<typeof siteOf>) {
  await (await filled('data', 'a')).stop()
  cpSync(path('data'), path('backup'), { recursive: true })
  const later = await start('data')
  await later.produce('cold', ['b', 'c'])
  await offloaded('data', 3)
  await later.stop()
  rmSync(path('data'), { recursive: true })
  renameSync(path('backup'), path('data'))
  const earlier = await start('data')
  await until(async () => (await kindsOf(earlier)).includes('store-ahead'))
  return earlier
}

t.test('an earlier copy of the disk reports the newer records of the store, and continues behind them', async (t) => {
  const site = siteOf(t)
  await (await startEarlierCopy(site)).stop()
  const earlier = await site.start('data')
  t.has(await command(earlier, 'storage take-over'), { code: 0 })
  await site.offloaded('data', 3)
  await earlier.produce('cold', ['d'])
  t.same([await read(earlier), await kindsOf(earlier)], [['a', 'b', 'c', 'd'], []])
})

for (const [when, before, after] of [
  ['before', ['x', 'y'], []],
  ['after', [], ['x', 'y']],
] as const) {
  t.test(`records written ${when} a take-over are not replaced by the other copy's of the same epoch`, async (t) => {
    const earlier = await startEarlierCopy(siteOf(t))
    for (const value of before) await earlier.produce('cold', [value])
    t.has(await command(earlier, 'storage take-over'), { code: 0 })
    await earlier.clock.advance('1s')
    for (const value of after) await earlier.produce('cold', [value])
    for (let round = 0; round < 3; round++) await earlier.clock.advance('3m')
    t.same(await read(earlier), ['a', 'x', 'y'])
    t.match(JSON.stringify(await earlier.findings()), /another copy of this cluster has stored the offsets 1 to 2/)
  })
}

t.test('startCluster, --brokers and --processes restore a topic, and an empty broker points to it', async (t) => {
  const { path, common, filled } = siteOf(t)
  await (await filled('lost', 'a', 'b')).stop()
  await t.rejects(startCluster({ ...common, restore: 'yes' as never }), /restore must be true, or an object/)
  await t.rejects(startBroker({ restore: true }), /needs --tiered-storage/)
  const cluster = await startCluster({ ...common, brokers: 2, restore: true })
  t.same(await read(cluster).finally(() => cluster.stop()), ['a', 'b'])
  t.match(await runCommand(['start', '--port', '0', '--restore', '--rehearse=yes']), {
    stderr: /--rehearse takes no value/,
  })
  const flagsOf = (config: object) => Object.entries(config).flatMap((pair) => ['-c', pair.join('=')])
  const store = ['--tiered-storage', path('store'), ...flagsOf(QUICK_TIERING)]
  const controller = `127.0.0.1:${await freePortRow(1)}`
  const quorum = {
    'controller.quorum.voters': `1@${controller}`,
    'controller.listener.names': 'CONTROLLER',
    listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
  }
  formatOnce(path('processes/node-1'))
  for (const [flag, more] of Object.entries({ '--brokers': ['--port', '0'], '--processes': flagsOf(quorum) })) {
    const args = ['start', ...store, '-d', path(flag.slice(2)), flag, '2', ...more, '--restore']
    const { program, bootstrap } = await ready(new Program({ args }))
    t.has(await command({ bootstrapServers: bootstrap }, 'consume cold --from-beginning --exit'), { stdout: 'a\nb\n' })
    program.signal('SIGTERM')
    await program.exited
    t.match(program.stderr, /restored cold from the store: 1 partition/, flag)
    t.notMatch(program.stderr, /another cluster/)
  }
  const { program } = await startBrokerProcess({ args: store })
  await program.waitFor('the hint', ({ stderr }) => /topics of another cluster \(cold\).*--restore/.test(stderr))
  await program.kill()
})

t.test('after a recovery from older metadata in production, only commands delete records', async (t) => {
  const { path, start, offloaded, storedLogs } = siteOf(t)
  const production = { profile: 'production', config: QUICK_TIERING } as const
  const topics = { cold: { seed: ['a'], config: COLD }, kept: { seed: ['k'], config: { 'retention.ms': 3_600_000 } } }
  const first = await start('data', { ...production, topics })
  await offloaded('data', 1)
  await first.stop()
  const metadata = path('data/__cluster_metadata-0')
  cpSync(metadata, path('older'), { recursive: true })
  const second = await start('data', { ...production, topics: { forgotten: { seed: ['f'], config: COLD } } })
  await command(second, 'configs alter topic kept --add-config retention.ms=-1')
  await until(() => storedLogs() === 2)
  await second.stop()
  rmSync(metadata, { recursive: true })
  renameSync(path('older'), metadata)
  const recovered = await runCommand(['storage', 'recover', '-d', path('data'), '--execute'])
  t.match(recovered, { code: 0, stdout: /on hold.*odradek storage resume-cleaning/ })

  const broker = await start('data', production)
  t.has(await command(broker, 'storage take-over'), { code: 0 })
  for (const _ of [1, 2]) await broker.clock.advance('36h')
  t.same([valuesOf(await broker.messages('kept')), storedLogs()], [['k'], 2])

  const { stdout } = await command(broker, 'storage purge')
  t.match(stdout, /^forgotten has [^\n]*\n$/)
  t.match(await command(broker, 'storage purge --topic-id other'), { code: 1, stderr: /no forgotten topic/ })
  t.equal(storedLogs(), 2)
  t.match(await runCommand(wordsOf(/odradek (.*)/.exec(stdout)![1]!)), { code: 0, stdout: /^Deleted .* of forgotten/ })
  t.match(await command(broker, 'storage resume-cleaning'), { stdout: 'resume in cold, kept.' })
  await broker.clock.advance('2h')
  t.same([await broker.messages('kept'), storedLogs(), await read(broker)], [[], 1, ['a']])
})
