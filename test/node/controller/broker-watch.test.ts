import t from 'tap'
import { LookupError } from '../../../src/base/name-resolver.ts'
import type { Network, Socket } from '../../../src/base/network.ts'
import { BrokerWatch } from '../../../src/node/controller/broker-watch.ts'
import { hasEnded } from '../../../src/node/controller/former-broker.ts'
import { createMemorySystem } from '../../../src/testing/memory-system.ts'

const ADDRESS = { host: 'localhost', port: 9092 }
const BROKER = { id: 2, epoch: 5, fenced: false, endpoints: [{ name: 'PLAINTEXT', ...ADDRESS }] }

for (const wasCurrent of [true, false])
  t.test(
    `a refusal at the last address ${wasCurrent ? 'fences' : 'does not fence'} a broker that ${wasCurrent ? 'had' : 'may never have had'} it`,
    async (t) => {
      const memory = createMemorySystem(1)
      let hasDns = wasCurrent
      const connect: Network['connect'] = async (address, options) => {
        if (!hasDns && options.currentAddressMs !== undefined) throw new LookupError(address.host, 'EAI_AGAIN')
        return memory.network.connect(address, options)
      }
      const system = { ...memory, network: { ...memory.network, connect } }
      const sockets: Socket[] = []
      const listening = await memory.network.listen(ADDRESS, (socket) => sockets.push(socket))
      let refusals = 0
      const watch = new BrokerWatch({
        system,
        nodeId: 1,
        listener: undefined,
        greet: async () => {},
        isProxied: () => false,
        onRefused: () => refusals++,
      })
      watch.apply({ cluster: { brokers: new Map([[2, BROKER]]) } } as never)
      await memory.time.run(2000)
      hasDns = false
      await listening.close()
      for (const socket of sockets) socket.destroy()
      const ended = hasEnded(system, BROKER as never, [])
      await memory.time.run(10_000)
      watch.close()
      t.equal(refusals > 0, wasCurrent)
      t.equal(await ended, false, 'nor does it let another process take the id')
    },
  )

t.test('a refusal does not fence a broker whose greeting has shown a proxy', async (t) => {
  const system = createMemorySystem(1)
  const sockets: Socket[] = []
  const listening = await system.network.listen(ADDRESS, (socket) => sockets.push(socket))
  let [greetings, refusals] = [0, 0]
  const watch = new BrokerWatch({
    system,
    nodeId: 1,
    listener: undefined,
    greet: async () => void greetings++,
    isProxied: () => greetings > 0,
    onRefused: () => refusals++,
  })
  watch.apply({ cluster: { brokers: new Map([[2, BROKER]]) } } as never)
  await system.time.run(2000)
  await listening.close()
  for (const socket of sockets) socket.destroy()
  await system.time.run(10_000)
  watch.close()
  t.strictSame({ greetings, refusals }, { greetings: 1, refusals: 0 })
})
