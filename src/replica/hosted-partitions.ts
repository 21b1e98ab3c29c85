import path from 'node:path'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { DiskError, isDiskFull } from '../base/disk.ts'
import type { Logger } from '../base/logger.ts'
import type { Timers } from '../base/time.ts'
import type { DirInfo } from '../log/dirs/log-dirs.ts'
import type { LogManager } from '../log/dirs/log-manager.ts'
import type { TopicConfig } from '../log/topic-config.ts'
import { EMPTY_IMAGE, type MetadataImage, type PartitionImage, RESOURCE, resourceOf } from '../metadata/image.ts'
import type { LocalChanges, LocalPartition } from '../metadata/topics-delta.ts'
import { AbsentReplicas } from './absent-replicas.ts'
import { Partition, type PartitionContext } from './partition.ts'
import { assignedDirectoryOf, whyAbsent } from './replica-directory.ts'

/** Keeps track of the replicas on this broker by topic and partition, and creates and deletes their logs. */
export class HostedPartitions {
  readonly #byTopic = new Map<string, Map<number, Partition>>()
  readonly #absent: AbsentReplicas
  /**
   * The cluster metadata as of start-up, if a log directory was offline then. The replicas listed in this metadata may
   * have their logs in the offline directory, so the broker must not create empty logs for those replicas. If no
   * directory was offline, this field holds an empty image.
   */
  #atStart: MetadataImage | undefined
  readonly #logs: LogManager
  readonly #damaged: (partition: Partition) => void
  /**
   * The replicas whose log could not be created because its name is taken or the disk is full. The keys consist of
   * topic id and partition index. Creating the log is retried after each change of the metadata.
   */
  readonly #blocked = new Map<string, { topicId: string; index: number }>()
  /** The new replicas that have no log until they are first asked for, by topic and partition (ADR 20). */
  readonly #unopened = new Map<string, Map<number, LocalPartition>>()
  readonly #opensLate: (topic: string) => boolean
  #image: MetadataImage = EMPTY_IMAGE
  readonly #context: PartitionContext
  readonly #topicConfig: (image: MetadataImage, topic: string, partition: number) => TopicConfig
  readonly #changed: (partition: Partition) => void

  constructor(options: {
    logs: LogManager
    logger: Logger
    timers: Timers
    context: PartitionContext
    topicConfig: (image: MetadataImage, topic: string, partition: number) => TopicConfig
    changed: (partition: Partition) => void
    /** Called when a replica is opened with damage, and whenever more is found. */
    damaged: (partition: Partition) => void
    opensLate?: ((topic: string) => boolean) | undefined
  }) {
    this.#opensLate = options.opensLate ?? (() => false)
    this.#damaged = options.damaged
    this.#logs = options.logs
    this.#absent = new AbsentReplicas(options)
    this.#context = options.context
    this.#topicConfig = options.topicConfig
    this.#changed = options.changed
    this.#logs.onDirFailure((dir) => this.#dirFailed(dir))
  }

  get(topic: string, index: number): Partition | undefined {
    return this.opened(topic, index) ?? this.#open(topic, index)
  }

  /** Unlike `get`, this opens no replica. */
  opened(topic: string, index: number): Partition | undefined {
    return this.#byTopic.get(topic)?.get(index)
  }

  isUnopened(topic: string, index: number): boolean {
    return this.#unopened.get(topic)?.has(index) ?? false
  }

  openAll(): void {
    for (const [topic, waiting] of this.#unopened) for (const index of waiting.keys()) this.#open(topic, index)
  }

  #open(topic: string, index: number): Partition | undefined {
    const change = this.#unopened.get(topic)?.get(index)
    if (change === undefined) return undefined
    this.#unopened.get(topic)!.delete(index)
    this.#change(change, this.#image, new Set())
    return this.opened(topic, index)
  }

  /** Notes a replica for later if it is new and has no followers, so that nothing happens to it unasked. */
  #maybePutOff(change: LocalPartition): boolean {
    const { topic, partition } = change
    const { index, replicas, leader, partitionEpoch } = partition
    const isAlone = replicas.length === 1 && leader === this.#context.brokerId
    if (!isAlone || partitionEpoch > 0 || !this.#opensLate(topic) || this.#logs.get(topic, index)) return false
    this.#unopened.set(topic, (this.#unopened.get(topic) ?? new Map()).set(index, change))
    return true
  }

  /** Leaves out the replicas that are not opened yet, which are empty. */
  *all(): IterableIterator<Partition> {
    for (const partitions of this.#byTopic.values()) yield* partitions.values()
  }

  isUnavailable(topic: string, index: number): boolean {
    return this.#absent.has(topic, index)
  }

  /** The number of assigned replicas that have no log on this broker. */
  get unavailable(): number {
    return this.#absent.count
  }

  get hasBlocked(): boolean {
    return this.#blocked.size > 0
  }

  close(): void {
    this.#absent.close()
    this.#unopened.clear()
    this.#blocked.clear()
  }

  /** Applies metadata changes. Returns the replicas that have a new leader epoch or were deleted. */
  apply(changes: LocalChanges, changedConfigs: ReadonlySet<string>, image: MetadataImage): Partition[] {
    // If a log directory is offline, remember which replicas existed at startup. Those replicas may have their logs in
    // the offline directory, so the broker must not create new, empty logs for them elsewhere.
    if (this.#atStart === undefined) this.#atStart = this.#logs.dirs.every(isOnline) ? EMPTY_IMAGE : image
    this.#image = image
    const restarted: Partition[] = []
    // This set collects the changed partitions. Requests that are waiting on these partitions are checked only after
    // all changes have been applied, so that no request sees a half-applied state.
    const changed = new Set<Partition>()
    for (const { topic, index } of changes.deletes) this.#delete(topic, index, image, changed)
    restarted.push(...changed)
    for (const change of [...this.#takeBlocked(image), ...changes.leaders, ...changes.followers]) {
      if (this.#maybePutOff(change)) continue
      const partition = this.#change(change, image, changed)
      if (partition !== undefined) restarted.push(partition)
    }
    this.#configure(changedConfigs, image, changed)
    for (const partition of changed) this.#changed(partition)
    return restarted
  }

  #takeBlocked(image: MetadataImage): LocalPartition[] {
    const blocked = [...this.#blocked.values()]
    this.#blocked.clear()
    return blocked.flatMap(({ topicId, index }) => {
      const topic = image.topics.byId.get(topicId)
      const partition = topic?.partitions.get(index)
      return partition?.replicas.includes(this.#context.brokerId) ? { topic: topic!.name, topicId, partition } : []
    })
  }

  /** Creates or updates a replica. Returns the replica if its leader epoch is new. */
  #change(
    { topic, topicId, partition: registration }: LocalPartition,
    image: MetadataImage,
    changed: Set<Partition>,
  ): Partition | undefined {
    const { index } = registration
    try {
      const partition = this.get(topic, index) ?? this.#create(topic, topicId, registration, image)
      const isNewEpoch = partition.apply(registration)
      changed.add(partition)
      return isNewEpoch ? partition : undefined
    } catch (error) {
      if (!isStorageFailure(error)) throw error
      // A storage error on an existing replica means that its log directory has gone offline. Do not record the replica
      // as one that could not be created.
      if (this.get(topic, index) !== undefined) return undefined
      this.#absent.add(topic, index, error.message)
      if (isDiskFull(error) || (error instanceof DiskError && error.code === 'EEXIST'))
        this.#blocked.set(`${topicId}-${index}`, { topicId, index })
      return undefined
    }
  }

  #create(topic: string, topicId: string, registration: PartitionImage, image: MetadataImage): Partition {
    const { index } = registration
    const config = this.#topicConfig(image, topic, index)
    const found = this.#logs.get(topic, index)
    // A log with another topic id belongs to a deleted topic of the same name. The log still exists because a crash
    // interrupted the deletion of that topic.
    const isStray = found !== undefined && found.topicId !== ZERO_UUID && found.topicId !== topicId
    if (isStray) this.#logs.found.retainOnly((log) => log.topicId !== found.topicId || log.partition !== index)
    const { brokerId } = this.#context
    if (found === undefined || isStray) {
      const reason = whyAbsent(registration, brokerId, this.#logs, this.#mayBeOld(topicId, index))
      if (reason !== undefined) throw new DiskError('EIO', reason)
    }
    const log = this.#logs.getOrCreate(topic, index, topicId, config, assignedDirectoryOf(registration, brokerId))
    const partition = new Partition(log, config, this.#context)
    log.damage.onFound = () => this.#damaged(partition)
    if (partition.awaitsRepair) this.#damaged(partition)
    this.#absent.delete(topic, index)
    const siblings = this.#byTopic.get(topic)
    if (siblings === undefined) this.#byTopic.set(topic, new Map([[index, partition]]))
    else siblings.set(index, partition)
    return partition
  }

  #mayBeOld(topicId: string, index: number): boolean {
    const replicas = this.#atStart?.topics.byId.get(topicId)?.partitions.get(index)?.replicas
    return replicas?.includes(this.#context.brokerId) ?? false
  }

  #delete(topic: string, index: number, image: MetadataImage, changed: Set<Partition>): void {
    this.#absent.delete(topic, index)
    this.#unopened.get(topic)?.delete(index)
    const siblings = this.#byTopic.get(topic)
    const partition = siblings?.get(index)
    if (siblings === undefined || partition === undefined) return
    siblings.delete(index)
    if (siblings.size === 0) this.#byTopic.delete(topic)
    partition.delete()
    changed.add(partition)
    // The replicas that remain after a reassignment may have damage that no read has found yet.
    this.#logs.delete(topic, index, image.topics.byId.has(partition.topicId) ? 'moved' : 'delete')
  }

  /**
   * Applies config changes to the replicas. A change of a topic's config affects that topic's replicas. A change of
   * this broker's config affects all replicas, because broker configs are the defaults of topic configs.
   */
  #configure(resources: ReadonlySet<string>, image: MetadataImage, changed: Set<Partition>): void {
    const topics = new Set<string>()
    for (const resource of resources) {
      const { type, name } = resourceOf(resource)
      if (type === RESOURCE.TOPIC) topics.add(name)
      else if (type === RESOURCE.BROKER && (name === '' || name === String(this.#context.brokerId))) {
        for (const topic of this.#byTopic.keys()) topics.add(topic)
      }
    }
    for (const topic of topics) {
      const partitions = this.#byTopic.get(topic)
      if (partitions === undefined) continue
      for (const [index, partition] of partitions) {
        partition.configure(this.#topicConfig(image, topic, index))
        // With a lower min.insync.replicas the high watermark may advance.
        if (partition.leaderState?.advanceHighWatermark()) changed.add(partition)
      }
    }
  }

  logFailed(partition: Partition, error: DiskError): void {
    if (partition.state === 'offline' || partition.state === 'deleted') return
    this.#logs.failDir(partition.log.dir, error)
    // `failDir` normally takes all replicas in the directory offline, but it does nothing if the directory has already
    // failed. So take this replica offline explicitly.
    this.#offline(partition)
  }

  #dirFailed(dir: string): void {
    for (const partition of this.all()) if (path.dirname(partition.log.dir) === dir) this.#offline(partition)
  }

  #offline(partition: Partition): void {
    if (partition.state === 'offline' || partition.state === 'deleted') return
    partition.goOffline()
    this.#changed(partition)
  }
}

const isOnline = ({ isOnline }: DirInfo): boolean => isOnline

/**
 * Returns whether the error is a disk failure: either a DiskError, or KAFKA_STORAGE_ERROR from a log that has failed.
 */
function isStorageFailure(error: unknown): error is Error {
  return error instanceof DiskError || (error instanceof ProtocolError && error.code === ErrorCode.KAFKA_STORAGE_ERROR)
}
