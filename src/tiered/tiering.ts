import type { TieredPartition } from '../../protocol/observations.ts'
import type { Int64 } from '../../protocol/records/integers.ts'
import type { StoreEvidence, StoreTask } from '../../protocol/store-observations.ts'
import type { Metric } from '../base/metrics.ts'
import { ByteRate } from '../base/scheduling/byte-rate.ts'
import { Scheduler } from '../base/scheduling/scheduler.ts'
import { TaskQueue } from '../base/scheduling/task-queue.ts'
import type { FetchSlice, FoundRecord, Log, ReadOptions } from '../log/log.ts'
import type { RemoteLogs } from '../log/operations/remote/remote-logs.ts'
import type { RemoteHistory } from '../log/operations/remote/remote-part.ts'
import type { MetadataDelta } from '../metadata/delta.ts'
import type { Partition } from '../replica/partition.ts'
import { Counter, type Counters, type TieringContext } from './context.ts'
import { DeletedTopics } from './deleted-topics.ts'
import { forClient, isFailure, isLoss, unavailable } from './failures.ts'
import { FollowerStart, type Leadership } from './follower-start.ts'
import { Job } from './job.ts'
import { lastUploaded, uploadedEnd } from './metadata/lineage.ts'
import { MetadataTopic } from './metadata/metadata-topic.ts'
import { tieringMetrics } from './metrics.ts'
import { otherOwners, topicsText } from './owner/claims.ts'
import { isRehearsal, isRehearsalUnderWay } from './owner/notes.ts'
import { Ownership } from './owner/ownership.ts'
import type { TieringPorts } from './ports.ts'
import { ensureRetained } from './read/find-piece.ts'
import { RemoteReader } from './read/remote-reader.ts'
import type { RestorePlan } from './restore/plan.ts'
import { type RestoreOptions, restore } from './restore/restore.ts'
import { StoreScrub } from './scrub/store-scrub.ts'
import { type Limits, TieredReplica, type TieredStatus } from './tiered-replica.ts'

const UPLOADS_AT_A_TIME = 4
const DELETIONS_AT_A_TIME = 4
const OFFLOADS_AT_A_TIME = 8
const IDLE_CHECK_MS = 10_000
/** The longest wait of a start, a stop or a request for the store, where it can do without. */
const BRIEF_MS = 2000

/** Tiered storage on one broker (KIP-405, ADR 28): Apache Kafka's RemoteLogManager. */
export class Tiering implements RemoteLogs {
  readonly #context: TieringContext
  readonly #reader: RemoteReader
  readonly #limits: Limits
  readonly #deletedTopics: DeletedTopics
  readonly #clearing: Job
  readonly #claiming: Job
  readonly #admissions = new Set<Promise<void>>()
  readonly #replicas = new WeakMap<Partition, TieredReplica>()
  readonly #counters = new Map<string, Counters>()
  #scrub: StoreScrub | undefined
  #wasUnderWay = false

  constructor(ports: TieringPorts) {
    const { timers, clock, config } = ports
    const countersOf = (topic: string) => this.#countersOf(topic)
    const metadata = new MetadataTopic(ports)
    this.#context = {
      ...ports,
      metadata,
      ownership: new Ownership(ports, metadata),
      scheduler: new Scheduler(timers, () => unavailable('the broker is stopping')),
      countersOf,
    }
    this.#reader = new RemoteReader(this.#context)
    this.#deletedTopics = new DeletedTopics(this.#context)
    this.#clearing = new Job(this.#context, 'cannot remove deleted topics from tiered storage')
    this.#claiming = new Job(this.#context, 'cannot renew the lease on tiered storage')
    this.#limits = {
      uploads: new TaskQueue(UPLOADS_AT_A_TIME),
      offloads: new TaskQueue(OFFLOADS_AT_A_TIME),
      deletions: new TaskQueue(DELETIONS_AT_A_TIME),
      uploadRate: new ByteRate(clock, () => config['remote.log.manager.copy.max.bytes.per.second']),
    }
  }

  start(): void {
    const { scheduler, config } = this.#context
    scheduler.after(0, () => void this.runRound())
    scheduler.every(config['remote.log.manager.task.interval.ms'], () => void this.runRound(false))
    scheduler.every(IDLE_CHECK_MS, () => this.#reader.dropIdle())
  }

  /** Resolves when the leaders on this broker serve, or after a moment. */
  async admitted(): Promise<void> {
    await this.#briefly(Promise.all(this.#admissions))
  }

  /** Called when the last broker of the cluster stops. */
  release(): Promise<void> {
    return this.#briefly(this.#context.ownership.release())
  }

  restore(options: RestoreOptions): Promise<RestorePlan | undefined> {
    return restore(this.#context, options)
  }

  get isRehearsal(): boolean {
    return isRehearsal(this.#context.cluster.image())
  }

  /** Returns a hint for a cluster that has never tiered a topic, if the store has the topics of another. */
  async restoreHint(): Promise<string | undefined> {
    const { metadata, store } = this.#context
    if (metadata.id !== undefined) return undefined
    const [other] = (await otherOwners(store.objects, undefined).catch((error) => this.#ignoreFailure(error))) ?? []
    if (other === undefined || other.claim.owner === metadata.id) return undefined
    return `${store.name} has the topics of another cluster (${topicsText(other.content)}); if its disks are lost, start with --restore to bring them back, or add --rehearse to only read them`
  }

  async #briefly(work: Promise<unknown>): Promise<void> {
    await this.#context.scheduler.atMost(BRIEF_MS, work).catch((error: unknown) => this.#ignoreFailure(error))
  }

  #ignoreFailure(error: unknown): void {
    if (!isFailure(error)) this.#context.onFatal(error)
  }

  close(): void {
    const { scheduler, store, cluster } = this.#context
    scheduler.stop()
    store.close()
    cluster.close()
  }

  /** Called when the replicas match a new image. */
  apply({ topics }: MetadataDelta): void {
    const isUnderWay = isRehearsalUnderWay(this.#context.cluster.image())
    // The transactions that a rehearsal has left open end now.
    if (this.#wasUnderWay && !isUnderWay) this.#context.scheduler.after(0, () => void this.runRound())
    this.#wasUnderWay = isUnderWay
    if (topics.deleted.size === 0) return
    for (const topic of topics.deleted.values()) this.#deletedTopics.add(topic)
    this.#context.scheduler.after(0, () => void Promise.all([this.#claim(), this.#clearDeletedTopics()]))
  }

  /** Expires, uploads and deletes what is due, and by default joins such work that is under way. It never rejects. */
  async runRound(joins = true): Promise<void> {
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
      this.#claim(),
      this.#clearDeletedTopics(),
      ...concerned.map((partition) => this.#replicaOf(partition).runRound(joins)),
    ])
  }

  #claim(): Promise<void> {
    return this.#claiming.run(async () => void (await this.#context.ownership.isOwner()))
  }

  /** Does the work of a round for one partition, and returns what has failed. */
  runRoundOf(partition: Partition): Promise<string | undefined> {
    const replica = this.#replicaOf(partition)
    return replica.runRound().then(() => replica.status().lastError)
  }

  /** Begins a task of an operator, if there is one, and tells how the store is. */
  async ask(task: StoreTask | undefined): Promise<StoreEvidence> {
    const { ownership, store, onFatal } = this.#context
    if (task?.kind === 'purge') return { name: store.name, ...(await this.#purge(task.topicId)) }
    let failure: string | undefined
    if (task?.kind === 'take-over') {
      failure = await this.#takeOver()
    } else if (task !== undefined && !this.#scrub?.round.isRunning && this.#scrub?.round.id !== task.id) {
      this.#scrub = new StoreScrub(this.#context, task, (partition) => this.#replicaOf(partition).mend())
      this.#scrub.run().catch(onFatal)
    }
    return { name: store.name, problem: ownership.problem, scrub: this.#scrub?.round, failure }
  }

  /** Answers with what was there before this call, so the caller repeats it until the topic is gone. */
  async #purge(topicId: string | undefined): Promise<Pick<StoreEvidence, 'unknown' | 'failure'>> {
    try {
      if (topicId !== undefined && this.isRehearsal) return { failure: 'a rehearsal deletes nothing' }
      const unknown = await this.#deletedTopics.unknown(topicId)
      if (!unknown.some((one) => one.topicId === topicId)) return { unknown }
      const hasEnded = await this.#context.scheduler.atMost(
        BRIEF_MS,
        this.#clearDeletedTopics().then(() => true),
      )
      return { unknown, failure: hasEnded ? this.#clearing.problem : undefined }
    } catch (error) {
      if (!isFailure(error)) throw error
      return { failure: error.message }
    }
  }

  async #takeOver(): Promise<string | undefined> {
    const { ownership } = this.#context
    try {
      await ownership.takeOver()
      await ownership.ensure()
      void this.runRound()
      return undefined
    } catch (error) {
      if (!isFailure(error)) throw error
      return error.message
    }
  }

  compareEnd(log: Log): boolean {
    const { replicas, scheduler } = this.#context
    const admission = scheduler
      .pause(0)
      .then(() => {
        const partition = replicas.partition(log.topic, log.partition)
        return partition && this.#replicaOf(partition).admit()
      })
      .catch((error: unknown) => this.#ignoreFailure(error))
      .finally(() => this.#admissions.delete(admission))
    this.#admissions.add(admission)
    return true
  }

  async noteStart(log: Log): Promise<void> {
    const partition = this.#context.replicas.partition(log.topic, log.partition)
    if (partition !== undefined) await this.#briefly(this.#replicaOf(partition).noteStart())
  }

  async #clearDeletedTopics(): Promise<void> {
    if (!this.isRehearsal) await this.#clearing.run(() => this.#deletedTopics.runRound())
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
    return tieringMetrics(status, this.#counters, {
      ...this.#reader.load,
      blocked,
      isBarred: this.#context.ownership.problem !== undefined,
    })
  }

  uploadedEnd(log: Log): number {
    return uploadedEnd(this.#context.metadata.known(log), log)
  }

  lastUploaded(log: Log): number {
    return lastUploaded(this.#context.metadata.known(log), log)
  }

  async refresh(log: Log): Promise<void> {
    await this.#context.metadata.current(log)
  }

  read(log: Log, options: ReadOptions): Promise<FetchSlice> {
    return this.#reader.read(log, options).catch(async (error: unknown) => {
      const partition = this.#context.replicas.partition(log.topic, log.partition)
      if (!isFailure(error) || !isLoss(error.cause) || !this.isRehearsal || !partition) throw error
      // The owner may have deleted these records since the last round.
      await this.#replicaOf(partition).followOwner()
      ensureRetained(log, options.offset)
      throw error
    })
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
