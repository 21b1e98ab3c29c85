import assert from 'node:assert/strict'
import { API_KEY, type ApiKey, type ApiOf } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { errorIn } from '../../../src/api/witness/first-error.ts'
import { Peer } from '../../../src/net/peer.ts'
import { firstVoters } from '../../sim/cluster.ts'
import type { SimNode } from '../../sim/sim-node.ts'
import { World } from '../../sim/world.ts'

const VOTERS = [1, 2, 3]
const STEP_MS = 20
const PATIENCE_MS = 120_000

/** Whole nodes on the simulator's clock, disks and network. Nodes 1 to 3 are voters, and further nodes only brokers. */
export class SimulatedCluster {
  readonly world = new World(1)
  readonly nodes = this.world.nodes

  constructor({ count = 3, isDynamic = false } = {}) {
    for (let id = 1; id <= count; id++) {
      const isVoter = VOTERS.includes(id)
      const node = this.world.addNode(id, {
        'node.id': String(id),
        'process.roles': isVoter ? 'broker,controller' : 'broker',
        listeners: `PLAINTEXT://n${id}:9092${isVoter ? `,CONTROLLER://n${id}:9093` : ''}`,
        'controller.listener.names': 'CONTROLLER',
        ...(isDynamic
          ? { 'controller.quorum.bootstrap.servers': VOTERS.map((voter) => `n${voter}:9093`).join() }
          : { 'controller.quorum.voters': VOTERS.map((voter) => `${voter}@n${voter}:9093`).join() }),
        'log.dirs': '/data',
        'replica.lag.time.max.ms': '3000',
        'odradek.step.back.enable': 'false',
      })
      if (isDynamic) node.format({ kind: 'listed', voters: firstVoters(VOTERS) })
    }
  }

  async start(): Promise<this> {
    for (const node of this.nodes) node.boot()
    await this.until(() => this.nodes.every(({ state }) => state === 'up'))
    return this
  }

  node(id: number): SimNode {
    return this.nodes[id - 1]!
  }

  get controller(): SimNode {
    return this.nodes.find(({ components }) => components?.controller?.role.isActive)!
  }

  async until(holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; !holds(); waitedMs += STEP_MS) {
      if (this.world.violation) throw this.world.violation
      if (waitedMs > PATIENCE_MS) throw new Error(`never true: ${holds}`)
      await this.world.run(STEP_MS)
    }
  }

  /** Lets time pass, and returns the different values that `read` has had. */
  async valuesDuring<T>(durationMs: number, read: () => T): Promise<T[]> {
    const values = new Set<T>()
    const endMs = this.world.time.monotonicMs() + durationMs
    await this.until(() => {
      values.add(read())
      return this.world.time.monotonicMs() >= endMs
    })
    return [...values]
  }

  async finish<T>(work: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([work]).then(() => {
      isSettled = true
    })
    await this.until(() => isSettled)
    return work
  }

  /** Creates a topic with one partition for each list of replicas. */
  async createTopic(name: string, ...replicas: number[][]): Promise<void> {
    const assignments = replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }))
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
    const request = { topics, timeoutMs: 5000, validateOnly: false }
    await this.send(1, API_KEY.CREATE_TOPICS, 7, request)
    await this.world.run(1000)
  }

  async produce(leaderId: number, name: string, index: number, count: number): Promise<void> {
    const record = { timestamp: 0, key: null, value: null }
    const partitionData = [{ index, records: buildBatch({ records: Array(count).fill(record) }) }]
    await this.send(leaderId, API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 10_000, topicData: [{ name, partitionData }] })
  }

  async send<Key extends ApiKey>(
    id: number,
    key: Key,
    version: number,
    body: ApiOf<Key>['request']['Input'],
  ): Promise<void> {
    const system = { network: this.world.network.host('client'), timers: this.world.time, clock: this.world.time }
    const peer = await this.finish(Peer.connect({ system, address: { host: `n${id}`, port: 9092 }, clientId: 'test' }))
    assert.equal(errorIn(await this.finish(peer.send(key, body, { version }))), 0)
    peer.close()
  }
}
