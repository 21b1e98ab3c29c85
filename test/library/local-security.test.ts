import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import type tls from 'node:tls'
import { Kafka, type KafkaConfig, logLevel, Partitioners } from 'kafkajs'
import t from 'tap'
import { silentLogger } from '../../src/base/logger.ts'
import type { Network } from '../../src/base/network.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { Cluster } from '../../src/library/cluster.ts'
import { localSecurity } from '../../src/library/local-security.ts'
import { startBroker } from '../../src/library/start-broker.ts'
import { startCluster } from '../../src/library/start-cluster.ts'

const users = { alice: 'a "secret" \\ word' }
const alice = { username: 'alice', password: users.alice }

async function produce(servers: string, config: Partial<KafkaConfig>, value = 'hello'): Promise<void> {
  const kafka = new Kafka({ brokers: servers.split(','), logLevel: logLevel.NOTHING, retry: { retries: 0 }, ...config })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  try {
    await producer.connect()
    await producer.send({ topic: 'orders', acks: -1, messages: [{ value }] })
  } finally {
    await producer.disconnect()
  }
}

t.test('tls and sasl ask for a certificate and a login, by each mechanism', async (t) => {
  const broker = await startBroker({ tls: { clientAuth: 'required' }, sasl: { users }, topics: ['orders'] })
  const { bootstrapServers, tls: ssl } = broker
  for (const mechanism of ['plain', 'scram-sha-256', 'scram-sha-512'] as const)
    await t.resolves(produce(bootstrapServers, { ssl: ssl!, sasl: { mechanism, ...alice } as never }), mechanism)
  const sasl = { mechanism: 'scram-sha-256', ...alice } as const
  await t.rejects(produce(bootstrapServers, { ssl: ssl!, sasl: { ...sasl, password: 'no' } }), /Authentication failed/)
  await t.rejects(produce(bootstrapServers, { ssl: { ca: ssl!.ca }, sasl }))
  await broker.stop()
})

t.test('a cluster can show clients an expired certificate, and a broker one for another host', async (t) => {
  const cluster = await startCluster({ brokers: 2, tls: { certificate: 'expired' }, topics: ['orders'] })
  await t.rejects(produce(cluster.bootstrapServers, { ssl: cluster.tls! }), /certificate has expired/)
  await t.resolves(produce(cluster.bootstrapServers, { ssl: { rejectUnauthorized: false } }), 'replicas follow')
  await cluster.stop()
  const broker = await startBroker({ tls: { certificate: 'wrong-host' } })
  await t.rejects(produce(broker.bootstrapServers, { ssl: broker.tls! }), /does not match certificate's altnames/)
  await broker.stop()
  await t.rejects(startBroker({ tls: { certificate: 'old' as never } }), /choose one of valid, expired, wrong-host/)
  await t.rejects(startBroker({ sasl: {} }), /sasl needs users/)
})

/** Returns a network whose listeners are behind relays, which keep the bytes of each connection in each direction. */
function tapped(network: Network, seen: Buffer[][]): Network {
  return {
    connect: (address, options) => network.connect(address, options),
    listen: async (address, onSocket, options) => {
      const inner = await network.listen({ ...address, port: 0 }, onSocket, options)
      const relay = net.createServer((outside) => {
        const inside = net.connect(inner.bound)
        for (const [from, to] of [[outside, inside] as const, [inside, outside] as const]) {
          const chunks: Buffer[] = []
          seen.push(chunks)
          from.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => to.destroy())
          from.on('close', () => to.end()).pipe(to)
        }
      })
      await once(relay.listen(address), 'listening')
      const { port } = relay.address() as net.AddressInfo
      return { bound: { host: address.host, port }, close: () => inner.close().then(() => void relay.close()) }
    },
  }
}

/** Returns whether the bytes are TLS records and nothing else. The last record may be cut off. */
function isTls(bytes: Buffer): boolean {
  for (let at = 0; at + 5 <= bytes.length; at += 5 + bytes.readUInt16BE(at + 3))
    if (bytes[at]! < 20 || bytes[at]! > 23 || bytes[at + 1] !== 3) return false
  return true
}

t.test('no record and no password is on the wire of clients, followers, the quorum or forwarding', async (t) => {
  const secret = 'a record that must stay secret'
  const wireOf = async (hasTls: boolean) => {
    const seen: Buffer[][] = []
    const system = createSystem()
    const security = localSecurity({ tls: hasTls, sasl: { users }, isCluster: true }, {})
    const dataDir = `${dir}/${hasTls}`
    const setup = {
      brokers: 3,
      port: 0,
      host: '127.0.0.1',
      dataDir,
      logLevel: 'error' as const,
      options: security.start,
    }
    const cluster = new Cluster({ ...system, network: tapped(system.network, seen) }, setup, silentLogger, (error) =>
      t.error(error),
    )
    await cluster.start([{ name: 'orders', partitions: 1, replicationFactor: 3, configs: {} }])
    const ssl: tls.ConnectionOptions | false = security.tls ?? false
    // Small and large writes take different ways to a socket.
    for (const value of [secret, secret + randomBytes(300_000).toString('hex')])
      await produce(`127.0.0.1:${cluster.nodes[0]!.port}`, { ssl, sasl: { mechanism: 'plain', ...alice } }, value)
    await cluster.stop()
    return seen.map((chunks) => Buffer.concat(chunks))
  }
  const dir = t.testdir()
  const words = [secret, users.alice, 'orders', 'raft-client', '-fetcher', 'broker-']
  const found = (wire: Buffer[]) => words.filter((word) => wire.some((bytes) => bytes.includes(word)))
  t.strictSame(found(await wireOf(false)), words, 'the relays see all of this without TLS')
  const wire = await wireOf(true)
  t.strictSame(found(wire), [])
  t.ok(wire.every(isTls), `all ${wire.length / 2} connections carry only TLS records`)
})
