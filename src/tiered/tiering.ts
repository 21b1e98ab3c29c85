import type { TieredPartition } from '../../protocol/observations.ts'
import type { Int64 } from '../../protocol/records/integers.ts'
import type { Metric } from '../base/metrics.ts'
import { PeriodicTasks } from '../base/periodic-tasks.ts'
import { TaskQueue } from '../base/task-queue.ts'
import type { FetchSlice, FoundRecord, Log, ReadOptions } from '../log/log.ts'
import type { RemoteLogs } from '../log/remote/remote-logs.ts'
import type { RemoteHistory } from '../log/remote/remote-part.ts'
import type { MetadataDelta } from '../metadata/delta.ts'
import type { Partition } from '../replica/partition.ts'
import { Counter, type Counters, type TieringContext } from './context.ts'
import { DeletedTopics } from './deleted-topics.ts'
import { forClient } from './failures.ts'
import { FollowerStart, type Leadership } from './follower-start.ts'
import { Job } from './job.ts'
import { uploadedEnd } from './metadata/lineage.ts'
import { MetadataTopic } from './metadata/metadata-topic.ts'
import { tieringMetrics } from './metrics.ts'
import type { TieringPorts } from './ports.ts'
import { RemoteReader } from './read/remote-reader.ts'
import { type Limits, TieredReplica, type TieredStatus } from './tiered-replica.ts'
import { ByteRate, Waits } from './waits.ts'

const UPLOADS_AT_A_TIME = 4
const DELETIONS_AT_A_TIME = 4
const OFFLOADS_AT_A_TIME = 8
const IDLE_CHECK_MS = 10_000

/** Tiered storage on one broker (KIP-405, ADR 28): Apache Kafka's RemoteLogManager. */
export class Tiering implements RemoteLogs {
  readonly #context: TieringContext
  readonly #reader: RemoteReader
  readonly #limits: Limits
  readonly #tasks: PeriodicTasks
  readonly #deletedTopics: DeletedTopics
  readonly #clearing: Job
  readonly #replicas = new WeakMap<Partition, TieredReplica>()
  readonly #counters = new Map<string, Counters>()

  constructor(ports: TieringPorts) {
    const { timers, clock, config } = ports
    const countersOf = (topic: string) => this.#countersOf(topic)
    this.#context = { ...ports, metadata: new MetadataTopic(ports), waits: new Waits(timers), countersOf }
    this.#reader = new RemoteReader(this.#context)
    this.#tasks = new PeriodicTasks(timers)
    this.#deletedTopics = new DeletedTopics(this.#context)
    this.#clearing = new Job(this.#context, 'cannot remove deleted topics from tiered storage')
    this.#limits = {
      uploads: new TaskQueue(UPLOADS_AT_A_TIME),
      offloads: new TaskQueue(OFFLOADS_AT_A_TIME),
      deletions: new TaskQueue(DELETIONS_AT_A_TIME),
      uploadRate: new ByteRate(clock, () => config['remote.log.manager.copy.max.bytes.per.second']),
    }
  }

  start(): void {
    this.#tasks.after(0, () => void this.runRound())
    this.#tasks.every(this.#context.config['remote.log.manager.task.interval.ms'], () => void this.runRound())
    this.#tasks.every(IDLE_CHECK_MS, () => this.#reader.dropIdle())
  }

  close(): void {
    const { waits, store, cluster } = this.#context
    this.#tasks.stop()
    waits.close()
    store.close()
    cluster.close()
  }

  /** Called when the replicas match a new image. */
  apply({ topics }: MetadataDelta): void {
    if (topics.deleted.size === 0) return
    for (const topic of topics.deleted.values()) this.#deletedTopics.add(topic)
    this.#tasks.after(0, () => void this.#clearDeletedTopics())
  }

  /** Expires, uploads and deletes what is due, and joins such work that is under way. It never rejects. */
  async runRound(): Promise<void> {
    const { replicas, cluster } = this.#context
    const isConcerned = (partition: Partition) =>
      partition.log.isTiered ||
      partition.log.logStartOffset < partition.log.localLogStartOffset ||
      partition.config['remote.log.delete.on.disable'] ||
      this.#replicas.has(partition)
    const concerned = [...replicas.partitions()].filter((one) => !one.log.isClosed && isConcerned(one))
    for (const topic of this.#counters.keys())
      if (!cluster.image().topics.byName.has(topic)) this.#counters.delete(topic)
    await Promise.all([
      this.#clearDeletedTopics(),
      ...concerned.map((partition) => this.#replicaOf(partition).runRound()),
    ])
  }

  #clearDeletedTopics(): Promise<void> {
    return this.#clearing.run(() => this.#deletedTopics.runRound())
  }

  #replicaOf(partition: Partition): TieredReplica {
    if (!this.#replicas.has(partition))
      this.#replicas.set(partition, new TieredReplica(this.#context, partition, this.#limits))
    return this.#replicas.get(partition)!
  }

  #countersOf(topic: string): Counters {
    if (!this.#counters.has(topic))
      this.#counters.set(topic, {
        copy: new Counter(),
        fetch: new Counter(),
        delete: new Counter(),
        followerStart: new Counter(),
      })
    return this.#counters.get(topic)!
  }

  /** Returns the tiered partitions that this broker leads. */
  status(): (TieredStatus & TieredPartition)[] {
    const led = [...this.#context.replicas.partitions()].filter(({ isLeader, log }) => isLeader && log.isTiered)
    return led.map((partition) => {
      const replica = this.#replicaOf(partition)
      const { logStartOffset: offset } = partition.log
      const { problem: reason } = replica.storeCheck
      const atMs = this.#context.environment.clock.wallMs()
      const failure = reason === undefined ? this.#reader.failures.get(partition.log) : { offset, reason, atMs }
      const isRetained = failure !== undefined && failure.offset >= offset
      return { ...replica.status(), ...(isRetained && { readFailure: failure }) }
    })
  }

  metrics(): Metric[] {
    const status = this.status()
    for (const { topic } of status) this.#countersOf(topic)
    const blocked = [...this.#context.replicas.partitions()].filter(
      (one) => this.#replicas.get(one)?.cannotOffload,
    ).length
    return tieringMetrics(status, this.#counters, { ...this.#reader.load, blocked })
  }

  uploadedEnd(log: Log): number {
    return uploadedEnd(this.#context.metadata.known(log), log)
  }

  async refresh(log: Log): Promise<void> {
    await this.#context.metadata.current(log)
  }

  read(log: Log, options: ReadOptions): Promise<FetchSlice> {
    return this.#reader.read(log, options)
  }

  offsetForTimestamp(log: Log, timestamp: Int64, timeoutMs?: number): Promise<FoundRecord | undefined> {
    return this.#reader.offsetForTimestamp(log, timestamp, timeoutMs)
  }

  async historyFor(log: Log, leadership: Leadership): Promise<RemoteHistory> {
    try {
      return await this.#countersOf(log.topic).followerStart.count(
        new FollowerStart(this.#context, log, leadership).find(),
      )
    } catch (error) {
      throw forClient(error)
    }
  }
}
