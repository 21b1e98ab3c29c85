import { ELECTION_TYPE, type ElectLeadersRequest } from '../../../protocol/api/43-elect-leaders.ts'
import type { IncrementalAlterConfigsRequest } from '../../../protocol/api/44-incremental-alter-configs.ts'
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../../../protocol/api/45-alter-partition-reassignments.ts'
import { ErrorCode, errorName, ProtocolError } from '../../../protocol/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { weaklyMemoized } from '../../base/memoized.ts'
import type { System } from '../../base/ports.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { MetadataImage, PartitionImage, TopicsImage } from '../../metadata/image.ts'
import type { ControllerConfig } from '../config.ts'
import { isReassigning } from '../reassign-partitions.ts'
import { copied, planRebalance } from './plan.ts'
import { Presence } from './presence.ts'
import { type ConfigChange, type Overrides, throttleOf, unthrottle } from './throttle.ts'
import { byTopic, type Move, targetOf, viewOf } from './view.ts'

const CHECK_MS = 1000
const REQUEST_MS = 30_000

/** The operations of the active controller that rebalancing needs. */
interface RebalanceTarget {
  readonly image: MetadataImage
  alterPartitionReassignments(
    request: AlterPartitionReassignmentsRequest,
  ): Promise<(typeof AlterPartitionReassignmentsResponse)['Input']>
  electLeaders(request: ElectLeadersRequest): Promise<unknown>
  incrementalAlterConfigs(request: IncrementalAlterConfigsRequest): Promise<unknown>
}

/** Returns the size of a partition's replica in bytes. */
export type ReplicaBytes = (topic: string, index: number) => number

export interface RebalancerOptions {
  readonly target: RebalanceTarget
  readonly config: Pick<
    ControllerConfig,
    'odradek.rebalance.delay.ms' | 'odradek.rebalance.max.moves' | 'odradek.rebalance.throttle.bytes.per.second'
  >
  readonly system: Pick<System, 'clock' | 'timers'>
  readonly logger: Logger
  /** Asks the brokers for the sizes of their replicas. If this function is missing or fails, plans ignore sizes. */
  readonly bytes?: () => Promise<ReplicaBytes>
}

/**
 * Reassigns partitions automatically when a broker joins or leaves. An absent broker gets a grace period to come back,
 * during which no reassignment starts. A user's manual reassignments are kept until the next time a broker joins or
 * leaves.
 * The rebalancer uses ordinary admin requests, so clients can list and cancel its reassignments. A controller creates a
 * new rebalancer each time it becomes active.
 */
export class Rebalancer {
  readonly #options: RebalancerOptions
  readonly #presence: Presence
  /**
   * True while the cluster needs rebalancing: brokers have joined or left, or the previous controller's rebalance looks
   * unfinished. The flag is cleared when all reassignments are done.
   */
  #wanted = false
  #queue: Move[] = []
  /** The unfinished reassignments that this rebalancer has started, keyed by partition. */
  readonly #running = new Map<string, Move>()
  /** Reassignments that the controller refused. They are not retried until brokers join or leave. */
  readonly #refused = new Set<string>()
  readonly #scheduler: Scheduler
  #observed = false

  constructor(options: RebalancerOptions) {
    this.#options = options
    this.#scheduler = new Scheduler(options.system.timers)
    this.#presence = new Presence(options.config['odradek.rebalance.delay.ms'])
  }

  start(): void {
    this.#scheduler.everyAsync(CHECK_MS, () => this.#step().catch((error: unknown) => this.#failed(error)))
  }

  stop(): void {
    this.#scheduler.stop()
  }

  async #step(): Promise<void> {
    const { target, config } = this.#options
    this.#observe(target.image)
    await this.#finish(target.image)
    await this.#cancelLost(target.image)
    if (this.#wanted && this.#presence.isSettled) await this.#startMoves()
    const rate = config['odradek.rebalance.throttle.bytes.per.second']
    if (rate > 0 && this.#running.size === 0) await this.#alterConfigs(unthrottle(target.image, rate))
  }

  #observe(image: MetadataImage): void {
    const changed = this.#presence.observe(image, this.#options.system.clock.monotonicMs())
    // Plan a rebalance if the set of brokers has changed. Also plan one if this controller is new, and its predecessor
    // seems to have left a rebalance unfinished.
    if (changed || (!this.#observed && isUnfinished(image))) {
      this.#wanted = true
      this.#queue = []
      this.#refused.clear()
    }
    this.#observed = true
  }

  /** Elects the preferred leaders of partitions whose reassignment has finished. */
  async #finish(image: MetadataImage): Promise<void> {
    const arrived: Move[] = []
    for (const [key, move] of this.#running) {
      const partition = partitionOf(image, move)
      if (partition !== undefined && isReassigning(partition)) continue
      this.#running.delete(key)
      if (partition !== undefined && partition.leader !== partition.replicas[0]) arrived.push(move)
    }
    if (arrived.length === 0) return
    const topicPartitions = [...byTopic(arrived)].map(([topic, moves]) => ({
      topic,
      partitions: moves.map(({ index }) => index),
    }))
    await this.#options.target.electLeaders({
      electionType: ELECTION_TYPE.PREFERRED,
      topicPartitions,
      timeoutMs: REQUEST_MS,
    })
  }

  /**
   * Cancels each reassignment whose target broker has been down for so long that the rebalancer has given up on that
   * broker. Such a reassignment would never finish.
   */
  async #cancelLost(image: MetadataImage): Promise<void> {
    const lost = reassigning(image.topics).filter(({ partition }) =>
      partition.adding.some((id) => this.#presence.role(id) === 'drained'),
    )
    if (lost.length > 0) await this.#alter(lost.map(({ topic, partition: { index } }) => ({ topic, index, to: null })))
  }

  async #startMoves(): Promise<void> {
    const { target, config } = this.#options
    const free = config['odradek.rebalance.max.moves'] - reassigning(target.image.topics).length
    if (free <= 0) return
    await this.#updateQueue()
    const next = this.#nextMoves(free)
    if (next.length === 0) {
      this.#wanted = reassigning(target.image.topics).length > 0
      return
    }
    for (const move of next) this.#running.set(keyOf(move), move)
    const rate = config['odradek.rebalance.throttle.bytes.per.second']
    if (rate > 0) {
      const overrides: Overrides = (type, name) => target.image.configs.of(type, name)
      await this.#alterConfigs(throttleOf([...this.#running.values()], rate, overrides))
    }
    for (const refused of await this.#alter(next)) {
      this.#running.delete(keyOf(refused))
      this.#refused.add(JSON.stringify(refused))
    }
  }

  /**
   * Plans new partition moves if the queue is empty, or if a queued move is out of date because the partition's
   * replicas have changed.
   */
  async #updateQueue(): Promise<void> {
    const { target, logger } = this.#options
    const holds = this.#queue.every((move) => move.from.join() === currentTarget(target.image, move))
    if (holds && this.#queue.length > 0) return
    const bytes = await this.#bytes()
    const view = viewOf(target.image, (id) => this.#presence.role(id), bytes)
    this.#queue = planRebalance(view).filter((move) => !this.#refused.has(JSON.stringify(move)))
    if (this.#queue.length > 0) logger.info(`rebalancing: ${this.#queue.length} partitions to reassign`)
  }

  async #bytes(): Promise<ReplicaBytes | undefined> {
    try {
      return await this.#options.bytes?.()
    } catch (error) {
      this.#options.logger.warn('cannot get the sizes of replicas; rebalancing without them', { error })
      return undefined
    }
  }

  /**
   * Takes the next reassignments off the queue, to fill the `free` slots. A reassignment that only reorders replicas
   * copies no data, and needs no slot.
   */
  #nextMoves(free: number): Move[] {
    let left = free
    const end = this.#queue.findIndex((move) => copied(move).length > 0 && left-- === 0)
    return this.#queue.splice(0, end < 0 ? this.#queue.length : end)
  }

  /**
   * Starts the given reassignments, and returns the ones that the controller refused. An entry whose `to` is null
   * cancels the partition's reassignment instead.
   */
  async #alter<M extends Pick<Move, 'topic' | 'index'> & { to: readonly number[] | null }>(
    moves: readonly M[],
  ): Promise<M[]> {
    const { target, logger } = this.#options
    const topics = [...byTopic(moves)].map(([name, ofTopic]) => ({
      name,
      partitions: ofTopic.map(({ index, to }) => ({ partitionIndex: index, replicas: to && [...to] })),
    }))
    const request = { timeoutMs: REQUEST_MS, allowReplicationFactorChange: false, topics }
    const { errorCode, responses } = await target.alterPartitionReassignments(request)
    if (errorCode !== ErrorCode.NONE) throw new ProtocolError(errorCode as ErrorCode)
    const codes = new Map(
      responses.flatMap(({ name, partitions }): [string, (typeof partitions)[number]][] =>
        partitions.map((partition) => [`${name}-${partition.partitionIndex}`, partition]),
      ),
    )
    return moves.filter((move) => {
      const answer = codes.get(keyOf(move))
      if (answer === undefined || answer.errorCode === ErrorCode.NONE) return false
      logger.warn(`${keyOf(move)} was not reassigned: ${answer.errorMessage ?? errorName(answer.errorCode)}`)
      return true
    })
  }

  async #alterConfigs(changes: readonly ConfigChange[]): Promise<void> {
    if (changes.length === 0) return
    const resources = changes.map(({ configs, ...resource }) => ({ ...resource, configs: [...configs] }))
    await this.#options.target.incrementalAlterConfigs({ resources, validateOnly: false })
  }

  #failed(error: unknown): void {
    // A ProtocolError is expected if this controller is no longer active. The next controller continues the
    // rebalancing.
    if (error instanceof ProtocolError) return
    this.#options.logger.error('rebalancing failed; trying again', { error })
  }
}

const keyOf = ({ topic, index }: Pick<Move, 'topic' | 'index'>): string => `${topic}-${index}`

function partitionOf(image: MetadataImage, { topic, index }: Move): PartitionImage | undefined {
  return image.topics.byName.get(topic)?.partitions.get(index)
}

function currentTarget(image: MetadataImage, move: Move): string | undefined {
  const partition = partitionOf(image, move)
  return partition && targetOf(partition).join()
}

const reassigning = weaklyMemoized((topics: TopicsImage): readonly { topic: string; partition: PartitionImage }[] =>
  [...topics.byName.values()].flatMap(({ name: topic, partitions }) =>
    [...partitions.values()].filter(isReassigning).map((partition) => ({ topic, partition })),
  ),
)

/**
 * Looks for signs that an earlier rebalance is unfinished: a running reassignment, or a broker with less than half the
 * average number of replicas.
 */
function isUnfinished(image: MetadataImage): boolean {
  const held = new Map([...image.cluster.brokers.keys()].map((id) => [id, 0]))
  let all = 0
  for (const { partitions } of image.topics.byName.values()) {
    for (const partition of partitions.values()) {
      if (isReassigning(partition)) return true
      all += partition.replicas.length
      for (const id of partition.replicas) held.set(id, (held.get(id) ?? 0) + 1)
    }
  }
  return [...held.values()].some((count) => count < all / held.size / 2)
}
