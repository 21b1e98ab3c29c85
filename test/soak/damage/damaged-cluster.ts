import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ELECTION_TYPE } from '../../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { ClusterClient } from '../cluster-client.ts'
import type { NodeProgram, Nodes, NodesOptions, SoakNode } from '../nodes.ts'
import type { Checks } from '../outcome.ts'
import { sleep, until } from '../waiting.ts'
import { dataDir, partitionDir, remove } from './files.ts'
import { WriteProbe } from './write-probe.ts'

export const WITHIN_MS = 60_000
export const BATCH_RECORDS = 50
const VALUE_BYTES = 1000

export interface DamageCase {
  readonly name: string
  readonly about: string
  readonly config?: Readonly<Record<string, string>>
  readonly configOf?: NodesOptions['configOf']
  /** True if the case uses machine.ts. */
  readonly needsRoot?: boolean
  readonly portKeys?: readonly string[]
  readonly isSingleBroker?: boolean
  /** If true, the case has a row in the table, and also runs on Apache Kafka. It must call `faultBegins`. */
  readonly compared?: boolean
  /** Causes the damage, and leaves all nodes running or starting. */
  run(cluster: DamagedCluster, random: SeededRandom): Promise<void>
}

/** The cluster of one case, with the records that it has acknowledged. Each topic has one partition. */
export class DamagedCluster {
  readonly nodes: Nodes
  readonly checks: Checks
  readonly client: ClusterClient
  readonly id: string
  /** The acknowledged values by topic and offset. */
  readonly acknowledged: Map<string, Map<number, string>> = new Map()
  readonly isApacheKafka: boolean
  /** What the table says beside its figures. */
  readonly remarks: string[] = []
  /** The number of acknowledged records whose offsets were given to other records. */
  overwritten = 0
  probe: WriteProbe | undefined
  readonly #starts = new Map<SoakNode, Promise<void>>()
  #sent = 0

  constructor(nodes: Nodes, checks: Checks, isApacheKafka = false) {
    this.isApacheKafka = isApacheKafka
    this.nodes = nodes
    this.checks = checks
    this.client = new ClusterClient(nodes)
    this.id = /^cluster\.id=(.*)$/m.exec(readFileSync(join(dataDir(nodes.node(1)), 'meta.properties'), 'utf8'))![1]!
  }

  get voters(): [SoakNode, SoakNode, SoakNode] {
    return this.nodes.all.filter(({ roles }) => roles.includes('controller')) as [SoakNode, SoakNode, SoakNode]
  }

  /** Creates a topic on all brokers, with broker 1 as its preferred leader. */
  async create(name: string, config: Readonly<Record<string, string>> = {}): Promise<void> {
    const configs = Object.entries(config).map(([name, value]) => ({ name, value }))
    const assignments = [{ partitionIndex: 0, brokerIds: this.nodes.brokers.map(({ id }) => id) }]
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }]
    const create = () => this.client.any((peer) => peer.send(API_KEY.CREATE_TOPICS, { topics, timeoutMs: 3000 }))
    const done: number[] = [ErrorCode.NONE, ErrorCode.TOPIC_ALREADY_EXISTS]
    await until(WITHIN_MS, `topic ${name} was not created`, create, ({ topics }) => done.includes(topics[0]!.errorCode))
  }

  /** Creates a topic, and writes `count` records. */
  async fill(name: string, count: number): Promise<void> {
    await this.create(name)
    this.acknowledged.set(name, new Map())
    for (let written = 0; written < count; written += BATCH_RECORDS) await this.write(name, BATCH_RECORDS)
  }

  /** Writes one batch with acks=all, and repeats it until it is acknowledged. */
  async write(topic: string, count: number): Promise<void> {
    const values = Array.from({ length: count }, () => ''.padEnd(VALUE_BYTES, `${this.#sent++}.`))
    const send = async () => {
      const { leader } = await this.client.partition(topic)
      if (leader < 0) throw new Error('no leader')
      return this.client.produce(leader, topic, 0, values, { timeoutMs: 3000 })
    }
    const { baseOffset } = await until(WITHIN_MS, `${topic} took no write`, send, ({ errorCode }) => errorCode === 0)
    this.#acknowledge(topic, baseOffset, values)
  }

  /** Begins to measure how long a topic takes no writes. The default is the first topic. */
  faultBegins(topic: string = [...this.acknowledged.keys()][0]!): void {
    this.probe ??= new WriteProbe(this.nodes, topic, (offset, value) => this.#acknowledge(topic, offset, [value]))
  }

  #acknowledge(topic: string, baseOffset: number, values: readonly string[]): void {
    const acknowledged = this.acknowledged.get(topic)!
    if (acknowledged.has(baseOffset) && this.overwritten === 0)
      this.checks.check(`${topic} assigns offset ${baseOffset} only once`, false)
    this.overwritten += values.filter((_, index) => acknowledged.has(baseOffset + index)).length
    for (const [index, value] of values.entries()) acknowledged.set(baseOffset + index, value)
  }

  /** Runs `work` while a producer writes a few records per second. */
  async whileWriting(topic: string, work: () => Promise<void>): Promise<void> {
    let isDone = false
    const produce = async () => {
      for (; !isDone; await sleep(200)) await this.write(topic, 1)
    }
    await Promise.all([produce(), work().finally(() => (isDone = true))])
  }

  /** Asks until the preferred replica of a topic has been elected. It may hand the leadership over again at once. */
  async electPreferred(topic: string): Promise<void> {
    const request = { electionType: ELECTION_TYPE.PREFERRED, topicPartitions: [{ topic, partitions: [0] }] }
    const elect = async () => {
      const answer = await this.client.any((peer) => peer.send(API_KEY.ELECT_LEADERS, request))
      return answer.replicaElectionResults[0]?.partitionResult[0]?.errorCode
    }
    const isDone = (code?: number) => code === ErrorCode.NONE || code === ErrorCode.ELECTION_NOT_NEEDED
    await until(WITHIN_MS, `the preferred replica of ${topic} was not elected`, elect, isDone)
  }

  /** Elects broker 1 once it is in sync, and waits until all brokers know that. */
  async letFirstBrokerLead(topic: string): Promise<void> {
    await this.client.waitForIsr([topic])
    await this.electPreferred(topic)
    for (const { id } of this.nodes.brokers) {
      const ask = () => this.client.partitions([topic], id)
      await until(WITHIN_MS, 'broker 1 did not lead', ask, ([one]) => one!.leader === 1)
    }
  }

  /** Restarts a broker without its replica of a topic, and waits until it is in sync. */
  async copyAnew(node: SoakNode, topic: string): Promise<void> {
    await node.stop()
    remove(partitionDir(node, topic))
    await node.start()
    await this.client.waitForIsr([topic])
  }

  /** Starts nodes without waiting for them, since they may lack a quorum. */
  launch(nodes: readonly SoakNode[], program?: NodeProgram): void {
    for (const node of nodes) {
      const start = node.start(program)
      start.catch(() => {})
      this.#starts.set(node, start)
    }
  }

  /** Waits until the nodes of `launch` are ready. */
  async ready(): Promise<void> {
    await Promise.all(this.#starts.values())
    this.#starts.clear()
  }

  async kill(nodes: readonly SoakNode[]): Promise<void> {
    for (const node of nodes) this.#starts.delete(node)
    // All nodes halt before the first one dies, so that none of them reacts to the death of another.
    for (const node of nodes) node.pause()
    await Promise.all(nodes.map((node) => node.kill()))
  }

  /** Gives a stopped node an empty disk. With dynamic voters it is formatted as at first, as a start script would do. */
  async replaceDisk(node: SoakNode, formats = this.nodes.hasDynamicVoters): Promise<void> {
    remove(dataDir(node))
    if (formats) await this.nodes.format(node, this.id)
  }
}
