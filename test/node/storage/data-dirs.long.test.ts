import fs, { existsSync, readdirSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { containerFiles } from '../../../src/entry/docker/container/files.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { freePortRow } from '../../ports.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { consume, impatient, producerOf } from '../../tools/findings/setup.ts'
import { until } from '../../until.ts'
import { Program, ready, run, startBrokerProcess } from '../broker-process.ts'

const home = temporaryDir()
const filesIn = (dir: string) => readdirSync(dir, { recursive: true, encoding: 'utf8' }).sort()

for (const profile of ['development', 'production'] as const) {
  t.test(`an empty node of a local cluster joins its siblings in ${profile}`, async (t) => {
    const dataDir = join(home, profile)
    const options = { dataDir, profile, config: { 'min.insync.replicas': profile === 'production' ? '2' : '1' } }
    const first = await startCluster({ ...options, topics: { orders: 1 } })
    await first.produce('orders', ['kept'])
    await first.stop()
    rmSync(join(dataDir, 'node-1'), { recursive: true })
    for (const brokers of [3, 4]) {
      await using cluster = await startCluster({ ...options, brokers })
      t.equal(cluster.clusterId, first.clusterId)
      t.match(await cluster.waitForMessages('orders', 1), [{ value: 'kept' }])
    }
    const before = filesIn(dataDir)
    await t.rejects(startCluster({ ...options, brokers: 2 }), /holds a cluster of 4 nodes.*give --brokers 4/)
    t.strictSame(filesIn(dataDir), before)
  })
}

t.test('the files of a cluster with a few records are short, also where none is sparse', async (t) => {
  const dataDir = join(home, 'short')
  await using cluster = await startCluster({ dataDir, topics: { orders: 3 } })
  await cluster.produce('orders', ['a', 'b', 'c'])
  const sizes = filesIn(dataDir).map((name) => statSync(join(dataDir, name), { throwIfNoEntry: false })?.size ?? 0)
  t.ok(sizes.reduce((sum, size) => sum + size) < 2 ** 21)
})

const removals: Record<string, (dir: string) => void> = {
  removed: (dir) => {
    // rmSync stops without an error at a file that the broker has just renamed.
    while (existsSync(dir)) rmSync(dir, { recursive: true, maxRetries: 5 })
  },
  moved: (dir) => renameSync(dir, `${dir}-away`),
}
for (const [how, remove] of Object.entries(removals)) {
  t.test(`a broker stops when its directory is ${how}`, { skip: process.platform === 'win32' }, async (t) => {
    const dir = join(home, how)
    const { program, bootstrap } = await startBrokerProcess({ args: ['-d', dir] })
    remove(dir)
    if (how === 'removed') await run(['topics', 'create', 'new', '-b', bootstrap])
    t.equal((await program.exited).code, 1)
    t.match(program.stderr, /the broker stops: its data directory, or a file in it, was removed or moved/)
    t.notOk(existsSync(dir))
  })
}

/** Starts a broker and stops it. Returns its warnings and errors, except for the pauses of a busy machine. */
async function complaintsOf(args: readonly string[]): Promise<string[]> {
  const { program } = await ready(new Program({ args: ['start', ...args] }))
  program.signal('SIGTERM')
  await program.exited
  return `${program.stdout}${program.stderr}`
    .split('\n')
    .filter((line) => /\b(warn|error)\b(?! +the event loop)/i.test(line))
}

t.test('a sole voter with bootstrap servers recovers in development', async (t) => {
  const [dir, port] = [join(home, 'sole'), await freePortRow(2)]
  const settings = [
    `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${port + 1}`,
    'controller.listener.names=CONTROLLER',
    `controller.quorum.bootstrap.servers=127.0.0.1:${port + 1}`,
  ]
  const args = ['-d', dir, '--profile', 'development', '--topic', 'orders:1', ...settings.flatMap((one) => ['-c', one])]
  await complaintsOf(args)
  t.strictSame([containerFiles.storedVoters(dir), containerFiles.storedVoters(join(dir, 'none'))], [[1], []])
  const segment = join(dir, '__cluster_metadata-0', `${'0'.repeat(20)}.log`)
  truncateSync(segment, statSync(segment).size - 1)
  t.match(await complaintsOf(args), [/rebuilt the metadata from what is intact/])
  rmSync(join(dir, '__cluster_metadata-0'), { recursive: true })
  t.match((await complaintsOf(args)).join(), /no metadata is left/)
})

t.test('one line counts the files that a power failure has left empty', async (t) => {
  const dataDir = join(home, 'power')
  await (await startBroker({ dataDir, topics: { orders: 20 } })).stop()
  for (let i = 0; i < 20; i++) truncateSync(join(dataDir, `orders-${i}`, 'partition.metadata'))
  const lines = await complaintsOf(['--port', '0', '-d', dataDir])
  t.match(lines, [/partition\.metadata.*count=20.*empty, as after a power failure/, /restored the topic id \(count=20/])
  t.ok(lines.length <= 2, lines.join('\n'))
})

t.test('a full disk refuses a seed in one sentence, and the log names the reserve', async (t) => {
  const seed = join(home, 'seed.jsonl')
  writeFileSync(seed, '{"value":"a"}\n')
  const reserve = `odradek.disk.reserve.bytes=${2 ** 52}`
  const { code, stdout, stderr } = await run([
    'start',
    '--port',
    '0',
    '-d',
    join(home, 'full'),
    '--seed',
    `orders=${seed}`,
    '-c',
    reserve,
  ])
  t.equal(code, 1)
  t.match(stdout + stderr, /free space on the volume, or lower odradek\.disk\.reserve\.bytes/)
  t.match(stderr, /^odradek: .*orders-0/m)
  t.notMatch(stderr, /^\s+at /m)
})

t.test('a cluster stops with fewer than two syncs for each replica that has a record', async (t) => {
  const cluster = await startCluster({ dataDir: join(home, 'syncs'), topics: { orders: 100 } })
  const kafka = impatient(cluster, { brokers: cluster.bootstrapServers.split(','), retry: { retries: 10 } })
  const producer = await producerOf(t, kafka, { idempotent: true })
  await producer.send({
    topic: 'orders',
    messages: Array.from({ length: 100 }, (_, partition) => ({ partition, value: 'x' })),
  })
  let read = 0
  const patient = { sessionTimeout: 30_000, rebalanceTimeout: 60_000, heartbeatInterval: 3000 }
  const consumer = await consume(t, kafka, 'orders', { ...patient, eachMessage: async () => void read++ })
  await until(() => read === 100)
  await Promise.all([consumer.disconnect(), producer.disconnect()])
  let syncs = 0
  for (const name of ['fsync', 'fsyncSync', 'fdatasync', 'fdatasyncSync'] as const) {
    const original = fs[name]
    const counted = (...args: unknown[]) => {
      syncs++
      return Reflect.apply(original, fs, args)
    }
    Object.assign(fs, { [name]: counted })
    t.teardown(() => void Object.assign(fs, { [name]: original }))
  }
  await cluster.stop()
  t.ok(syncs > 300 && syncs < 600, `${syncs} syncs`)
})

t.test('dump-log --verify finds nothing wrong with a broker whose replica has just moved away', async (t) => {
  const dataDir = join(home, 'reassigned')
  const cluster = await startCluster({ dataDir, topics: { orders: { partitions: 1, replicationFactor: 3 } } })
  await cluster.produce('orders', ['a'])
  await run(['topics', 'alter', 'orders', '--replication-factor', '1', '-b', cluster.bootstrapServers])
  await until(() =>
    readdirSync(dataDir).some((node) => /orders-0\.\w+-delete/.test(readdirSync(join(dataDir, node)).join())),
  )
  await cluster.stop()
  t.match(await run(['dump-log', '--verify', dataDir]), { code: 0, stdout: /^Found no problems/ })
})
