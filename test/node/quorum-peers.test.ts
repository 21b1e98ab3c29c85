import { once } from 'node:events'
import net from 'node:net'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { NetworkError } from '../../src/base/network.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { Connector } from '../../src/net/connector.ts'
import { quorumPeers } from '../../src/node/quorum-peers.ts'

t.test('a silent voter is told apart from an unreachable one', async (t) => {
  const server = net.createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close())
  const to = { id: 2, host: '127.0.0.1', port: (server.address() as net.AddressInfo).port }
  const system = createSystem()
  const ask = (connect: typeof system.network.connect) => {
    const connector = new Connector({ ...system, network: { ...system.network, connect } })
    return quorumPeers(connector, 1).send(to, API_KEY.VOTE, {} as never, { timeoutMs: 1 })
  }
  const accepted = () => system.network.connect(to, { timeoutMs: 60_000 })
  const lost = () => Promise.reject(new NetworkError('ETIMEDOUT', 'no connection'))
  await t.rejects(ask(accepted), { code: ErrorCode.REQUEST_TIMED_OUT })
  await t.rejects(ask(lost), { code: 'ETIMEDOUT' })
})
