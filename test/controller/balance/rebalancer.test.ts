import t from 'tap'
import { defaultsOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { Rebalancer, type RebalancerOptions } from '../../../src/controller/balance/rebalancer.ts'
import { controllerConfig } from '../../../src/controller/config.ts'
import { isReassigning } from '../../../src/controller/reassign-partitions.ts'
import { type MetadataImage, type PartitionImage, RESOURCE } from '../../../src/metadata/image.ts'
import { createMemorySystem } from '../../../src/testing/memory-system.ts'
import { clusterOf, controllerOver, decisionConfig, heartbeatOf, ImmediateLog, registrationOf } from '../harness.ts'
import { TOPIC, withTopic } from '../partitions.ts'

const MAX_MOVES = 3
const DELAY_MS = 60_000

/**
 * A controller with simulated brokers. The brokers in `alive` send heartbeats and copy the replicas assigned to them.
 */
class TestCluster {
  readonly system = createMemorySystem(1)
  readonly alive = new Set([1, 2, 3])
  readonly log = new ImmediateLog()
  readonly controller
  /** Largest number of partitions reassigned at the same time. */
  mostRunning = 0
  copying = true
  #rebalancer: Rebalancer | undefined
  readonly #config: Partial<RebalancerOptions['config']>

  constructor(partitions: Partial<PartitionImage>[], config: Partial<RebalancerOptions['config']> = {}) {
    const image = withTopic(clusterOf(1, 2, 3), ...partitions)
    this.#config = config
    this.controller = controllerOver(this.log, {
      image,
      system: this.system,
      config: { ...decisionConfig, 'auto.leader.rebalance.enable': false },
    })
  }

  get image(): MetadataImage {
    return this.controller.image
  }

  get partitions(): PartitionImage[] {
    return [...this.image.topics.byId.get(TOPIC.topicId)!.partitions.values()]
  }

  get running(): PartitionImage[] {
    return this.partitions.filter(isReassigning)
  }

  /** Starts a new rebalancer, as a new controller does. */
  rebalance(): void {
    this.#rebalancer?.stop()
    this.#rebalancer = new Rebalancer({
      target: this.controller,
      system: this.system,
      logger: silentLogger,
      config: {
        ...defaultsOf(controllerConfig),
        'odradek.rebalance.delay.ms': DELAY_MS,
        'odradek.rebalance.max.moves': MAX_MOVES,
        ...this.#config,
      },
    })
    this.#rebalancer.start()
  }

  async activate(): Promise<void> {
    await this.controller.activate([], false)
    this.rebalance()
    await this.run(2)
  }

  async join(id: number): Promise<void> {
    await this.controller.registerBroker(registrationOf(id, 1), 4)
    this.alive.add(id)
  }

  async run(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      for (const id of this.alive) await this.#heartbeat(id)
      await this.system.time.run(1000)
      this.mostRunning = Math.max(this.mostRunning, this.running.length)
      if (this.copying) for (const partition of this.running) await this.#completeReassignment(partition)
    }
  }

  held(id: number): number {
    return this.partitions.filter(({ replicas }) => replicas.includes(id)).length
  }

  led(id: number): number {
    return this.partitions.filter(({ leader }) => leader === id).length
  }

  overrides(type: number, name: string): Record<string, string> {
    return Object.fromEntries(this.image.configs.of(type, name))
  }

  async #heartbeat(id: number): Promise<void> {
    await this.controller.brokerHeartbeat(heartbeatOf(id, this.#epoch(id), this.log.nextOffset))
  }

  #epoch(id: number): bigint {
    return BigInt(this.image.cluster.brokers.get(id)!.epoch)
  }

  /**
   * Completes a partition's reassignment by sending the controller an ISR that contains all live replicas of the
   * partition.
   */
  async #completeReassignment({ index, leader, leaderEpoch, partitionEpoch, replicas }: PartitionImage): Promise<void> {
    if (!this.alive.has(leader)) return
    const inSync = replicas.filter((id) => this.alive.has(id))
    const partition = {
      partitionIndex: index,
      leaderEpoch,
      newIsr: [],
      newIsrWithEpochs: inSync.map((brokerId) => ({ brokerId, brokerEpoch: this.#epoch(brokerId) })),
      leaderRecoveryState: 0,
      partitionEpoch,
    }
    const topics = [{ topicName: TOPIC.name, topicId: TOPIC.topicId, partitions: [partition] }]
    await this.controller.alterPartition({ brokerId: leader, brokerEpoch: this.#epoch(leader), topics }, 3)
  }
}

const rotating = (count: number): Partial<PartitionImage>[] =>
  Array.from({ length: count }, (_, i) => ({ replicas: [1 + (i % 3), 1 + ((i + 1) % 3)] }))

t.test(
  'a new broker gets its share of replicas and leaders, and only a few reassignments run at the same time',
  async (t) => {
    const cluster = new TestCluster(rotating(24))
    await cluster.activate()
    await cluster.join(4)
    await cluster.run(5)
    t.same(cluster.running, [], 'nothing moves until the broker has stayed for a while')
    await cluster.run(40)
    t.same(cluster.running, [])
    t.same(
      [1, 2, 3, 4].map((id) => cluster.held(id)),
      [12, 12, 12, 12],
    )
    t.same(
      [1, 2, 3, 4].map((id) => cluster.led(id)),
      [6, 6, 6, 6],
    )
    t.equal(cluster.mostRunning, MAX_MOVES)
    const changes = cluster.log.records.filter(({ type }) => type === 'PartitionChangeRecord').length
    await cluster.run(30)
    t.equal(cluster.log.records.filter(({ type }) => type === 'PartitionChangeRecord').length, changes)
  },
)

t.test(
  'a failed broker keeps its replicas if it returns within the configured delay, and is drained otherwise',
  async (t) => {
    const cluster = new TestCluster(rotating(12))
    await cluster.activate()
    cluster.alive.delete(3)
    await cluster.run(50)
    t.equal(cluster.image.cluster.brokers.get(3)!.fenced, true)
    t.equal(cluster.held(3), 8)
    t.same(cluster.running, [])
    cluster.alive.add(3)
    await cluster.run(60)
    t.equal(cluster.held(3), 8, 'returned in time')
    cluster.alive.delete(3)
    await cluster.run(100)
    t.same(
      [1, 2, 3].map((id) => cluster.held(id)),
      [12, 12, 0],
    )
    t.same(
      [1, 2].map((id) => cluster.led(id)),
      [6, 6],
    )
  },
)

t.test('reassignments to a broker that fails are cancelled, and other brokers get the replicas', async (t) => {
  const cluster = new TestCluster(rotating(24))
  await cluster.activate()
  await cluster.join(4)
  cluster.copying = false
  await cluster.run(30)
  t.equal(cluster.running.length, MAX_MOVES)
  cluster.alive.delete(4)
  cluster.copying = true
  await cluster.run(5)
  t.ok(cluster.running.every(({ adding }) => adding.includes(4)))
  await cluster.run(120)
  t.same(cluster.running, [])
  t.same(
    [1, 2, 3, 4].map((id) => cluster.held(id)),
    [16, 16, 16, 0],
  )
})

t.test('the rebalancer starts no new reassignments while a broker is temporarily down', async (t) => {
  const cluster = new TestCluster(rotating(24))
  await cluster.activate()
  await cluster.join(4)
  cluster.alive.delete(3)
  await cluster.run(40)
  t.same(cluster.running, [])
  t.equal(cluster.held(4), 0)
  cluster.alive.add(3)
  await cluster.run(40)
  t.equal(cluster.held(4), 12)
})

t.test('a new controller continues the rebalancing', async (t) => {
  const cluster = new TestCluster(rotating(24))
  await cluster.activate()
  await cluster.join(4)
  cluster.copying = false
  await cluster.run(20)
  t.equal(cluster.running.length, MAX_MOVES)
  cluster.rebalance()
  cluster.copying = true
  await cluster.run(40)
  t.equal(cluster.held(4), 12)
})

t.test(
  'the rebalancer leaves unbalanced replica assignments unchanged as long as no broker is added or removed',
  async (t) => {
    const cluster = new TestCluster([
      { replicas: [1, 2] },
      { replicas: [1, 2] },
      { replicas: [1, 3] },
      { replicas: [1, 3] },
    ])
    await cluster.activate()
    await cluster.run(30)
    t.equal(cluster.led(1), 4)
    cluster.alive.delete(2)
    await cluster.run(20)
    cluster.alive.add(2)
    await cluster.run(30)
    t.same([cluster.held(1), cluster.held(2), cluster.held(3)], [4, 2, 2], 'a restart changes nothing')
  },
)

t.test('the replication throttle configs are set while replicas are copied, and are removed afterwards', async (t) => {
  const cluster = new TestCluster(rotating(12), { 'odradek.rebalance.throttle.bytes.per.second': 1_000_000 })
  await cluster.activate()
  await cluster.join(4)
  cluster.copying = false
  await cluster.run(20)
  const rates = {
    'leader.replication.throttled.rate': '1000000',
    'follower.replication.throttled.rate': '1000000',
  }
  t.same(cluster.overrides(RESOURCE.BROKER, '4'), rates)
  const { index } = cluster.running[0]!
  t.match(cluster.overrides(RESOURCE.TOPIC, TOPIC.name), {
    'leader.replication.throttled.replicas': new RegExp(`\\b${index}:[123],${index}:[123]\\b`),
    'follower.replication.throttled.replicas': new RegExp(`\\b${index}:4\\b`),
  })
  cluster.copying = true
  await cluster.run(40)
  t.equal(cluster.held(4), 6)
  t.same(cluster.overrides(RESOURCE.BROKER, '4'), {})
  t.same(cluster.overrides(RESOURCE.TOPIC, TOPIC.name), {})
})

t.test('the rebalancer writes nothing once its controller is no longer active', async (t) => {
  const cluster = new TestCluster(rotating(12))
  await cluster.activate()
  cluster.controller.deactivate()
  const { length } = cluster.log.records
  await cluster.system.time.run(60_000)
  t.equal(cluster.log.records.length, length)
})
