import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { type ScenarioCluster, scenario } from '../scenarios/cluster.ts'

// The time limit for a fast failover, in simulated time. For comparison, broker.session.timeout.ms is 9 seconds, and
// brokers send a heartbeat every 2 seconds.
const FAST_MS = 1000
const BEFORE_TIMEOUT_MS = 6000

const isFenced = (c: ScenarioCluster, id: number) => c.hasController && c.image.cluster.brokers.get(id)!.fenced

t.test(
  'after a leader is killed, writes resume quickly, even if a follower already has a long-polling Fetch open to the new leader for another partition',
  async (t) => {
    const c = await scenario(t, {
      controllers: 1,
      config: { 'replica.fetch.wait.max.ms': '20000', 'replica.fetch.backoff.ms': '20000' },
      topics: {
        t: {
          replicas: [
            [1, 2, 3],
            [2, 3, 1],
          ],
        },
      },
    })
    await c.outcome(c.produce(2, ['other'], { index: 1 }))
    await c.outcome(c.produce(1, ['before']))
    // Delays the metadata that the controller sends to the new leader, so that the follower learns of the election first.
    c.world.extraLatencyMs.set('n101 n2', 100)
    c.node(1).kill('written')
    await c.until(() => c.replica(2).isLeader, 'broker 2 leads', FAST_MS)
    t.match(await c.outcome(c.produce(2, ['after']), FAST_MS), { errorCode: ErrorCode.NONE })
    t.same(await c.read(2), ['before', 'after'])
  },
)

t.test(
  'when a node that is both a broker and the active controller is killed, the next controller fences that broker',
  async (t) => {
    const c = await scenario(t)
    const { id } = c.active
    c.node(id).kill('written')
    t.ok((await c.until(() => isFenced(c, id), 'the broker is fenced')) < FAST_MS)
  },
)

t.test(
  "the controller still detects a killed broker quickly after that broker's idle connections were closed",
  async (t) => {
    const c = await scenario(t, { controllers: 1, config: { 'connections.max.idle.ms': '3000' } })
    await c.run(60_000)
    t.same(c.partitionChanges, [])
    c.node(1).kill('written')
    t.ok((await c.until(() => isFenced(c, 1), 'the broker is fenced')) < FAST_MS)
  },
)

t.test(
  'a broker whose connections break, and whose new connections time out, is fenced only when its session expires',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    c.world.network.reset('n101', 'n1')
    c.cut(1, [101])
    t.ok((await c.until(() => isFenced(c, 1), 'the broker is fenced')) > BEFORE_TIMEOUT_MS)
  },
)

t.test(
  'a live broker is not fenced if its advertised address has never been reachable from the controller',
  async (t) => {
    const nodeConfig = (id: number) => (id === 3 ? { 'advertised.listeners': 'PLAINTEXT://n3:19092' } : {})
    const c = await scenario(t, { controllers: 1, nodeConfig })
    await c.run(60_000)
    t.same(c.partitionChanges, [])
  },
)

t.test('a broker that is connected to the controller is not fenced when its client port closes', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  await c.outcome(c.components(3).broker!.server.close())
  await c.run(60_000)
  t.same(c.partitionChanges, [])
})

t.test(
  'a broker that refuses connections but still sends heartbeats is not fenced when a new controller takes over',
  async (t) => {
    const c = await scenario(t, { controllers: 3 })
    await c.outcome(c.components(3).broker!.server.close())
    await c.run(20_000)
    await c.stop(c.active.id)
    await c.waitForController()
    await c.run(20_000)
    t.same(c.partitionChanges, [])
  },
)

t.test(
  "a controller-only node does not connect to a broker for crash detection if the broker's inter-broker listener is unknown",
  async (t) => {
    const nodeConfig = (id: number) =>
      id > 3
        ? {}
        : {
            listeners: `PLAINTEXT://n${id}:9092,INSIDE://n${id}:9094`,
            'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT',
            'inter.broker.listener.name': 'INSIDE',
          }
    const c = await scenario(t, { controllers: 1, nodeConfig })
    const connections = [...c.components(3).broker!.server.connections]
    t.same(
      connections.filter(({ remote }) => remote.host === 'n101'),
      [],
    )
  },
)

t.test(
  'with odradek.fast.failover.enable=false, the controller waits for the broker session timeout before it fences a killed broker',
  async (t) => {
    const c = await scenario(t, { controllers: 1, config: { 'odradek.fast.failover.enable': 'false' } })
    c.node(1).kill('written')
    t.ok((await c.until(() => isFenced(c, 1), 'the broker is fenced')) > BEFORE_TIMEOUT_MS)
  },
)
