import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { clusterState } from '../../../src/tools/findings/cluster-state.ts'
import { freePortRow } from '../../ports.ts'
import { clientOf, start } from '../controls/setup.ts'
import { connect, doctor, findingOf, onlyFinding } from './setup.ts'

t.test('the health checks of a three-node cluster', async (t) => {
  const cluster = await startCluster({
    topics: { orders: 3 },
    config: { 'min.insync.replicas': 2 },
    logLevel: 'error',
  })
  t.teardown(() => cluster.stop())
  const survivor = `127.0.0.1:${cluster.node(3).port}`
  const client = await connect(t, cluster.node(3).port)
  t.match(await clusterState(client, { withinMs: 20_000 }), {
    down: { length: 0 },
    unchecked: { length: 0 },
    voters: [1, 2, 3],
  })

  await t.test(
    'the health checks report a topic whose min.insync.replicas requires all of its replicas to be in sync',
    async (t) => {
      const admin = clientOf(cluster).admin()
      const configEntries = [{ name: 'min.insync.replicas', value: '3' }]
      await admin.createTopics({ topics: [{ topic: 'strict', replicationFactor: 3, configEntries }] })
      await admin.disconnect()
      const advice = 'Lower the limit: odradek configs alter topic strict --add-config min.insync.replicas=2'
      t.match(await onlyFinding(t, cluster), { kind: 'min-insync-replicas', topic: 'strict', advice })
    },
  )

  await t.test(
    'the health checks report a dead broker as down, even before the controller has fenced it',
    async (t) => {
      await cluster.node(1).kill()
      const [finding, { code, stdout }] = await Promise.all([findingOf(cluster, 'broker-down'), doctor(survivor)])
      t.match(finding, { severity: 'warning', summary: 'Broker 1 is down.', nodeId: 1 })
      t.equal(code, 2)
      t.match(stdout, 'Broker 1 is down.')
      t.notMatch(stdout, /advertised|\?\./)
    },
  )

  await t.test(
    'the health checks report a lost quorum ahead of all other problems, and name the voters that are down',
    async (t) => {
      await cluster.node(2).kill()
      const [findings, state, { stdout }] = await Promise.all([
        cluster.findings(),
        clusterState(client),
        doctor(survivor),
      ])
      const summary = 'The cluster has no quorum and no active controller: voters 1, 2 are down.'
      t.match(findings[0], { kind: 'no-quorum', severity: 'error', summary })
      t.match(state, { down: [1, 2], controllerId: null, voters: [1, 2, 3], findings: { 0: { summary } } })
      t.ok(findings.some(({ kind, topic }) => kind === 'partition-offline' && topic === 'orders'))
      t.match(stdout, /^error \[no-quorum\]/)
      t.match(stdout, /Writes with acks=all to topic orders time out in \d partitions?, and may be stored/)
      t.notMatch(stdout, /Topic orders refuses/)
      t.notMatch(stdout, /advertised/)
    },
  )
})

t.test(
  'the `odradek doctor` command reports an advertised port that is closed, and names the client that was told to connect to it',
  async (t) => {
    const port = await freePortRow(2)
    const closed = port + 1
    const config = {
      listeners: `PLAINTEXT://127.0.0.1:${port}`,
      'advertised.listeners': `PLAINTEXT://127.0.0.1:${closed}`,
    }
    const { broker } = await start(t, { orders: {} }, { config })
    const at = `127.0.0.1:${port}`
    const kafka = new Kafka({
      clientId: 'shop',
      brokers: [at],
      logLevel: logLevel.NOTHING,
      retry: { initialRetryTime: 2 },
    })
    const producer = kafka.producer()
    t.teardown(() => producer.disconnect())
    await producer.connect()
    await t.rejects(producer.send({ topic: 'orders', messages: [{ value: 'a' }] }))
    await broker.clock.advance('10s')
    t.match(await onlyFinding(t, broker), { kind: 'advertised-address', clientId: 'shop', summary: `:${closed}.` })
    t.match(await doctor(at), {
      code: 2,
      stdout: `Broker 1 cannot be reached from here at its advertised 127.0.0.1:${closed}`,
    })
  },
)
