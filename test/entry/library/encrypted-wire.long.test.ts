import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
import { buffer } from 'node:stream/consumers'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import t, { type Test } from 'tap'
import { silentLogger } from '../../../src/base/logger.ts'
import type { HostPort, Network } from '../../../src/base/network.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Cluster } from '../../../src/entry/library/cluster.ts'
import { localSecurity } from '../../../src/entry/library/local-security.ts'
import { until } from '../../until.ts'

const HOST = '127.0.0.1'
const RECORD = 'a record that must stay secret'
const PASSWORD = 'a password that must stay secret'
/** Each connection that a node opens has one of these words in its client id. */
const LINKS = ['raft-client', '-fetcher', '-to-controller', '-transactions', '-rebalancer']
const WORDS = [RECORD, PASSWORD, 'orders', 'GET /metrics', 'odradek-node', ...LINKS]

/**
 * Listens at `address` and forwards each connection to `target`. The forwarded bytes are collected in `seen`, with one
 * array for each direction of each connection.
 */
async function relay(address: HostPort, target: HostPort, seen: Buffer[][]) {
  const server = net.createServer((outside) => {
    const inside = net.connect(target)
    for (const [from, to] of [[outside, inside] as const, [inside, outside] as const]) {
      const chunks: Buffer[] = []
      seen.push(chunks)
      from.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => to.destroy())
      from.on('close', () => to.destroySoon()).pipe(to)
    }
  })
  await once(server.listen(address), 'listening')
  return { server, bound: { host: address.host, port: (server.address() as net.AddressInfo).port } }
}

const behindRelays = (network: Network, seen: Buffer[][]): Network => ({
  connect: (address, options) => network.connect(address, options),
  listen: async (address, onSocket, options) => {
    const inner = await network.listen({ ...address, port: 0 }, onSocket, options)
    const { server, bound } = await relay(address, inner.bound, seen)
    return { bound, release: () => void server.close(), close: () => inner.close().then(() => void server.close()) }
  },
})

/** Returns whether the bytes are TLS records and nothing else. The last record may be cut off. */
function isTls(bytes: Buffer): boolean {
  for (let at = 0; at + 5 <= bytes.length; at += 5 + bytes.readUInt16BE(at + 3))
    if (bytes[at]! < 20 || bytes[at]! > 23 || bytes[at + 1] !== 3) return false
  return true
}

/**
 * Runs a cluster whose nodes connect to each other with the given security protocol, and returns the raw bytes that
 * were captured on these connections.
 */
async function wireOf(t: Test, dir: string, protocol: 'SASL_PLAINTEXT' | 'SSL' | 'SASL_SSL'): Promise<Buffer[]> {
  const seen: Buffer[][] = []
  const secured = (tls: boolean) => localSecurity({ tls, sasl: { users: { alice: PASSWORD } }, isCluster: true }, {})
  const { start, tls, protocol: ofClients } = secured(protocol !== 'SASL_PLAINTEXT')
  const flags = {
    ...secured(false).start.flags,
    ...start.flags,
    'listener.security.protocol.map': `PLAINTEXT:${ofClients},NODES:${protocol},CONTROLLER:${protocol}`,
    'odradek.admin.listener': `${tls ? 'https://' : ''}${HOST}:0`,
    'odradek.rebalance.enable': 'true',
    'odradek.rebalance.delay.ms': '0',
    'transaction.state.log.num.partitions': '1',
    'transaction.state.log.min.isr': '1',
  }
  const system = createSystem()
  const setup = {
    brokers: 3,
    controllers: 0,
    port: 0,
    host: HOST,
    dataDir: `${dir}/${protocol}`,
    options: { ...start, flags },
  }
  const cluster = new Cluster(
    { ...system, network: behindRelays(system.network, seen) },
    { ...setup, logLevel: 'error', controlsLogger: silentLogger },
    silentLogger,
    (error) => t.error(error),
  )
  await cluster.start([{ name: 'orders', partitions: 2, replicationFactor: 2, configs: {} }])

  const producer = new Kafka({
    brokers: [`${HOST}:${cluster.nodes[0]!.port}`],
    ssl: tls ?? false,
    sasl: { mechanism: 'plain', username: 'alice', password: PASSWORD },
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { retries: 30, initialRetryTime: 50, maxRetryTime: 500 },
  }).producer({ transactionalId: 'billing', createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  const transaction = await producer.transaction()
  // Send both a small and a large record, because small and large writes take different code paths to the socket.
  const values = [RECORD, RECORD + randomBytes(300_000).toString('hex')]
  await transaction.send({ topic: 'orders', messages: values.map((value, partition) => ({ value, partition })) })
  await transaction.commit()
  await producer.disconnect()

  const { server, bound } = await relay({ host: HOST, port: 0 }, cluster.nodes[0]!.broker!.adminAddress!, seen)
  const request = (tls ? https : http).get({ ...bound, path: '/metrics', ca: tls?.ca, agent: false })
  t.match(String(await buffer((await once(request, 'response'))[0])), /^kafka_/m)
  server.close()

  // The active controller calls itself without the network, and may have been the only node to ask for anything.
  const topic = { name: 'orders', numPartitions: 2, replicationFactor: 2, configs: [] }
  for (const { broker } of cluster.nodes) await broker!.components!.client.createTopic(topic)

  // The captured traffic should include the replica rebalancer's requests too. Trigger them by stopping a broker: the
  // rebalancer then asks the other brokers for their replica sizes.
  const { leader } = cluster.nodes[0]!.broker!.components!.quorum
  await cluster.nodes.find(({ id }) => id !== leader.id)!.stop({ handOver: false })
  const isUsed = (link: string) => cluster.controls!.activity.requests().some(({ clientId }) => clientId.includes(link))
  await until(() => isUsed('-rebalancer'))
  t.ok(isUsed('-transactions'))
  await cluster.stop()
  return seen.map((chunks) => Buffer.concat(chunks))
}

const foundIn = (wire: Buffer[]) => WORDS.filter((word) => wire.some((bytes) => bytes.includes(word)))

t.test(
  'with TLS configured, no record or password is visible in the network traffic of Kafka clients, of HTTP clients, or between nodes',
  async (t) => {
    const dir = t.testdir()
    const protocols = ['SASL_PLAINTEXT', 'SSL', 'SASL_SSL'] as const
    const [plain, ...encrypted] = await Promise.all(protocols.map((protocol) => wireOf(t, dir, protocol)))
    t.strictSame(foundIn(plain!), WORDS, 'the relays see all of this without TLS')
    for (const wire of encrypted) {
      t.strictSame(foundIn(wire), [])
      t.ok(wire.every(isTls), `all ${wire.length / 2} connections carry only TLS records`)
    }
  },
)
