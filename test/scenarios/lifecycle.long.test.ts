import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { Workload } from '../sim/workload.ts'
import { CONTROLLER_PORT, scenario } from './cluster.ts'
import { heartbeat, register, registration } from './registrations.ts'

const OTHER_CLUSTER_ID = 'YW5vdGhlci1jbHVzdGVyLQ'

// Scenario F20 in test/scenarios/README.md: a node of another cluster.
t.test(
  'the controllers refuse a node with another cluster id, and the registered brokers and the quorum leader stay the same',
  async (t) => {
    const c = await scenario(t)
    const { leader } = c.active.components!.quorum
    const before = c.image.offset
    const clusterId = OTHER_CLUSTER_ID
    const port = CONTROLLER_PORT
    const vote = { clusterId, voterId: 1, topics: [] }
    t.equal((await c.ask(1, API_KEY.VOTE, vote, { port })).errorCode, ErrorCode.INCONSISTENT_CLUSTER_ID)
    const fetch = { clusterId, maxWaitMs: 0, minBytes: 0, topics: [], forgottenTopicsData: [] }
    t.equal((await c.ask(leader.id, API_KEY.FETCH, fetch, { port })).errorCode, ErrorCode.INCONSISTENT_CLUSTER_ID)
    const { errorCode } = await register(c, registration(4, { clusterId }))
    t.equal(errorCode, ErrorCode.INCONSISTENT_CLUSTER_ID)
    const stranger = c.addNode(4, { clusterId })
    stranger.boot()
    await c.run(10_000)
    t.not(stranger.state, 'up')
    t.same([...c.image.cluster.brokers.keys()], [1, 2, 3])
    t.same(c.active.components!.quorum.leader, leader)
    t.ok(c.image.offset - before < 40, 'only NoOpRecords')
    t.equal(stranger.components?.loader.image.topics.byName.size ?? 0, 0)
  },
)

// Scenario F21 in test/scenarios/README.md: a second process with the same node id.
t.test(
  'a second process with the node id of a running broker cannot register until the session of that broker has ended',
  async (t) => {
    const c = await scenario(t, { controllers: 1, config: { 'odradek.fast.failover.enable': 'false' } })
    const epoch = c.image.cluster.brokers.get(1)!.epoch
    const { errorCode } = await register(c, registration(1))
    t.equal(errorCode, ErrorCode.DUPLICATE_BROKER_REGISTRATION)
    const second = c.addNode(1, { host: 'n1b' })
    second.boot()
    await c.run(20_000)
    t.equal(second.state, 'starting')
    t.match(c.image.cluster.brokers.get(1), { epoch, fenced: false }, 'the first process is not affected')
    t.equal((await c.outcome(c.produce(1, ['a']))).errorCode, ErrorCode.NONE)
    c.node(1).kill('written')
    const ms = await c.until(() => second.state === 'up', 'the second process is up')
    t.ok(ms > 5_000, `${ms} ms after the first process died`)
    t.ok(c.image.cluster.brokers.get(1)!.epoch > epoch)
  },
)

// Scenario F22 in test/scenarios/README.md: a broker is fenced until it has caught up.
t.test(
  'the controller unfences a broker only after the broker has read its own registration from the metadata log',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    const { errorCode, brokerEpoch } = await register(c, registration(9))
    t.equal(errorCode, ErrorCode.NONE)
    t.match(await heartbeat(c, 9, brokerEpoch, Number(brokerEpoch) - 1), { isCaughtUp: false, isFenced: true })
    t.ok(c.image.cluster.brokers.get(9)!.fenced)
    t.match(await heartbeat(c, 9, brokerEpoch, Number(brokerEpoch)), { isCaughtUp: true, isFenced: false })
    t.notOk(c.image.cluster.brokers.get(9)!.fenced)
  },
)

// Scenario F22 in test/scenarios/README.md: a broker is fenced until it has caught up.
t.test('a broker with a long metadata log to read does not serve clients before it has caught up', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  await c.stop(2)
  for (let i = 0; i < 30; i++) await c.createTopic(`topic-${i}`, { partitions: 3, replicationFactor: 2 })
  const old = c.image.cluster.brokers.get(2)!.epoch
  const node = c.node(2)
  node.boot()
  let served = false
  c.send(2, API_KEY.METADATA, { topics: [] }).then(
    () => {
      served = true
    },
    () => {},
  )
  let looks = 0
  const isUp = () => node.state === 'up'
  while (!isUp()) {
    await c.run(1)
    const { epoch, fenced } = c.image.cluster.brokers.get(2)!
    if (epoch === old || node.components === undefined) continue
    looks++
    if (!fenced)
      t.ok(node.components.loader.image.offset >= Number(epoch), 'an unfenced broker has read its registration')
    if (!isUp()) t.notOk(served, 'a starting broker does not answer')
  }
  t.ok(looks > 0)
  t.notOk(c.image.cluster.brokers.get(2)!.fenced)
})

// Scenario F23 in test/scenarios/README.md: controlled shutdown under load.
t.test('the only error that producers get during a controlled shutdown is NOT_LEADER_OR_FOLLOWER', async (t) => {
  const c = await scenario(t)
  const codes = new Set<number>()
  let isLoaded = true
  let acknowledged = 0
  const load = (async () => {
    let leader = 1
    while (isLoaded) {
      const { errorCode } = await c.produce(leader, [`r${acknowledged}`])
      codes.add(errorCode)
      if (errorCode === ErrorCode.NONE) acknowledged++
      else leader = c.partition().leader
      await c.world.sleep(5)
    }
  })()
  await c.run(500)
  const epoch = c.image.cluster.brokers.get(1)!.epoch
  const startMs = c.world.time.monotonicMs()
  await c.stop(1)
  const ms = c.world.time.monotonicMs() - startMs
  t.ok(ms < 300_000, `${ms} ms`)
  await c.waitForController()
  t.match(c.partition(), { leader: 2, isr: [2, 3] })
  await c.run(1_000)
  isLoaded = false
  await c.outcome(load)
  codes.delete(ErrorCode.NONE)
  codes.delete(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  t.same([...codes], [])
  // Duplicates are removed before the comparison, because without idempotence a retried record may be stored twice.
  t.same(
    [...new Set(await c.read(2))],
    Array.from({ length: acknowledged }, (_, i) => `r${i}`),
    'nothing is lost',
  )
  const file = c.node(1).disk.readFile('/data/.kafka_cleanshutdown').toString()
  t.equal(JSON.parse(file).brokerEpoch, Number(epoch))
})

// Scenario F24 in test/scenarios/README.md: rolling restart.
t.test('a rolling restart neither loses nor duplicates records of idempotent producers', async (t) => {
  const c = await scenario(t)
  const workload = new Workload(c.world, [{ name: 'orders', partitions: 2, replicationFactor: 3, configs: {} }])
  await c.outcome(workload.start())
  await c.run(2_000)
  for (const id of [1, 2, 3]) {
    await c.stop(id)
    await c.run(1_000)
    await c.boot(id)
    await c.allInSync()
  }
  await c.run(2_000)
  workload.stopProducing()
  await c.until(() => workload.producers.every(({ isDone }) => isDone), 'producers are done')
  await c.outcome(workload.verify())
  const acknowledged = [...workload.history.partitions.values()].map((history) => history.acknowledged.size)
  t.ok(
    acknowledged.every((count) => count > 50),
    `${acknowledged} records`,
  )
  const unclean = c.partitionChanges.filter(({ leaderRecoveryState }) => leaderRecoveryState === 1)
  t.same(unclean, [])
  workload.close()
})

for (const advertised of ['copy', 'n1']) {
  t.test(
    `a copy of a paused broker that advertises ${advertised} waits for the session, and a replaced broker stops`,
    async (t) => {
      const nodeConfig: Record<string, string> = {}
      const c = await scenario(t, { controllers: 1, isChecked: false, nodeConfig: () => nodeConfig })
      const { epoch } = c.image.cluster.brokers.get(1)!
      nodeConfig['advertised.listeners'] = `PLAINTEXT://${advertised}:9092`
      const copy = c.addNode(1, { host: 'copy' })
      copy.disk = c.node(1).disk.copy()
      c.node(1).pause()
      copy.boot()
      await c.run(5000)
      t.match(c.image.cluster.brokers.get(1), { epoch, fenced: false })
      await c.until(() => copy.state === 'up', 'the copy has registered')
      c.node(1).resume()
      await t.rejects(c.run(5000), new RegExp(`another process, at ${advertised}:9092, has registered as broker 1`))
    },
  )
}
