import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { startBroker, startCluster } from '../../../src/index.ts'
import type { Disks } from '../../../src/tools/console/answers.ts'
import { GuardedNode, onCluster, onTopic } from '../../api/authorization.ts'
import { batch, NOW_MS } from '../../log/world.ts'
import { run } from '../../node/broker-process.ts'
import { withOtherValues } from '../../sim/disk-damage/stored-records.ts'
import { damage, first, flippedValue } from '../../soak/damage/files.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { routesAt } from '../../tools/console/routes.ts'
import { runCommand } from './command.ts'

const home = temporaryDir()
const segmentIn = (dir: string, suffix = '.log') => join(dir, 'orders-0', '0'.repeat(20) + suffix)
const scrub = (bootstrap: string) => run(['scrub', '-b', bootstrap])

t.test('scrub repairs replicas that are each damaged in another place, and names a broker that is down', async (t) => {
  const dataDir = mkdtempSync(join(home, 'data-'))
  const cluster = await startCluster({ dataDir, topics: { orders: { partitions: 1, replicationFactor: 3 } } })
  t.teardown(() => cluster.stop())
  for (let n = 0; n < 5; n++) await cluster.produce('orders', ['a', 'b'])
  for (const id of [1, 2, 3]) damage(segmentIn(join(dataDir, `node-${id}`)), (all) => all[id], flippedValue)
  const { code, stdout } = await scrub(cluster.bootstrapServers)
  t.match(stdout, /^orders-0 on broker 2: offsets 4 to 5 were damaged; repaired from broker [13]$/m)
  t.match({ code, stdout }, { code: 0, stdout: /\nChecked [\d.]+ kB on 3 brokers: 3 ranges repaired, none lost\.\n$/ })
  rmSync(segmentIn(join(dataDir, 'node-1'), '.index'))
  await cluster.node(3).stop()
  t.match(await scrub(cluster.bootstrapServers), {
    code: 3,
    stdout:
      /^\S+\.index on broker 1: it is missing; repaired\nNot compared in .*\nNot checked: broker 3\. .*\n.* on 2 brokers: 1 file repaired/,
  })
  t.match(JSON.stringify(await cluster.findings()), 'Node 1 has repaired 1 file of its logs.')
})

t.test('scrub exits with 2, and changes nothing, if two replicas differ', async (t) => {
  const dataDir = mkdtempSync(join(home, 'data-'))
  const options = { dataDir, brokers: 2, topics: { orders: { partitions: 1, replicationFactor: 2 } } }
  await using cluster = await startCluster(options)
  await cluster.produce('orders', ['a', 'b'])
  const files = [1, 2].map((id) => segmentIn(join(dataDir, `node-${id}`)))
  writeFileSync(files[1]!, withOtherValues(readFileSync(files[1]!)))
  const before = files.map((file) => readFileSync(file))
  t.match(await scrub(cluster.bootstrapServers), {
    code: 2,
    stdout: /^orders-0 on broker \d: offsets 0 to 1 differ from broker \d; no majority decides/m,
  })
  t.same(
    files.map((file) => readFileSync(file)),
    before,
  )
})

t.test('damage without a copy remains, and accept-loss gives it up only after a repair was tried', async (t) => {
  const dataDir = mkdtempSync(join(home, 'data-'))
  const start = () => startBroker({ profile: 'production', dataDir, topics: { orders: 1 }, console: true })
  const acceptLoss = () => runCommand(['storage', 'accept-loss', '-d', dataDir, '--execute'])
  let broker = await start()
  t.teardown(() => broker.stop())
  for (const value of 'abc') await broker.produce('orders', [value])
  await broker.stop()
  damage(segmentIn(dataDir), (all) => all.at(-1), flippedValue)
  t.match(await acceptLoss(), { code: 1, stdout: /offsets 2 to 2 are damaged/, stderr: /run odradek scrub/ })
  broker = await start()
  t.match(await scrub(broker.bootstrapServers), {
    code: 2,
    stdout: /: offset 2 is damaged; no replica has .*\n.* on 1 broker: nothing repaired, 1 still damaged\.\n$/,
  })
  const routes = routesAt(broker.consoleUrl!)
  t.match(await routes.get('state'), { troubles: [{ kind: 'log-damaged' }] })
  t.match(await routes.get('disks'), { nodes: [{ isScheduled: true, lastScrub: { bytes: Number }, damaged: 1 }] })
  await broker.stop()
  t.match(await acceptLoss(), { code: 0, stdout: /offsets 2 to 2 are given up/ })
  broker = await start()
  t.match(await scrub(broker.bootstrapServers), { code: 0, stdout: /^Checked .*: no damage\.\n$/ })
})

t.test(
  'scrub restores an open segment that another program has replaced',
  { skip: process.platform === 'win32' },
  async (t) => {
    const dataDir = mkdtempSync(join(home, 'data-'))
    const topics = { orders: { config: { 'internal.segment.bytes': '100' } } }
    const broker = await startBroker({ profile: 'production', dataDir, topics })
    t.teardown(() => broker.stop())
    for (const value of 'ab') await broker.produce('orders', [value])
    const file = segmentIn(dataDir)
    const original = readFileSync(file)
    rmSync(file)
    writeFileSync(file, Buffer.alloc(original.length))
    t.match(await scrub(broker.bootstrapServers), { code: 0, stdout: /another program has replaced it; repaired/ })
    t.same(readFileSync(file), original)
  },
)

const GONE: Record<string, (dataDir: string) => void> = {
  'last batch': (dataDir) => truncateSync(segmentIn(dataDir), 0),
  segment: (dataDir) => {
    for (const suffix of ['.log', '.index', '.timeindex']) rmSync(segmentIn(dataDir, suffix))
  },
  directory: (dataDir) => rmSync(join(dataDir, 'orders-0'), { recursive: true }),
}

for (const [what, lose] of Object.entries(GONE)) {
  t.test(`no command calls a broker healthy whose only replica has lost its ${what}`, async (t) => {
    const dataDir = mkdtempSync(join(home, 'data-'))
    const before = await startBroker({ profile: 'production', dataDir, topics: { orders: 1 } })
    await before.produce('orders', ['a', 'b'])
    await before.stop()
    t.match(await run(['dump-log', '--verify', dataDir]), { code: 0 })
    lose(dataDir)
    const verified = await run(['dump-log', '--verify', dataDir])
    t.match([verified.code === 0, verified.stdout], [false, /orders-0.*missing/])
    const broker = await startBroker({ profile: 'production', dataDir })
    t.teardown(() => broker.stop())
    t.match(await scrub(broker.bootstrapServers), {
      code: 2,
      stdout: /^orders-0 on broker 1: offsets 0 to 1 are damaged; .*accept-loss.*\n.*nothing repaired, 1 still damaged/,
    })
    t.match(await run(['doctor', '-b', broker.bootstrapServers]), {
      code: 2,
      stdout: /\[log-damaged\] Broker 1 cannot read 2 offsets of partition orders-0/,
    })
  })
}

t.test('a broker on a temporary directory runs no round until the interval is set', async (t) => {
  const broker = await startBroker({ console: true })
  t.teardown(() => broker.stop())
  t.match(await routesAt(broker.consoleUrl!).get('disks'), { nodes: [{ isScheduled: false }] })
  const setting = 'odradek.scrub.interval.ms=60000'
  await runCommand(['configs', 'alter', 'broker', '-b', broker.bootstrapServers, '--add-config', setting])
  await routesAt(broker.consoleUrl).until<Disks>('disks', ({ nodes }) => nodes[0]?.lastScrub)
})

t.test('scrub needs ALTER on the cluster, and counts the damage of a hidden topic without naming it', async (t) => {
  const node = await GuardedNode.start(t, { 'odradek.profile': 'production' })
  const bootstrap = `127.0.0.1:${node.broker.listeners[0]!.advertised.port}`
  const { logs, scrubber } = node.broker.components!
  await node.createTopic('secret')
  await node.allowAllBut(onCluster('ALTER'))
  t.match(await runCommand(['scrub', '-b', bootstrap]), { code: 1, stderr: /needs the permissions ALTER/ })
  t.notOk(scrubber.evidence.running ?? scrubber.evidence.last)
  await node.allowNothing()
  await node.allowAllBut(onTopic('DESCRIBE', 'secret'))
  const log = logs.get('secret', 0)!
  log.appendAsLeader(batch(), { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
  log.write()
  damage(log.segments[0]!.path, first, flippedValue)
  const { code, stdout } = await scrub(bootstrap)
  t.same([code, stdout.includes('secret')], [2, false])
})
