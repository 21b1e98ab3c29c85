import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { ControllerChannel } from '../../../src/node/controller-channel.ts'
import { diskFindings } from '../../../src/tools/findings/checks/nodes.ts'
import { clusterState } from '../../../src/tools/findings/cluster-state.ts'
import { eventually, until } from '../../until.ts'
import { clientOf, start } from '../controls/setup.ts'
import { connect, consume, findingOf, KEEP_SESSIONS, kindsOf } from './setup.ts'

const GIB = 2 ** 30
const OF_CONSOLE = { clientId: 'odradek-console' }

t.test('a disk counts as nearly full if its free space is below 1%, or below both 10% and 1 GiB', async (t) => {
  const broker = { id: 1, host: 'a', port: 1, rack: null, isFenced: false }
  const of = (totalBytes: number, usableBytes: number) =>
    diskFindings({ ...broker, logDirs: [{ path: '/data', isOnline: true, totalBytes, usableBytes }] })
  t.match(of(4000 * GIB, 39 * GIB), [{ kind: 'disk-nearly-full', evidence: [/has 39,936 MiB free of 4,096,000 MiB/] }])
  t.match(of(5 * GIB, 0.4 * GIB), [{ kind: 'disk-nearly-full', nodeId: 1 }])
  t.same([of(500 * GIB, 20 * GIB), of(GIB, GIB / 2), of(-1, -1)].flat(), [])
})

t.test('a log directory that the broker describes as offline is reported', async (t) => {
  const { broker } = await start(t)
  broker.faults.error('DescribeLogDirs', 'KAFKA_STORAGE_ERROR', OF_CONSOLE)
  const { findings } = await clusterState(await connect(t, broker.port), { withinMs: 60_000 })
  t.match(findings, [{ kind: 'disk-offline', nodeId: 1 }])
})

t.test('clusterState does not keep waiting for a broker that hangs, and does not call it down', async (t) => {
  const { broker } = await start(t)
  const client = await connect(t, broker.port)
  await client.topics([])
  broker.faults.delay('DescribeCluster', 3_600_000, OF_CONSOLE)
  const { down, silent, findings, failures } = await clusterState(client, { withinMs: 100 })
  t.same({ down, silent, findings }, { down: [], silent: [1], findings: [] })
  t.match(failures.join(), 'Broker 1 could not be checked. There was no answer')
})

t.test('in a cluster with replication or network faults', async (t) => {
  const config = { 'replica.lag.time.max.ms': 1000, 'min.insync.replicas': 2, 'offsets.topic.num.partitions': 1 }
  const cluster = await startCluster({ topics: { orders: 1 }, config })
  t.teardown(() => cluster.stop())
  const stopFetching = (id: number) =>
    cluster.faults.error('Fetch', 'NOT_LEADER_OR_FOLLOWER', { topic: 'orders', clientId: `broker-${id}-fetcher` })
  await cluster.moveLeader('orders', 0, 1)

  await t.test(
    'the health checks report a replica after it has spent a minute outside the ISR, and stop reporting it when it rejoins',
    async (t) => {
      const fault = stopFetching(2)
      await cluster.produce('orders', ['a'])
      t.notOk((await kindsOf(cluster)).includes('replica-out-of-sync'))
      await cluster.clock.advance('2m', KEEP_SESSIONS)
      const finding = await findingOf(cluster, 'replica-out-of-sync')
      t.match(finding, { nodeId: 2, evidence: ['The partitions are orders-0.', /out of the ISR for/] })
      fault.remove()
      await until(async () => (await kindsOf(cluster)).length === 0)
    },
  )

  await t.test(
    'the health checks report a node that is cut off from the other nodes, even though clients can still reach it',
    async (t) => {
      const client = await connect(t, cluster.node(3).port)
      cluster.node(3).isolate()
      await until(async () => (await clusterState(client)).findings.some(({ summary }) => /3 is cut off/.test(summary)))
      t.match(await findingOf(cluster, 'broker-down'), { nodeId: 3 })
      cluster.node(3).heal()
      await until(async () => (await kindsOf(cluster)).length === 0)
    },
  )

  await t.test('waitForNoLag() keeps waiting while a restarted leader has a stale high watermark', async (t) => {
    const consumer = await consume(t, clientOf(cluster), 'orders')
    await cluster.waitForNoLag('billing', { timeoutMs: 100_000 })
    await consumer.disconnect()
    await cluster.produce('orders', ['b'])
    const nodes = [1, 2, 3].map((id) => cluster.node(id))
    await Promise.all(nodes.map((node) => node.kill()))
    for (const { id } of nodes) stopFetching(id)
    await Promise.all(nodes.map((node) => node.start()))
    const outcome = await until(async () => {
      const text = await cluster
        .waitForNoLag('billing', { topics: ['orders'], timeoutMs: 50 })
        .then(() => 'no lag', String)
      return !/has no (leader|coordinator)/.test(text) && text
    })
    t.match(outcome, /does not know its high watermark|it has committed/)
  })
})

t.test('fenced brokers that still vote are not taken for a lost quorum', async (t) => {
  const cluster = await startCluster({ brokers: 3, config: { 'broker.heartbeat.interval.ms': 100 } })
  const { send } = ControllerChannel.prototype
  t.teardown(async () => {
    ControllerChannel.prototype.send = send
    await cluster.stop()
  })
  const client = await connect(t, cluster.node(1).port)
  ControllerChannel.prototype.send = function (key, body, options) {
    const isMeant = key === API_KEY.BROKER_HEARTBEAT && (body as { brokerId: number }).brokerId > 1
    return send.call(this, key, isMeant ? ({ ...body, wantFence: true } as never) : body, options) as never
  }
  await until(async () => (await client.send(API_KEY.METADATA, { topics: [] })).brokers.length === 1)
  // On a busy machine a voter can miss its fetches for so long that one look rightly counts it as down.
  const { findings } = await eventually(
    () => clusterState(client, { withinMs: 60_000 }),
    ({ findings }) => !findings.some(({ summary }) => summary.endsWith('is down.')),
  )
  t.same(
    findings.flatMap(({ kind, summary }) => (kind === 'no-quorum' || kind === 'broker-down' ? summary : [])),
    ['Broker 2 is fenced, but running.', 'Broker 3 is fenced, but running.'],
  )
})
