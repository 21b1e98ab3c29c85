import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import type { Timer } from '../base/time.ts'
import { isElrEnabled } from '../controller/topic-configs.ts'
import type { MetadataDelta } from '../metadata/delta.ts'
import type { MetadataImage, PartitionImage } from '../metadata/image.ts'
import type { TopicDelta } from '../metadata/topics-delta.ts'
import { QUORUM_LOST_MS } from '../quorum/leader-contact.ts'
import { countedPartitions } from './counted-partitions.ts'
import { LeaderChanges, mayLoseRecords } from './leader-changes.ts'

/**
 * Cluster changes are collected for this long and then logged together. A change that is undone in the meantime is not
 * logged.
 */
const GATHER_MS = 1000
export const QUORUM_REMEDY = 'a majority of the controllers must run and reach each other'

export interface ClusterEventsOptions {
  readonly nodeId: number
  readonly system: Pick<System, 'clock' | 'timers'>
  readonly logger: Logger
  /**
   * Returns whether this node is the active controller. Only the active controller logs changes to brokers and
   * partitions.
   */
  isActive(): boolean
  /** Returns the offset at which this node's leadership of a partition has begun, if it leads it. */
  epochStartOf(topic: string, index: number): number | undefined
}

/** The partitions that one log line reports, each written as `topic-index`. */
type Partitions = Set<string>

/**
 * The newest controller epoch that was logged through each logger. When several nodes share a logger, this map ensures
 * that a change of the active controller is logged only once.
 */
const writtenEpochs = new WeakMap<Logger, number>()

/**
 * Logs one line for each cluster event that matters to an operator: a new active controller, brokers that leave or
 * return, replicas that leave or join an ISR, and changes of their leaders. Changes that are a normal part of
 * starting up are not logged.
 */
export class ClusterEvents {
  readonly #options: ClusterEventsOptions
  #controllerId: number | undefined
  #lostControllerMs = 0
  #noController: Timer | undefined
  #hasLostQuorum = false
  #gathering: Timer | undefined
  #image: MetadataImage | undefined
  /** For each broker id, the partitions in which that broker has dropped out of the ISR. */
  readonly #leftIsr = new Map<number, Partitions>()
  readonly #joinedIsr = new Map<number, Partitions>()
  /** The replicas that a reassignment has added, and that have caught up. */
  readonly #addedToIsr = new Map<number, Partitions>()
  readonly #leaders = new LeaderChanges()
  /** The partitions that this node has come to lead by an unclean election. */
  readonly #ownUnclean: [topic: string, index: number][] = []
  /** Whether the broker of this node has been unfenced since the process started. */
  #hasStarted = false
  #isClosed = false
  /** The last known state of each broker, by broker id. True means that the broker was live. */
  readonly #live = new Map<number, boolean>()

  constructor(options: ClusterEventsOptions) {
    this.#options = options
  }

  /** Handles a change of the quorum's leader, which is the active controller. `id` is -1 while no leader answers. */
  leaderChanged({ id, epoch }: { readonly id: number; readonly epoch: number }): void {
    if (this.#isClosed) return
    const { system, logger, nodeId } = this.#options
    const nowMs = system.clock.monotonicMs()
    if (id < 0) {
      if (this.#controllerId === undefined || this.#noController !== undefined) return
      this.#lostControllerMs = nowMs
      this.#noController = system.timers.after(QUORUM_LOST_MS, () => {
        this.#hasLostQuorum = true
        const problem = `this node has lost the quorum, and has had no controller for ${QUORUM_LOST_MS / 1000} s`
        logger.warn(`${problem}: ${QUORUM_REMEDY}`, { node: nodeId })
      })
      return
    }
    const former = this.#controllerId
    const afterMs = this.#noController === undefined ? 0 : Math.round(nowMs - this.#lostControllerMs)
    this.#controllerId = id
    this.#noController?.cancel()
    this.#noController = undefined
    if (this.#hasLostQuorum)
      logger.info(`this node has a quorum again, led by controller ${id}`, { node: nodeId, epoch, afterMs })
    this.#hasLostQuorum = false
    // Do not log controller changes while this node is still catching up after startup (`#image` is undefined). At that
    // point, `former` may be an outdated controller id from before the restart.
    if (former === undefined || this.#image === undefined || former === id) return
    if (epoch <= (writtenEpochs.get(logger) ?? -1)) return
    writtenEpochs.set(logger, epoch)
    logger.info(`controller ${id} has taken over from controller ${former}`, { epoch, afterMs })
  }

  /**
   * Examines a metadata change for events that an operator should know about, such as a broker leaving an ISR. The
   * events are reported through the logger shortly afterwards. Call this method for every committed change once this
   * node has caught up with the metadata.
   */
  apply(delta: MetadataDelta, image: MetadataImage): void {
    if (this.#isClosed) return
    const isFirst = this.#image === undefined
    this.#image = image
    const reportsAll = !isFirst && !this.#isOwnStart(delta, image) && this.#options.isActive()
    for (const topic of delta.topics.changed.values()) this.#compare(topic, reportsAll)
    if (!reportsAll) for (const { id, fenced } of image.cluster.brokers.values()) this.#live.set(id, !fenced)
    else if (delta.cluster.brokers.size > 0) this.#gather()
  }

  /**
   * Returns whether this metadata change is caused by the local broker starting up, that is, by its registration or its
   * first unfencing.
   */
  #isOwnStart(delta: MetadataDelta, image: MetadataImage): boolean {
    const { nodeId } = this.#options
    if (this.#hasStarted || !delta.cluster.brokers.has(nodeId)) return false
    this.#hasStarted = image.cluster.brokers.get(nodeId)?.fenced === false
    return true
  }

  /** Stops logging cluster events. Later changes of the metadata are not logged. */
  close(): void {
    this.#isClosed = true
    this.#noController?.cancel()
    this.#gathering?.cancel()
  }

  #compare({ name, before, partitions }: TopicDelta, reportsAll: boolean): void {
    const hasElr = isElrEnabled(this.#image!)
    for (const partition of partitions.values()) {
      const old = before.partitions.get(partition.index)
      if (old === undefined) continue
      const isUnclean = mayLoseRecords(old, partition, hasElr)
      if (isUnclean && partition.leader === this.#options.nodeId) {
        this.#ownUnclean.push([name, partition.index])
        this.#gather()
      }
      if (reportsAll) this.#comparePartition(`${name}-${partition.index}`, old, partition, isUnclean)
    }
  }

  #comparePartition(name: string, old: PartitionImage, now: PartitionImage, isUnclean: boolean): void {
    const { isr, replicas, leader } = now
    if (old.isr !== isr) {
      // Report the brokers that dropped out of the ISR. Skip those that a reassignment removed from the partition,
      // since that is not a failure.
      for (const id of old.isr)
        if (!isr.includes(id) && replicas.includes(id)) this.#note(id, name, this.#leftIsr, this.#joinedIsr)
      for (const id of isUnclean ? [] : isr.filter((one) => !old.isr.includes(one)))
        this.#note(id, name, old.adding.includes(id) ? this.#addedToIsr : this.#joinedIsr, this.#leftIsr)
    }
    if (old.leader === leader) return
    this.#leaders.note(name, old, now, isUnclean)
    this.#gather()
  }

  #note(brokerId: number, name: string, to: Map<number, Partitions>, from: Map<number, Partitions>): void {
    this.#gather()
    if (from.get(brokerId)?.delete(name)) return
    const partitions = to.get(brokerId) ?? new Set()
    to.set(brokerId, partitions.add(name))
  }

  #gather(): void {
    this.#gathering ??= this.#options.system.timers.after(GATHER_MS, () => {
      this.#gathering = undefined
      this.#write()
    })
  }

  #write(): void {
    const { logger } = this.#options
    this.#writeBrokers()
    for (const [id, partitions] of this.#leftIsr)
      if (partitions.size > 0) logger.warn(`broker ${id} has left the ISR of ${countedPartitions(partitions)}`)
    for (const [id, partitions] of this.#joinedIsr)
      if (partitions.size > 0) logger.info(`broker ${id} is back in the ISR of ${countedPartitions(partitions)}`)
    for (const [id, partitions] of this.#addedToIsr)
      logger.info(`broker ${id} has joined the ISR of ${countedPartitions(partitions)}, as a new replica`)
    this.#addedToIsr.clear()
    this.#leftIsr.clear()
    this.#joinedIsr.clear()
    this.#leaders.write(logger)
    this.#writeOwnUnclean()
  }

  /** Only the new leader knows where its log ends. */
  #writeOwnUnclean(): void {
    const { logger, nodeId, epochStartOf } = this.#options
    const starts = this.#ownUnclean.splice(0).flatMap(([topic, index]) => {
      const offset = epochStartOf(topic, index)
      return offset === undefined ? [] : `${topic}-${index} at offset ${offset}`
    })
    if (starts.length > 0)
      logger.warn(
        `after an unclean election, broker ${nodeId} continues ${countedPartitions(starts)}; what other replicas have from there on is lost`,
      )
  }

  /**
   * Logs the brokers that have come back or been unregistered. Fencing is logged by the controller, which knows the
   * reason.
   */
  #writeBrokers(): void {
    const { brokers } = this.#image!.cluster
    for (const { id, fenced } of brokers.values()) {
      const was = this.#live.get(id)
      this.#live.set(id, !fenced)
      if (was === false && !fenced) this.#options.logger.info(`broker ${id} is back`)
    }
    for (const id of this.#live.keys()) {
      if (brokers.has(id)) continue
      this.#live.delete(id)
      this.#options.logger.info(`broker ${id} is unregistered`)
    }
  }
}
