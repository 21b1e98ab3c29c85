import t from 'tap'
import { Probes } from '../../../src/node/metrics/probes.ts'
import type { SimNode } from '../../sim/sim-node.ts'
import { SimulatedCluster } from './simulated-cluster.ts'

const STATUS = { up: 'ok', starting: 'starting', stopping: 'stopping', down: 'stopping' } as const

const probesOf = (node: SimNode) =>
  new Probes(node.id, {
    components: () => node.components,
    status: () => STATUS[node.state],
  })

const isReady = (probes: Probes) => probes.readiness().status === 'ready'

const SURVIVORS: Record<string, (cluster: SimulatedCluster) => SimNode> = {
  'the leader': ({ controller }) => controller,
  'a follower': ({ nodes, controller }) => nodes.find((node) => node !== controller)!,
  'a broker without a vote': (cluster) => cluster.node(4),
}

for (const [name, choose] of Object.entries(SURVIVORS))
  for (const crash of ['written', 'synced'] as const) {
    const cause = crash === 'written' ? 'are killed' : 'lose power'
    t.test(`when all other nodes ${cause}, ${name} names no controller, is not ready, and logs it`, async (t) => {
      const cluster = await new SimulatedCluster({ count: 4 }).start()
      const survivor = choose(cluster)
      const probes = probesOf(survivor)
      const lines: string[] = []
      cluster.world.onNodeLog = (node, line) =>
        node === survivor && /^this node .* quorum/.test(line) && lines.push(line)
      await cluster.until(() => isReady(probes))
      for (const node of cluster.nodes) if (node !== survivor) node.kill(crash)
      await cluster.world.run(9000)
      const answers = () => `${probes.readiness().status} ${probes.health().controllerId}`
      t.same(await cluster.valuesDuring(6000, answers), ['no-quorum -1'])
      t.match(probes.health(), { status: 'ok', problems: [/^no controller answers/] })
      await cluster.start()
      await cluster.until(() => isReady(probes))
      t.same(probes.health(), { status: 'ok', controllerId: cluster.controller.id })
      t.match(lines.join('\n'), /^this node has lost the quorum.*\nthis node has a quorum again.*$/)
    })
  }

t.test('at a cold start a node becomes ready as soon as a majority runs', async (t) => {
  const cluster = new SimulatedCluster()
  const probes = probesOf(cluster.node(1))
  cluster.node(1).boot()
  await cluster.world.run(3000)
  t.match(probes.readiness(), { status: 'no-quorum' })
  cluster.node(2).boot()
  await t.resolves(cluster.until(() => isReady(probes)))
})

t.test('a node stays ready through an election', async (t) => {
  const cluster = await new SimulatedCluster().start()
  const probes = probesOf(SURVIVORS['a follower']!(cluster))
  await cluster.until(() => isReady(probes))
  cluster.controller.kill('synced')
  t.same(await cluster.valuesDuring(12_000, () => isReady(probes)), [true])
})

t.test('a follower that falls behind stays ready, but after a restart it must be in sync first', async (t) => {
  const cluster = await new SimulatedCluster({ count: 5 }).start()
  await cluster.createTopic('orders', [4, 5, 3])
  await cluster.createTopic('other', [1, 5])
  const follower = cluster.node(5)
  const probes = probesOf(follower)
  const isr = () => follower.components!.loader.image.topics.byName.get('orders')!.partitions.get(0)!.isr
  await cluster.until(() => isReady(probes))
  cluster.world.extraLatencyMs.set('n5 n4', 15_000)
  await cluster.produce(4, 'orders', 0, 1)
  await cluster.until(() => isr().length === 2)
  t.ok(isReady(probes))
  follower.kill('written')
  await cluster.start()
  await cluster.world.run(3000)
  t.same(probes.readiness(), {
    status: 'catching-up',
    reason: 'this broker is not in the ISR of 1 partition (orders-0)',
  })
  cluster.world.extraLatencyMs.clear()
  await cluster.until(() => isReady(probes))
  t.same(isr().toSorted(), [3, 4, 5])
})

t.test(
  'a lagging broker is not ready while its partitions can spare no other replica, unless all brokers lag',
  async (t) => {
    const cluster = await new SimulatedCluster().start()
    await cluster.createTopic('orders', [1, 2], [2, 3], [3, 1])
    const probes = cluster.nodes.map(probesOf)
    const readiness = () => probes.map(isReady)
    const lag = async (follower: number, leader: number) => {
      cluster.world.network.block(`n${follower}`, { host: `n${leader}`, port: 9092 })
      await cluster.produce(leader, 'orders', leader - 1, 1)
      await cluster.world.run(1000)
    }
    t.same(readiness(), [true, true, true])
    await lag(3, 2)
    t.same(readiness(), [true, true, false])
    t.match(probes[2]!.readiness(), { reason: /1 partition \(orders-1\), which can spare no other replica/ })
    await lag(2, 1)
    t.same(readiness(), [true, false, false])
    await lag(1, 3)
    t.same(readiness(), [false, false, true])
    cluster.world.network.healAll()
    await t.resolves(cluster.until(() => readiness().every(Boolean)))
  },
)

t.test('a ready broker that drops out of all ISRs is no longer ready', async (t) => {
  const cluster = await new SimulatedCluster({ count: 5 }).start()
  await cluster.createTopic('orders', [4, 5])
  const probes = probesOf(cluster.node(5))
  t.ok(isReady(probes))
  cluster.world.extraLatencyMs.set('n5 n4', 15_000)
  await cluster.produce(4, 'orders', 0, 1)
  await cluster.until(() => !isReady(probes))
  t.match(probes.readiness(), { status: 'catching-up' })
})

t.test('a partition without a leader does not keep its replica from becoming ready', async (t) => {
  const cluster = await new SimulatedCluster({ count: 5 }).start()
  await cluster.createTopic('orders', [4, 5])
  for (const id of [5, 4]) {
    cluster.node(id).stop(20_000)
    await cluster.until(() => cluster.node(id).state === 'down')
  }
  const node = cluster.node(5)
  node.boot()
  await cluster.until(() => isReady(probesOf(node)))
  t.match(node.components!.loader.image.topics.byName.get('orders')!.partitions.get(0), { leader: -1 })
})

t.test('a voter with a new disk is not ready while the quorum still counts on its old one', async (t) => {
  const cluster = await new SimulatedCluster({ isDynamic: true }).start()
  const node = cluster.node(3)
  node.kill('written')
  node.replaceDisk()
  await cluster.start()
  await cluster.until(() => probesOf(node).readiness().status !== 'fenced')
  t.match(probesOf(node).readiness(), { status: 'catching-up', reason: /voter 3 has another directory id/ })
})
