import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { type ClusterOptions, type RunningCluster, startCluster } from '../../../src/entry/library/start-cluster.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { valuesOf } from '../../tools/controls/setup.ts'
import { cluster, consume, produce } from './wire-cluster.ts'

const LEDGER = { controllers: 1, topics: ['ledger'], config: { 'min.insync.replicas': 2 } }
const PATIENT = { timeoutMs: 120_000 }

const ledgerOf = async (running: RunningCluster) => valuesOf(await running.messages('ledger'))

function standardError(t: Test): () => string {
  const writes = t.capture(process.stderr, 'write', () => true)
  let text = ''
  return () => {
    text += writes.args().join('')
    return text
  }
}

t.test('after any two of three brokers are killed, the third refuses acks=all and serves all records', async (t) => {
  const running = await cluster(t, LEDGER)
  const committed: string[] = []
  for (const survivor of [1, 2, 3]) {
    const killed = [1, 2, 3].filter((id) => id !== survivor).map(running.node)
    const { port } = running.node(survivor)
    committed.push(`before broker ${survivor} was alone`)
    await running.produce('ledger', committed.slice(-1))
    for (const node of killed) await node.kill()
    t.equal((await produce(port, 'ledger', ['refused'])).errorCode, ErrorCode.NOT_ENOUGH_REPLICAS)
    t.strictSame(await consume(port, 'ledger'), committed)
    await Promise.all(killed.map((node) => node.start()))
    await running.waitForPartition('ledger', 0, { isr: [1, 2, 3], ...PATIENT })
  }
  t.strictSame(await ledgerOf(running), committed, 'no refused record appears later')
})

t.test('the controls work with controllers of their own, also after the active one is killed', async (t) => {
  const schemas = { 'ledger-value': { schema: '"string"' } }
  const running = await cluster(t, {
    brokers: 2,
    controllers: 3,
    topics: { ledger: { seed: ['seed'] } },
    schemaRegistry: { schemas },
    sasl: { users: { alice: 'secret' } },
    tls: true,
    controls: 0,
    console: true,
  })
  t.equal(running.bootstrapServers.split(',').length, 2)
  t.match(await (await fetch(`${running.controlsUrl}/nodes`)).json(), [
    { id: 1, roles: ['broker'] },
    { id: 2, roles: ['broker'] },
    ...[3000, 3001, 3002].map((id) => ({ id, roles: ['controller'], isRunning: true, bootstrapServers: null })),
  ])
  t.throws(() => running.node(3), { message: 'there is no node 3; ids are 1 to 2, 3000, 3001, 3002' })
  t.strictSame(await running.findings(), [])
  await running.produce('created', ['a'])
  await running.snapshot()
  for (const id of [3000, 3001, 3002]) {
    await running.node(id).kill()
    await running.moveLeader('ledger', 0, 1 + (id % 2))
    await running.node(id).start()
  }
  await running.clock.advance('1h')
  await running.reset()
  t.strictSame(await ledgerOf(running), ['seed'])
  t.strictSame(await (await fetch(`${running.schemaRegistryUrl}/subjects`)).json(), ['ledger-value'])
  await running.restore()
  t.strictSame(valuesOf(await running.messages('created')), ['a'])
})

t.test('the clock advances and the cluster stops while only the controller runs', async (t) => {
  const running = await cluster(t, { brokers: 1, controllers: 1, topics: ['ledger'] })
  await running.node(1).kill()
  await running.clock.advance('1h')
  t.match(await running.waitForPartition('ledger', 0, { leader: -1, ...PATIENT }), { isr: [] })
})

async function kept(options: ClusterOptions): Promise<string> {
  const dataDir = temporaryDir()
  const running = await startCluster({ ...options, dataDir })
  await running.produce('ledger', ['a'])
  await running.stop()
  return dataDir
}

t.test('a kept directory refuses another layout', async (t) => {
  const dataDir = await kept(LEDGER)
  const remedy = 'give --brokers 3 --controllers 1, or use another directory.'
  const refused = async () => {
    await t.rejects(startCluster({ dataDir }), {
      message: `${dataDir} holds a cluster with another layout than --brokers 3: ${remedy}`,
    })
    await t.rejects(startCluster({ dataDir, controllers: 3 }), { message: remedy })
    await t.rejects(startCluster({ dataDir, controllers: 1, brokers: 2 }), { message: remedy })
    await t.rejects(startBroker({ dataDir }), { message: 'give --brokers 3 --controllers 1 as in the run' })
  }
  await refused()
  rmSync(join(dataDir, 'layout'))
  await refused()
  t.strictSame(await ledgerOf(await cluster(t, { ...LEDGER, dataDir })), ['a'])

  await t.rejects(startCluster({ controllers: 1, dataDir: await kept({ topics: ['ledger'] }) }), {
    message: 'another layout than --brokers 3 --controllers 1: give --brokers 3, or use another directory.',
  })
})

t.test("in development, the brokers' metadata replaces a controller's lost or outdated directory", async (t) => {
  const dataDir = await kept(LEDGER)
  const [own, copy] = [join(dataDir, 'node-3000'), join(temporaryDir(), 'copy')]
  cpSync(own, copy, { recursive: true })
  const log = standardError(t)
  const run = async (topic: string) => {
    const running = await startCluster({ ...LEDGER, dataDir })
    await running.waitForPartition('ledger', 0, { isr: [1, 2, 3], ...PATIENT })
    await running.produce(topic, ['b'])
    const values = await Promise.all(['ledger', 'later'].map(async (name) => valuesOf(await running.messages(name))))
    await running.stop()
    return values
  }
  t.strictSame(await run('later'), [['a'], ['b']])
  t.notMatch(log(), 'rebuilt the metadata', 'intact directories are left alone')
  rmSync(own, { recursive: true })
  cpSync(copy, own, { recursive: true })
  t.strictSame(await run('ledger'), [['a', 'b'], ['b']])
  rmSync(own, { recursive: true })
  t.strictSame(await run('ledger'), [['a', 'b', 'b'], ['b']])
})

t.test('in production, a cluster without the directory of its controller is refused', async (t) => {
  const options = { ...LEDGER, profile: 'production' } as const
  const dataDir = await kept(options)
  rmSync(join(dataDir, 'node-3000'), { recursive: true })
  await t.rejects(startCluster({ ...options, dataDir }), { message: 'odradek.auto.recover.enable=true' })
})

t.test('a kill that ends the quorum of combined nodes says so once', async (t) => {
  const { node } = await cluster(t)
  const log = standardError(t)
  const warnings = () => log().match(/.*ends the controller quorum.*/g) ?? []
  await node(3).kill()
  t.strictSame(warnings(), [])
  await node(2).kill()
  await node(2).kill()
  t.match(warnings(), [/only 1 of 3 nodes runs, .* give --controllers 1 \(in a test, controllers: 1\)$/])
  t.equal(warnings().length, 1)
})

t.test('the number of controllers is checked', async (t) => {
  for (const controllers of [-1, 1.5, 10])
    await t.rejects(startCluster({ controllers }), { message: `controllers must be from 0 to 9, got ${controllers}` })
})
