import { once } from 'node:events'
import { truncateSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import t from 'tap'
import { type Network, NetworkError } from '../../../src/base/network.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import type { Running } from '../../../src/entry/library/common.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { refuseTakenPorts } from '../../../src/node/recovery/taken-ports.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { contentOf, filesIn } from './mishaps.ts'

const common = { topics: { orders: 1 }, logLevel: 'error' } as const
const STARTS: Record<string, (dataDir: string, port?: number, config?: Record<string, string>) => Promise<Running>> = {
  broker: (dataDir, port = 0, config = {}) => startBroker({ ...common, dataDir, port, config }),
  cluster: (dataDir, port = 0, config = {}) =>
    startCluster({ ...common, dataDir, port, config, brokers: 1, controllers: 1 }),
}

for (const [kind, start] of Object.entries(STARTS)) {
  t.test(`a ${kind} whose port is in use does not recover its directory`, async (t) => {
    const dir = temporaryDir()
    const holder = createServer().listen(0, '127.0.0.1').unref()
    await once(holder, 'listening')
    const { port } = holder.address() as AddressInfo
    {
      await using first = await start(dir)
      await first.produce('orders', ['a'])
      await t.rejects(start(dir, port), /\.lock/, 'a locked directory explains more')
    }
    for (const file of filesIn(dir)) if (/\.log$|bootstrap/.test(file)) truncateSync(join(dir, file), 30)
    const before = contentOf(dir)
    await t.rejects(start(dir, port), { code: 'EADDRINUSE', message: new RegExp(`port ${port} on .* is in use by`) })
    for (const key of ['admin', 'metrics', 'schema.registry', 'console'].map((name) => `odradek.${name}.listener`)) {
      const message = new RegExp(`^${key} 127.0.0.1:${port}: EADDRINUSE`)
      await t.rejects(start(dir, 0, { 'odradek.admin.listener': '0', [key]: `127.0.0.1:${port}` }), { message })
    }
    t.strictSame(contentOf(dir), before)

    await once(holder.close(), 'close')
    await using recovered = await start(dir, port)
    await recovered.produce('orders', ['b'])
    t.match((await recovered.messages('orders')).at(-1), { value: 'b' })
  })
}

t.test('a port is bound for a trial if a connection to it times out, and not if it is refused', async (t) => {
  const { values } = resolveConfig({ flags: { 'odradek.auto.recover.enable': 'true' } })
  const tryPort = (code: string) => {
    const network: Network = {
      connect: () => Promise.reject(new NetworkError(code, code)),
      listen: () => Promise.reject(new NetworkError('EADDRINUSE', 'taken')),
    }
    const address = { name: 'PLAINTEXT', host: 'localhost', port: 1234 }
    return refuseTakenPorts({ ...createSystem(values), network }, values, [temporaryDir()], [address])
  }
  await t.rejects(tryPort('ETIMEDOUT'), { code: 'EADDRINUSE' })
  await t.resolves(tryPort('ECONNREFUSED'))
})
