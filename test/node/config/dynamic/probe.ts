import { API_KEY } from '../../../../protocol/api/index.ts'
import { errorName } from '../../../../protocol/errors.ts'
import { batches } from '../../../../protocol/records/batch.ts'
import { type BatchInput, buildBatch } from '../../../../protocol/records/build.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { ClusterSpec, Config, ScenarioCluster, TopicSpec } from '../../../scenarios/cluster.ts'

/** Shows what one dynamic key does, on simulated nodes. */
export interface Case {
  readonly value: string
  /** What `observe` returns without the value, and with it. */
  readonly effect: readonly [usual: unknown, changed: unknown]
  observe(probe: Probe): Promise<unknown>
  /** The default is one node. */
  readonly cluster?: Pick<ClusterSpec, 'brokers' | 'controllers' | 'config'>
  /** The default is one partition on broker 1. */
  readonly topic?: TopicSpec
  readonly group?: Config
  /** Runs once, after the first start. */
  prepare?(cluster: ScenarioCluster): Promise<unknown>
}

export type Cases = Readonly<Record<string, Case>>

interface Write extends Partial<BatchInput> {
  readonly key?: string
  readonly value?: Buffer | string | null
  readonly ageMs?: number
  readonly transactionalId?: string
}

/** One observation, which has a topic and a group of its own with the same name. */
export class Probe {
  readonly c: ScenarioCluster
  readonly name: string

  constructor(cluster: ScenarioCluster, name: string) {
    this.c = cluster
    this.name = name
  }

  get log() {
    return this.c.replica(1, this.name).log
  }

  get topicId(): string {
    return this.c.topic(this.name).id
  }

  get nowMs(): number {
    return Math.floor(this.c.world.time.wallMs())
  }

  /** Writes one batch to broker 1, and returns the name of the error code. */
  async write({ key, value = 'v', ageMs = 0, transactionalId, ...batch }: Write = {}): Promise<string> {
    const [timestamp, keyBytes] = [this.nowMs - ageMs, key === undefined ? null : Buffer.from(key)]
    const record = { timestamp, key: keyBytes, value: value === null ? null : Buffer.from(value) }
    const partitionData = [{ index: 0, records: buildBatch({ records: [record], ...batch }) }]
    const body = { transactionalId, acks: -1, timeoutMs: 10_000, topicData: [{ name: this.name, partitionData }] }
    const { responses } = await this.c.ask(1, API_KEY.PRODUCE, body, { version: 9 })
    return errorName(responses[0]!.partitionResponses[0]!.errorCode)
  }

  async writeMany(count: number, write: Write = {}): Promise<void> {
    for (let done = 0; done < count; done++) await this.write(write)
  }

  async batches(topic = this.name) {
    return [...batches((await this.c.fetch(1, 0, { topic })).records ?? Buffer.alloc(0))]
  }

  async keys(topic = this.name): Promise<string[]> {
    return (await this.batches(topic)).flatMap((batch) => [...readRecords(batch)].map(({ key }) => String(key)))
  }

  files(suffix: string): string[] {
    const paths = this.c.node(1).disk.paths()
    return paths.filter((path) => path.includes(`/${this.name}-0/`) && path.endsWith(suffix)).sort()
  }

  async reassign(replicas: number[]): Promise<void> {
    const topics = [{ name: this.name, partitions: [{ partitionIndex: 0, replicas }] }]
    await this.c.ask(1, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics, timeoutMs: 5000 })
  }

  /** Returns whether something happens within a time. */
  async within(limitMs: number, holds: () => boolean): Promise<boolean> {
    const endMs = this.nowMs + limitMs
    await this.c.until(() => holds() || this.nowMs >= endMs, 'the end of a wait')
    return holds()
  }
}
