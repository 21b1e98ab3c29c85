import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import type { Running } from '../../../src/entry/library/common.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { run } from '../broker-process.ts'
import { acceptLosses, contentOf } from './mishaps.ts'

const home = temporaryDir()
const METADATA = '__cluster_metadata-0'
const segment = (base: number) => `${String(base).padStart(20, '0')}.log`
const valuesOf = (topic: string, from: number, count: number) =>
  Array.from({ length: count }, (_, at) => `<${topic} ${from + at}>`)
const served = async (broker: Running, topic: string) => (await broker.messages(topic)).map(({ value }) => value).sort()

type Options = NonNullable<Parameters<typeof startBroker>[0]>
const start = (options: Options) => startBroker({ logLevel: 'error', ...options })

/** Runs a broker that writes each value as a batch of its own, in turn to the partitions of its topic. */
async function write(options: Options, values: readonly string[], partitions = 1): Promise<void> {
  await using broker = await start(options)
  for (const [at, value] of values.entries())
    await broker.produce(/\w+/.exec(value)![0], [{ value, partition: at % partitions }])
}

for (const [late, key] of [
  ['a', 'log.dirs'],
  ['b', 'log.dirs'],
  ['a', 'metadata.log.dir'],
  ['b', 'metadata.log.dir'],
] as const) {
  t.test(`a start is refused, and changes nothing, until ${late} of ${key} is mounted`, async (t) => {
    const root = join(home, `${key}-${late}`)
    const [a, b] = [join(root, 'a'), join(root, 'b')]
    const config = key === 'log.dirs' ? { [key]: `${a},${b}` } : { [key]: a, 'log.dirs': b }
    const options = { config, topics: { orders: 4 } }
    await write(options, valuesOf('orders', 0, 8), 4)
    renameSync(join(root, late), `${root}-disk`)
    mkdirSync(join(root, late, 'backup-2025'), { recursive: true })
    const before = contentOf(root)
    for (const profile of [undefined, 'development', 'production'] as const)
      await t.rejects(start({ ...options, ...(profile && { profile }) }), /is empty, while .* mount its disk/)
    t.strictSame(contentOf(root), before)
    rmSync(join(root, late), { recursive: true })
    renameSync(`${root}-disk`, join(root, late))
    await using broker = await start(options)
    t.strictSame([await served(broker, 'orders'), await broker.findings()], [valuesOf('orders', 0, 8), []])
  })
}

const WITNESSES: Record<string, (dataDir: string) => unknown> = {
  'has run in production': (dataDir) => write({ dataDir, profile: 'production' }, []),
  'has the reserve file of an earlier release': (dataDir) => writeFileSync(join(dataDir, '.disk-reserve'), ''),
  'has the checkpoints of Apache Kafka': (dataDir) =>
    writeFileSync(join(dataDir, 'recovery-point-offset-checkpoint'), '0\n1\norders 0 1\n'),
}
for (const [what, leave] of Object.entries(WITNESSES)) {
  t.test(`a directory that ${what} is recovered only if the profile is given`, async (t) => {
    const dataDir = join(home, what)
    await write({ dataDir, topics: { orders: 1 } }, ['<orders 0>'])
    await leave(dataDir)
    await write({ dataDir }, ['<orders 1>'])
    const file = join(dataDir, METADATA, segment(0))
    truncateSync(file, readFileSync(file).length - 1)
    const before = contentOf(dataDir)
    for (const options of [{}, { profile: 'production' }] as const)
      await t.rejects(start({ ...options, dataDir }), /the metadata log is damaged/)
    t.strictSame(contentOf(dataDir), before)
    await using broker = await start({ dataDir, profile: 'development' })
    t.strictSame(await served(broker, 'orders'), valuesOf('orders', 0, 2))
  })
}

t.test('a cluster that has run in production does not rebuild its metadata from one node', async (t) => {
  const dataDir = join(home, 'cluster')
  await (await startCluster({ dataDir, profile: 'production' })).stop()
  for (const node of ['node-2', 'node-3']) rmSync(join(dataDir, node), { recursive: true })
  await t.rejects(startCluster({ dataDir }), /has the metadata of only 1 of 3 nodes/)
})

t.test(
  'the directory of a single broker is no node of a cluster, nor the reverse, and neither start writes',
  async (t) => {
    const [single, cluster] = [join(home, 'single'), join(home, 'three')]
    await write({ dataDir: join(single, 'node-1'), topics: { orders: 1 } }, ['<orders 0>'])
    await (await startCluster({ dataDir: cluster })).stop()
    const before = [contentOf(single), contentOf(cluster)]
    const advice = /^[^.]*(\.\S[^.]*)*"odradek dump" and "odradek start --load"\.$/
    await t.rejects(startCluster({ dataDir: single }), { message: advice })
    for (const node of ['node-1', 'node-2'])
      await t.rejects(start({ dataDir: join(cluster, node) }), { message: advice })
    t.strictSame([contentOf(single), contentOf(cluster)], before)
  },
)

for (const profile of ['development', 'production'] as const) {
  t.test(`an empty partition takes back its stray directory in ${profile}`, async (t) => {
    const options = { dataDir: join(home, `stray-${profile}`), profile, topics: { orders: 1 } }
    await write(options, valuesOf('orders', 0, 3))
    const [dir, stray] = ['orders-0', `orders-0.${'a'.repeat(32)}-stray`].map((name) => join(options.dataDir, name))
    renameSync(dir!, stray!)
    mkdirSync(dir!)
    cpSync(join(stray!, 'partition.metadata'), join(dir!, 'partition.metadata'))
    await write(options, ['<orders 3>'])
    await using broker = await start(options)
    t.strictSame([await served(broker, 'orders'), await broker.findings()], [valuesOf('orders', 0, 4), []])
  })
}

t.test('a finding names a stray directory whose partition has new records, until it is removed', async (t) => {
  const dataDir = join(home, 'both')
  await write({ dataDir, topics: { orders: 1 } }, valuesOf('orders', 0, 3))
  const stray = join(dataDir, `orders-0.${'a'.repeat(32)}-stray`)
  renameSync(join(dataDir, 'orders-0'), `${dataDir}-away`)
  await write({ dataDir }, ['<orders 3>'])
  renameSync(`${dataDir}-away`, stray)
  await using broker = await start({ dataDir, profile: 'production' })
  await acceptLosses(broker, dataDir)
  const named = async () => (await broker.findings()).filter(({ kind }) => kind === 'records-set-aside')
  t.strictSame(await served(broker, 'orders'), ['<orders 3>'])
  t.match(await named(), [{ evidence: [`${stray} has offsets 0 to 2 (stray).`] }])
  rmSync(stray, { recursive: true })
  t.strictSame(await named(), [])
})

t.test('a topic that was deleted while a broker was down raises no finding, and does not come back', async (t) => {
  const dataDir = join(home, 'deleted')
  const first = await startCluster({ dataDir, topics: { orders: 1 }, logLevel: 'error' })
  await first.produce('orders', ['a'])
  await first.node(3).stop()
  t.match(await runCommand(['topics', 'delete', 'orders', '-b', first.node(1).bootstrapServers]), { code: 0 })
  await first.stop()
  for (let run = 0; run < 2; run++) {
    await using cluster = await startCluster({ dataDir, logLevel: 'error' })
    t.strictSame(await cluster.findings(), [])
    t.notOk(existsSync(join(dataDir, 'node-3', 'orders-0')))
  }
  t.match(readdirSync(join(dataDir, 'node-3')).join(), /orders-0\.\w+-stray/)
})

t.test('topics of both lives are served when the metadata comes back after a rebuild', async (t) => {
  const dataDir = join(home, 'metadata')
  const file = join(dataDir, METADATA, segment(0))
  await write({ dataDir, topics: { first: 1 } }, ['<first 0>'])
  const shortBytes = readFileSync(file).length
  const refunds = { partitions: 2, config: { 'max.message.bytes': '12345' } }
  await write({ dataDir, topics: { refunds } }, valuesOf('refunds', 0, 4), 2)
  const whole = readFileSync(file)
  truncateSync(file, shortBytes)
  await write({ dataDir, topics: { refunds: 1, middle: 1 } }, ['<middle 0>'])
  writeFileSync(file, whole)
  await using broker = await start({ dataDir })
  t.strictSame(await served(broker, 'refunds'), valuesOf('refunds', 0, 4))
  t.strictSame([await served(broker, 'first'), await served(broker, 'middle')], [['<first 0>'], ['<middle 0>']])
  const { stdout } = await runCommand(['topics', 'describe', 'refunds', '-b', broker.bootstrapServers])
  t.match(stdout, /max\.message\.bytes\W+12345/)
})

for (const bases of [[0], [0, 2], [2], [4]]) {
  t.test(`the segments ${bases} are served again when they come back`, async (t) => {
    const dataDir = join(home, `segments-${bases.join('-')}`)
    await write(
      { dataDir, topics: { orders: { config: { 'internal.segment.bytes': '200' } } } },
      valuesOf('orders', 0, 6),
    )
    const files = bases.map((base) => join(dataDir, 'orders-0', segment(base)))
    const contents = files.map((file) => readFileSync(file))
    for (const file of files) rmSync(file)
    {
      await using middle = await start({ dataDir })
      await t.rejects(served(middle, 'orders'), /are damaged/)
      if (bases.length > 1 || bases[0] === 0) {
        await acceptLosses(middle, dataDir)
        t.equal((await served(middle, 'orders')).length, 6 - 2 * bases.length)
      }
    }
    for (const [at, file] of files.entries()) writeFileSync(file, contents[at]!)
    await using broker = await start({ dataDir })
    const kinds = (await broker.findings()).map(({ kind }) => kind)
    t.strictSame([await served(broker, 'orders'), kinds], [valuesOf('orders', 0, 6), ['cleaning-held']])
  })
}

t.test('a segment that comes back is served beside the records that were written without it', async (t) => {
  const dataDir = join(home, 'overlap')
  const topics = { orders: { config: { 'internal.segment.bytes': '200' } } }
  {
    await using first = await start({ dataDir, topics })
    await first.produce('orders', ['<orders 0>'])
    await first.produce('orders', [{ key: 'k'.repeat(80), value: '<orders 1>' }])
  }
  const file = join(dataDir, 'orders-0', segment(1))
  renameSync(file, `${dataDir}.log`)
  await write({ dataDir }, ['<orders 2>'])
  renameSync(`${dataDir}.log`, file)
  await using broker = await start({ dataDir })
  t.strictSame(await served(broker, 'orders'), valuesOf('orders', 0, 3))
})

t.test(
  'a log directory that was left out of one start is served again, or named where it has been written',
  async (t) => {
    const [a, b] = [join(home, 'left-a'), join(home, 'left-b')]
    const both = { config: { 'log.dirs': `${a},${b}` }, topics: { orders: 4 } }
    await write(both, valuesOf('orders', 0, 4), 4)
    const [written, untouched] = [0, 1, 2, 3].filter((partition) => existsSync(join(b, `orders-${partition}`)))
    {
      await using middle = await start({ dataDir: a })
      await middle.produce('orders', [{ value: '<orders 4>', partition: written! }])
    }
    await using broker = await start(both)
    const read = await served(broker, 'orders')
    t.strictSame(
      read,
      valuesOf('orders', 0, 5).filter((_, at) => at !== written),
    )
    t.ok(read.includes(`<orders ${untouched}>`))
    t.match(await broker.findings(), [
      { kind: 'records-set-aside', partition: written, evidence: [/left-b.*-stray has/] },
    ])
  },
)

t.test('the default profile of the Docker image does not recover what has run in production', async (t) => {
  const [single, cluster] = [join(home, 'image-single'), join(home, 'image-cluster')]
  await write({ dataDir: single, profile: 'production', topics: { orders: 1 } }, ['<orders 0>'])
  await (await startCluster({ dataDir: cluster, profile: 'production' })).stop()
  for (const dir of [join(single, METADATA), join(cluster, 'node-2'), join(cluster, 'node-3')])
    rmSync(dir, { recursive: true })
  const inImage = (...args: string[]) =>
    run(['start', '--host', '127.0.0.1', '--port', '0', ...args], { env: { ODRADEK_CONTAINER_DATA: home } })
  t.match(await inImage('-d', single), { code: 1, stderr: /No other controller has a copy/ })
  t.match(await inImage('-d', cluster, '--brokers', '3'), { code: 1, stderr: /has the metadata of only 1 of 3/ })
})
