import type { Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { readRecords } from '../../protocol/records/record.ts'
import type { Log } from '../../src/log/log.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { type Config, type ScenarioCluster, scenario } from '../scenarios/cluster.ts'

const ROUND_MS = 200

const BROKER = {
  'odradek.tiered.storage': '/store',
  'remote.log.manager.task.interval.ms': String(ROUND_MS),
  'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  'log.initial.task.delay.ms': '100',
  'log.retention.check.interval.ms': String(ROUND_MS),
  'log.segment.delete.delay.ms': '100',
  'log.index.size.max.bytes': '1200',
  'min.insync.replicas': '1',
}

/** A segment takes three batches of `write`, and only the active one stays on the disk. */
export const TIERED = {
  'remote.storage.enable': 'true',
  'internal.segment.bytes': '250',
  'index.interval.bytes': '1',
  'local.retention.bytes': '1',
}

export const numbered = (from: number, to: number, prefix = 'v'): string[] =>
  Array.from({ length: to - from }, (_, i) => prefix + String(from + i).padStart(4, '0'))

export interface Spec {
  readonly brokers?: number
  readonly replicas?: readonly number[]
  readonly config?: Config
  readonly topic?: Config
}

/** Starts simulated nodes with the tiered topic `t`. */
export async function tiered(t: Test, { brokers = 1, replicas = [1], config, topic }: Spec = {}): Promise<TieredTopic> {
  const topics = { t: { replicas: [replicas], configs: { ...TIERED, ...topic } } }
  return new TieredTopic(await scenario(t, { brokers, config: { ...BROKER, ...config }, topics, isChecked: false }))
}

export class TieredTopic {
  readonly cluster: ScenarioCluster

  constructor(cluster: ScenarioCluster) {
    this.cluster = cluster
  }

  get bucket() {
    return this.cluster.world.bucket
  }

  get leader(): number {
    return this.cluster.partition().leader
  }

  get log(): Log {
    return this.cluster.replica(this.leader).log
  }

  get tiering() {
    return this.cluster.components(this.leader).broker!.tiering!
  }

  keys(suffix = '.log'): string[] {
    return [...this.bucket.objects.keys()].filter((key) => key.endsWith(suffix) && !key.startsWith('odradek/')).sort()
  }

  rounds(count = 3): Promise<void> {
    return this.cluster.run(count * ROUND_MS)
  }

  /** Writes a batch for each value. */
  async write(values: readonly string[]): Promise<void> {
    await this.offset(-1)
    for (const value of values) {
      const { errorCode } = await this.cluster.outcome(this.cluster.produce(this.leader, [value]))
      if (errorCode !== ErrorCode.NONE) throw new Error(errorName(errorCode))
    }
  }

  async offloaded(id = this.leader): Promise<void> {
    await this.cluster.until(() => this.cluster.replica(id).log.segments.length === 1, 'closed segments leave the disk')
  }

  /** Writes `numbered(0, count)`, and waits until the closed segments are only in the store. */
  async fill(count = 10): Promise<void> {
    await this.write(numbered(0, count))
    await this.offloaded()
  }

  /** Returns the values up to the high watermark, or up to an error and then its name. */
  async read(from = 0, id = this.leader): Promise<string[]> {
    const values: string[] = []
    for (let offset = from; ;) {
      const { errorCode, records } = await this.cluster.fetch(id, offset)
      if (errorCode !== ErrorCode.NONE) return [...values, errorName(errorCode)]
      if (!records?.length) return values
      for (const batch of batches(records)) {
        for (const { value } of readRecords(batch)) values.push(String(value))
        offset = batch.nextOffset
      }
    }
  }

  /** Fetches as a read_committed consumer does. */
  async poll(fetchOffset: number) {
    const topics = [{ topic: 't', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
    const body = { maxWaitMs: 100, minBytes: 1, isolationLevel: 1, topics, forgottenTopicsData: [] }
    return (await this.cluster.ask(this.leader, API_KEY.FETCH, body, { version: 12 })).responses[0]!.partitions[0]!
  }

  async listOffset(timestamp: number) {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: BigInt(timestamp) }] }]
    const response = await this.cluster.ask(this.leader, API_KEY.LIST_OFFSETS, {
      replicaId: -1,
      isolationLevel: 0,
      topics,
    })
    return response.topics[0]!.partitions[0]!
  }

  async offset(timestamp: number): Promise<number | string> {
    const { errorCode, offset } = await this.listOffset(timestamp)
    return errorCode === ErrorCode.NONE ? offset : errorName(errorCode)
  }

  async configure(values: Readonly<Record<string, string | null>>, topic = 't'): Promise<string> {
    return errorName(await this.cluster.configure(RESOURCE.TOPIC, topic, values, this.cluster.active.id))
  }

  async reassign(replicas: number[]): Promise<void> {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }]
    await this.cluster.ask(this.leader, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { timeoutMs: 10_000, topics })
    await this.cluster.allInSync()
  }

  async truncate(offset: number): Promise<void> {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
    await this.cluster.ask(this.leader, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 1000 })
  }

  /** Runs a task of `odradek scrub` or `odradek storage give-up` on the leader. */
  async scrub(kind: 'scrub' | 'accept-loss', reads = false) {
    const { scrub } = await this.tiering.ask({ kind, reads, id: String(this.cluster.world.random.below(1e9)) })
    await this.cluster.until(() => !scrub!.isRunning, 'the scrub ends')
    return scrub!
  }

  async delete(topic = 't'): Promise<void> {
    const body = { topicNames: [topic], timeoutMs: 10_000 }
    await this.cluster.ask(this.cluster.active.id, API_KEY.DELETE_TOPICS, body, { version: 5 })
  }

  /** Restarts node 1. */
  async restart(how: 'stop' | 'power failure', meanwhile?: () => void): Promise<void> {
    if (how === 'stop') await this.cluster.stop(1)
    else this.cluster.node(1).kill('synced')
    meanwhile?.()
    await this.cluster.boot(1)
    await this.cluster.allInSync()
  }
}
