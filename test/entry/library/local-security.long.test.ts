import { Kafka, type KafkaConfig, logLevel, Partitioners } from 'kafkajs'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { scriptsLoadedByBroker } from '../../loaded-scripts.ts'

const users = { alice: 'a "secret" \\ word' }
const alice = { username: 'alice', password: users.alice }

async function produce(servers: string, config: Partial<KafkaConfig>, value = 'hello'): Promise<void> {
  const kafka = new Kafka({
    brokers: servers.split(','),
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { retries: 0 },
    ...config,
  })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  try {
    await producer.connect()
    await producer.send({ topic: 'orders', acks: -1, messages: [{ value }] })
  } finally {
    await producer.disconnect()
  }
}

t.test(
  'with the options tls and sasl, clients must present a certificate and log in, and every SASL mechanism works',
  async (t) => {
    const broker = await startBroker({ tls: { clientAuth: 'required' }, sasl: { users }, topics: ['orders'] })
    const { bootstrapServers, tls: ssl } = broker
    for (const mechanism of ['plain', 'scram-sha-256', 'scram-sha-512'] as const)
      await t.resolves(produce(bootstrapServers, { ssl: ssl!, sasl: { mechanism, ...alice } as never }), mechanism)
    const sasl = { mechanism: 'scram-sha-256', ...alice } as const
    await t.rejects(
      produce(bootstrapServers, { ssl: ssl!, sasl: { ...sasl, password: 'no' } }),
      /Authentication failed/,
    )
    await t.rejects(produce(bootstrapServers, { ssl: { ca: ssl!.ca }, sasl }))
    await broker.stop()
  },
)

t.test(
  'the tls option can give a cluster an expired certificate, and can give a broker a certificate for the wrong host',
  async (t) => {
    const cluster = await startCluster({ brokers: 2, tls: { certificate: 'expired' }, topics: ['orders'] })
    await t.rejects(produce(cluster.bootstrapServers, { ssl: cluster.tls! }), /certificate has expired/)
    await t.resolves(produce(cluster.bootstrapServers, { ssl: { rejectUnauthorized: false } }), 'replicas follow')
    await cluster.stop()
    const broker = await startBroker({ tls: { certificate: 'wrong-host' } })
    await t.rejects(produce(broker.bootstrapServers, { ssl: broker.tls! }), /does not match certificate's altnames/)
    await broker.stop()
    await t.rejects(startBroker({ tls: { certificate: 'old' as never } }), /choose one of valid, expired, wrong-host/)
    await t.rejects(startBroker({ sasl: {} }), /sasl needs users/)
  },
)

t.test(
  'the test helpers of a cluster, such as fault injection, snapshot() and killing a node, also work when TLS and SASL are enabled',
  async (t) => {
    const config = { 'broker.session.timeout.ms': 3_600_000 }
    const cluster = await startCluster({ tls: true, sasl: { users }, topics: ['orders'], config })
    t.teardown(() => cluster.stop())
    const client = { ssl: cluster.tls!, sasl: { mechanism: 'scram-sha-256', ...alice } as const, clientId: 'shop' }
    const values = async () => (await cluster.messages('orders')).map(({ value }) => value)
    await cluster.produce('orders', ['first'])
    await cluster.snapshot()
    cluster.faults.error('Produce', 'POLICY_VIOLATION', { times: 1 })
    await t.rejects(produce(cluster.bootstrapServers, client), /policy/i)
    await cluster.clock.advance('2h', { keepSessions: true })
    await produce(cluster.bootstrapServers, client)
    t.equal(cluster.activity.requests({ clientId: 'shop', api: 'Produce' }).length, 2)
    await cluster.restore()
    t.strictSame(await values(), ['first'])
    await cluster.reset()
    await cluster.moveLeader('orders', 0, 3)
    await cluster.node(3).kill()
    // This cluster's broker session timeout is an hour. So producing succeeds only if the controller notices at once
    // that the leader, node 3, is dead, and elects a new one.
    const living = [1, 2].map((id) => cluster.node(id).bootstrapServers).join()
    await produce(living, { ...client, retry: { retries: 100, initialRetryTime: 50, maxRetryTime: 200 } }, 'last')
    t.equal((await values()).at(-1), 'last')
  },
)

t.test('a broker that starts without TLS and SASL does not load the TLS and SASL code', async (t) => {
  const loaded = (await scriptsLoadedByBroker()).split('\n')
  t.ok(loaded.includes('node:net') && loaded.some((url) => url.endsWith('/src/net/server.ts')))
  const ofSecurity = /[:/_]tls(_wrap|\.ts|$|\/(?!config\.ts))|^node:https|node-forge|jose|local-security/
  t.strictSame(
    loaded.filter((url) => ofSecurity.test(url)),
    [],
  )
})
