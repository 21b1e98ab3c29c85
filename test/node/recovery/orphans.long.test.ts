import { cpSync, readdirSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import t from 'tap'
import type { Running } from '../../../src/entry/library/common.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { copyRunning, filesIn, rollBackMetadata } from './mishaps.ts'

const home = temporaryDir()
const METADATA = '__cluster_metadata-0'
const config = { 'offsets.topic.num.partitions': '5', 'transaction.state.log.num.partitions': '2' }
const common = { config, logLevel: 'error' } as const
type Options = Pick<NonNullable<Parameters<typeof startBroker>[0]>, 'topics' | 'schemaRegistry' | 'tieredStorage'>
const single = (dataDir: string, options: Options = {}) => startBroker({ ...common, ...options, dataDir })
const LAYOUTS: Record<string, (dataDir: string, options?: Options) => Promise<Running>> = {
  'one broker': single,
  'three brokers': (dataDir, options) => startCluster({ ...common, ...options, dataDir }),
  'a dedicated controller': (dataDir, options) =>
    startCluster({ ...common, ...options, dataDir, brokers: 2, controllers: 1 }),
}

const served = async (broker: Running, topic: string) => (await broker.messages(topic)).map(({ value }) => value).sort()
const kinds = async (broker: Running) => (await broker.findings()).map(({ kind }) => kind)

async function command(broker: Running, line: string, input?: string): Promise<string> {
  const { code, stdout, stderr } = await runCommand([...line.split(' '), '-b', broker.bootstrapServers], input)
  if (code !== 0) throw new Error(`${line}: ${stderr}`)
  return stdout
}

function remove(dir: string, isGone: (file: string) => boolean): void {
  for (const file of filesIn(dir).filter(isGone)) rmSync(join(dir, file))
}

function loseMetadata(dir: string): void {
  for (const folder of new Set(filesIn(dir).map(dirname)))
    if (basename(folder) === METADATA) rmSync(join(dir, folder), { recursive: true })
}

const spread = (...values: string[]) => values.map((value, partition) => ({ value, partition }))

for (const [layout, start] of Object.entries(LAYOUTS))
  for (const ids of ['with', 'without'])
    t.test(`topics and groups return from their directories, ${ids} topic ids: ${layout}`, async (t) => {
      const dataDir = join(home, `${layout} ${ids}`)
      {
        await using first = await start(dataDir, {
          topics: { orders: { partitions: 3, config: { 'retention.ms': '-1' } } },
        })
        await first.produce('orders', spread('erased'))
        await command(first, 'topics truncate orders')
        await first.produce('orders', [{ value: 'b', partition: 1 }])
        await command(first, 'consume orders -G app --from-beginning --exit')
        await command(first, 'produce orders --partition 0', 'a\n')
      }
      loseMetadata(dataDir)
      if (ids === 'without') remove(dataDir, (file) => /partition\.metadata|topic-id-checkpoint/.test(file))
      {
        await using second = await start(dataDir, { topics: { orders: 3 } })
        t.strictSame([await served(second, 'orders'), await kinds(second)], [['a', 'b'], ['cleaning-held']])
        const unread = await command(second, 'consume orders -G app --from-beginning --exit')
        // A committed offset names the id of its topic.
        t.same(unread.trim().split('\n').sort(), ids === 'with' ? ['a'] : ['a', 'b'])
        await command(second, 'produce orders --partition 0', 'c\n')
        await second.produce('orders', [{ value: 'd', partition: 2 }])
        await second.clock.advance('8d')
      }
      await using third = await start(dataDir)
      t.strictSame(await served(third, 'orders'), ['a', 'b', 'c', 'd'])
    })

t.test('the producers after a second loss do not get the ids of those after the first', async (t) => {
  const dataDir = join(home, 'producers')
  for (const value of ['a', 'b', 'c']) {
    const broker = await single(dataDir, { topics: { orders: 1 } })
    await command(broker, 'produce orders', `${value}\n`)
    await broker.stop()
    loseMetadata(dataDir)
  }
  await using broker = await single(dataDir)
  t.strictSame(await served(broker, 'orders'), ['a', 'b', 'c'])
})

t.test('schemas and tiered records return too', async (t) => {
  const dataDir = join(home, 'schemas')
  const options = { schemaRegistry: true, tieredStorage: join(home, 'store') }
  const register = async ({ schemaRegistryUrl }: Running, type: string) => {
    const body = JSON.stringify({ schema: JSON.stringify(type) })
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    return (await fetch(`${schemaRegistryUrl}/subjects/${type}/versions`, request)).json()
  }
  {
    const cold = { config: { 'remote.storage.enable': 'true', 'local.retention.ms': '60000' } }
    await using first = await single(dataDir, { ...options, topics: { cold } })
    await register(first, 'int')
    await first.produce('cold', ['a'])
    await first.clock.advance('1h')
  }
  t.notOk(readdirSync(join(dataDir, 'cold-0')).includes(`${'0'.repeat(20)}.log`))
  loseMetadata(dataDir)
  await using broker = await single(dataDir, options)
  t.match([await register(broker, 'long'), await register(broker, 'int')], [{ id: 2 }, { id: 1 }])
  t.strictSame(await served(broker, 'cold'), ['a'])
})

t.test('older metadata gains the later topics and partitions, and a name goes to the topic with records', async (t) => {
  const [dataDir, earlier] = [join(home, 'older'), join(home, 'older copy')]
  await (await single(dataDir, { topics: { grown: 1, again: 2 } })).stop()
  cpSync(dataDir, earlier, { recursive: true })
  {
    await using second = await single(dataDir, { topics: { later: { seed: ['l'] } } })
    for (const line of ['alter grown --partitions 2', 'delete again', 'create again'])
      await command(second, `topics ${line}`)
    await second.produce('grown', spread('a', 'b'))
    await second.produce('again', ['c'])
  }
  rollBackMetadata(dataDir, earlier)
  await using broker = await single(dataDir)
  const all = await Promise.all(['grown', 'again', 'later'].map((topic) => served(broker, topic)))
  t.strictSame(all, [['a', 'b'], ['c'], ['l']])
})

t.test('a replica that has moved since the metadata was written is served', async (t) => {
  const [dataDir, earlier] = [join(home, 'moved'), join(home, 'moved copy')]
  const start = LAYOUTS['three brokers']!
  await (await start(dataDir, { topics: { lone: { replicationFactor: 1 } } })).stop()
  cpSync(dataDir, earlier, { recursive: true })
  const holder = filesIn(dataDir).find((file) => file.includes('lone-0'))!
  {
    await using second = await start(dataDir)
    await command(second, 'topics alter lone --replication-factor 2')
    await second.produce('lone', ['a'])
  }
  rmSync(join(dataDir, dirname(holder)), { recursive: true })
  rollBackMetadata(dataDir, earlier)
  await using cluster = await start(dataDir)
  t.strictSame(await served(cluster, 'lone'), ['a'])
})

t.test('a topic gets its configs again when the metadata comes back', async (t) => {
  const [dataDir, saved] = [join(home, 'configs'), join(home, 'configs copy')]
  const orders = { seed: ['a'], config: { 'max.message.bytes': '12345', 'retention.bytes': '777777' } }
  await (await single(dataDir, { topics: { orders } })).stop()
  cpSync(join(dataDir, METADATA), saved, { recursive: true })
  loseMetadata(dataDir)
  {
    await using second = await single(dataDir, { topics: { middle: { seed: ['m'] } } })
    await command(second, 'configs alter topic orders --add-config retention.bytes=888888')
  }
  cpSync(saved, join(dataDir, METADATA), { recursive: true })
  await using broker = await single(dataDir)
  t.strictSame([await served(broker, 'orders'), await served(broker, 'middle')], [['a'], ['m']])
  t.match(await command(broker, 'topics describe orders'), /max\.message\.bytes\W+12345.*retention\.bytes\W+888888/s)
})

t.test('a clone that ignores *.log starts empty, and without a hold', async (t) => {
  const dataDir = join(home, 'clone')
  await (await single(dataDir, { topics: { orders: { seed: ['a'] }, other: { seed: ['b'] } } })).stop()
  remove(dataDir, (file) => file.endsWith('.log'))
  await using broker = await single(dataDir, { topics: { orders: { partitions: 2, seed: ['new'] } } })
  t.strictSame([await served(broker, 'orders'), await kinds(broker)], [['new'], []])
  t.equal(await command(broker, 'topics list'), 'orders\n')
})

t.test('set-aside records outlast the metadata of their topic', async (t) => {
  const dataDir = join(home, 'torn')
  await (await single(dataDir, { topics: { orders: { seed: ['a'] } } })).stop()
  const entry = join(dataDir, `set-aside-0.${'0'.repeat(32)}-stray`, `orders-0.0-1.torn.${Date.now()}`)
  cpSync(join(dataDir, 'orders-0'), entry, { recursive: true })
  rmSync(join(dataDir, 'orders-0'), { recursive: true })
  loseMetadata(dataDir)
  await (await single(dataDir, { topics: { other: { seed: ['b'] } } })).stop()
  t.ok(readdirSync(entry).includes(`${'0'.repeat(20)}.log`))
})

t.test('a topic whose deletion a kill has interrupted stays deleted', async (t) => {
  const [dataDir, before] = [join(home, 'deleted'), join(home, 'deleted copy')]
  {
    await using first = await single(dataDir, { topics: { orders: { seed: ['a'] } } })
    copyRunning(join(dataDir, 'orders-0'), before)
    await command(first, 'topics delete orders')
  }
  cpSync(before, join(dataDir, 'orders-0'), { recursive: true })
  await using broker = await single(dataDir)
  t.strictSame([await command(broker, 'topics list'), await kinds(broker)], ['', []])
})

for (const metadata of ['intact', 'lost'])
  t.test(
    `copies of a partition's directory add no topic and no partition if the metadata is ${metadata}`,
    async (t) => {
      const dataDir = join(home, `copies ${metadata}`)
      await (await single(dataDir, { topics: { orders: { seed: ['a'] } } })).stop()
      for (const name of ['orders-20270108', 'backup-0', 'a copy-0'])
        cpSync(join(dataDir, 'orders-0'), join(dataDir, name), { recursive: true })
      if (metadata === 'lost') loseMetadata(dataDir)
      await using broker = await single(dataDir)
      t.strictSame([await command(broker, 'topics list'), await served(broker, 'orders')], ['orders\n', ['a']])
      t.equal((await kinds(broker)).includes('cleaning-held'), metadata === 'lost')
    },
  )
