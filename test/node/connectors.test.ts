import t from 'tap'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { startBroker } from '../../src/entry/library/start-broker.ts'
import { nodeConnectors } from '../../src/node/connectors.ts'
import { TcpProxy } from '../tcp-proxy.ts'

function connectorsTo(broker: { clusterId: string }, detectsProxies: boolean) {
  const parts = {
    sasl: {} as never,
    tls: undefined,
    logger: silentLogger,
    nodeId: 2,
    detectsProxies,
    clusterId: () => broker.clusterId,
  }
  const { toBrokers, isProxied } = nodeConnectors(createSystem(), {} as never, parts)
  const greet = async (port: number, id = 1) =>
    (await toBrokers.connect({ id, host: '127.0.0.1', port }, { clientId: 'test' })).close()
  return { greet, isProxied }
}

t.test('a refusal shows the end of a node only at an address that has led to it directly', async (t) => {
  await using broker = await startBroker()
  const proxy = await new TcpProxy(0, broker.port).start()
  const { greet, isProxied } = connectorsTo(broker, true)
  const unknown = { host: 'apache-kafka', port: 9092 }

  await greet(broker.port)
  await greet(proxy.port, -1)
  t.notOk(isProxied(unknown), 'a load balancer as the bootstrap server says nothing about the nodes')
  await greet(proxy.port)
  t.ok(isProxied(unknown))
  proxy.stop()
  await t.rejects(greet(proxy.port), { code: 'EPROXYREFUSED' })
  await broker.stop()
  await t.rejects(greet(broker.port), { code: 'ECONNREFUSED' })
})

t.test('without the detection of proxies, a refusal also counts on a route that changes ports', async (t) => {
  await using broker = await startBroker()
  const nat = await new TcpProxy(0, broker.port).start()
  const { greet } = connectorsTo(broker, false)
  await greet(nat.port)
  nat.stop()
  await t.rejects(greet(nat.port), { code: 'ECONNREFUSED' })
})
