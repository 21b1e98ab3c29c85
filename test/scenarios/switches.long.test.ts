// Each remedy is tried through its key, turned on and off.
import t from 'tap'
import { createSystem } from '../../src/base/system/create-system.ts'
import { systemResolver } from '../../src/base/system/names.ts'
import { startBroker } from '../../src/entry/library/start-broker.ts'
import type { World } from '../sim/world.ts'
import { type Config, scenario } from './cluster.ts'

t.test('after a crash, a majority waits odradek.quorum.start.wait.ms for the last voter', async (t) => {
  async function electionMs(config: Config): Promise<number> {
    const c = await scenario(t, { config })
    for (const id of [1, 2, 3]) c.node(id).kill('written')
    for (const id of [1, 2]) c.node(id).boot()
    return c.until(() => c.hasController, 'an election')
  }
  const [none, usual, long] = [
    await electionMs({ 'odradek.quorum.start.wait.ms': '0' }),
    await electionMs({}),
    await electionMs({ 'odradek.quorum.start.wait.ms': '25000' }),
  ]
  t.ok(none < 3000 && usual > 9000 && usual < 13_000 && long > 24_000, `${none}, ${usual} and ${long} ms`)
})

/** Each node sees another source port than the one that its peer has used. */
function behindNat({ network }: World): void {
  const hostOf = network.host.bind(network)
  network.host = (name) => {
    const host = hostOf(name)
    const connect = host.connect.bind(host)
    host.connect = async (...args) => {
      const socket = await connect(...args)
      return Object.assign(socket, { local: { ...socket.local, port: socket.local.port + 1 } })
    }
    return host
  }
}

t.test('with odradek.proxy.detection.enable=false, a failover behind a NAT waits for no timeout', async (t) => {
  async function failoverMs(config: Config): Promise<number> {
    const c = await scenario(t, { controllers: 1, config, prepare: behindNat })
    c.node(1).kill('written')
    return c.until(() => c.partition().leader !== 1, 'a failover')
  }
  const [off, usual] = [await failoverMs({ 'odradek.proxy.detection.enable': 'false' }), await failoverMs({})]
  t.ok(off < 3000 && usual > 6000, `${off} and ${usual} ms`)
})

t.test('odradek.dns.last.address.enable decides whether the resolver of the process keeps addresses', async (t) => {
  t.teardown(() => {
    systemResolver.keepsAddresses = true
  })
  for (const isOn of [false, true]) {
    await using _broker = await startBroker({ config: { 'odradek.dns.last.address.enable': isOn } })
    createSystem()
    t.equal(systemResolver.keepsAddresses, isOn, 'also after a tool of the same process has started')
  }
})
