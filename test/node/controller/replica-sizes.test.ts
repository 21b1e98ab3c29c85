import t from 'tap'
import type { HostPort } from '../../../src/base/network.ts'
import type { Connector } from '../../../src/net/connector.ts'
import { replicaSizes } from '../../../src/node/controller/replica-sizes.ts'
import { clusterOf } from '../../controller/harness.ts'

const ENDPOINTS = [
  { name: 'SECURE', host: 'broker', port: 1, securityProtocol: 1 },
  { name: 'CLIENTS', host: 'broker', port: 2, securityProtocol: 0 },
  { name: 'INTERNAL', host: 'broker', port: 3, securityProtocol: 0 },
]

/**
 * Makes the controller ask a fake broker for replica sizes, and returns the size that the controller receives. The fake
 * broker reports the port number as the size, so the result shows which port the controller connected to. The result is
 * 0 if the controller did not connect.
 */
async function sizeSeenBy(listener: string, configured: string | null): Promise<number> {
  const cluster = clusterOf(1)
  const broker = { ...cluster.cluster.brokers.get(1)!, endpoints: ENDPOINTS }
  const image = { ...cluster, cluster: { ...cluster.cluster, brokers: new Map([[1, broker]]) } }
  const connect = async ({ port }: HostPort) => ({
    send: async () => ({
      results: [{ topics: [{ name: 'a', partitions: [{ partitionIndex: 0, partitionSize: BigInt(port) }] }] }],
    }),
    close: () => {},
  })
  const sizeOf = await replicaSizes({
    nodeId: 9,
    listener,
    config: { 'inter.broker.listener.name': configured },
    connector: { connect } as unknown as Connector,
    image: () => image,
  })
  return sizeOf('a', 0)
}

t.test(
  'a controller that is also a broker uses the inter-broker listener to ask the brokers for their replica sizes',
  async (t) => {
    t.equal(await sizeSeenBy('SECURE', null), 1)
  },
)

t.test(
  'a controller without the broker role uses only plaintext listeners to ask the brokers for their replica sizes',
  async (t) => {
    t.equal(await sizeSeenBy('', 'internal'), 3, 'inter.broker.listener.name chooses the listener')
    t.equal(await sizeSeenBy('', null), 2, 'the default is the first plaintext listener')
    t.equal(await sizeSeenBy('', 'SECURE'), 0, 'the controller has no credentials for a secured listener')
  },
)
