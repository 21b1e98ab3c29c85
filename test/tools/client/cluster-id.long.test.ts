import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { ensureCluster } from '../../../src/tools/client/cluster-id.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { freePortRow } from '../../ports.ts'
import { TcpProxy } from '../../tcp-proxy.ts'
import { valuesOf } from '../controls/setup.ts'
import { connect } from '../findings/setup.ts'

/** The far broker advertises an address that leads to the near one. */
async function setUp(t: Test) {
  const topics = { orders: 1 }
  const near = await startBroker({ topics })
  const advertised = await new TcpProxy(0, near.port).start()
  const config = { 'advertised.listeners': `PLAINTEXT://127.0.0.1:${advertised.port}` }
  const farPort = await freePortRow(1)
  const far = await startBroker({ port: farPort, topics, config })
  const tunnel = await new TcpProxy(0, farPort).start()
  t.teardown(() => Promise.all([tunnel, advertised, near, far].map((one) => one.stop())))
  await near.produce('orders', [{ value: 'near' }])
  const error = `advertises 127.0.0.1:${advertised.port}, but from here that address leads to cluster ${near.clusterId}`
  return { near, far, advertised, tunnel, error }
}

t.test('no command reads or changes the cluster to which an advertised address leads by mistake', async (t) => {
  const { near, far, advertised, tunnel, error } = await setUp(t)
  const run = (...words: string[]) => runCommand([...words, '-b', `127.0.0.1:${tunnel.port}`], 'far\n')
  for (const words of [
    ['topics', 'truncate', 'orders'],
    ['produce', 'orders'],
    ['consume', 'orders', '--from-beginning', '--max-messages', '1'],
    ['groups', 'delete', 'billing'],
    ['dump', '--output', `${t.testdir()}/dump`],
  ])
    t.match(await run(...words), { code: 1, stderr: error }, words.join(' '))
  t.strictSame(valuesOf(await near.messages('orders')), ['near'])
  const { stdout } = await run('doctor', '--json')
  t.equal(process.exitCode, 2)
  process.exitCode = 0
  t.match(stdout, 'advertised-address')
  t.match(stdout, error)

  advertised.target = tunnel.target
  t.match(await run('produce', 'orders'), { code: 0 }, 'a proxy that leads to the right cluster serves')
  t.strictSame(valuesOf(await far.messages('orders')), ['far'])
})

t.test('a client whose tunnel has closed returns to it, and not to the other cluster', async (t) => {
  const { far, tunnel, error } = await setUp(t)
  const client = await connect(t, tunnel.port)
  const ask = () => client.send(API_KEY.METADATA, { topics: [] })
  await client.topics([])
  tunnel.stop()
  await new Promise<void>((resolve) => client.onClose(resolve))
  await t.rejects(ask(), { message: error })
  await tunnel.start()
  t.equal((await ask()).clusterId, far.clusterId)
})

t.test('a broker that gives no cluster id is served', async (t) => {
  for (const [newest, clusterId] of [
    [1, 'not asked for'],
    [12, null],
    [12, ''],
  ] as const) {
    const versions = new Map([[API_KEY.METADATA, [0, newest] as const]])
    const peer = { versions, send: async () => ({ clusterId }) as never, close: () => t.fail('closed') }
    await t.resolves(ensureCluster(peer, { host: 'old', port: 9092 }, 'ours'))
  }
})
