import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Timers } from '../../base/time.ts'
import { isDoubtful } from '../../log/state/damage/log-damage.ts'
import type { Partition } from '../partition.ts'
import type { ReplicationPorts } from '../ports.ts'
import { AlterPartitionManager, RETRY_MS } from './alter-partition-manager.ts'
import type { IsrDecision, IsrProposal } from './isr.ts'

/** The errors which mean that the controller did not make the change, so that the ISR stays as it was. */
const NOT_DONE: ReadonlySet<number> = new Set([ErrorCode.INELIGIBLE_REPLICA, ErrorCode.OPERATION_NOT_ATTEMPTED])
/**
 * The errors which mean that this broker's metadata is outdated. After such an error, the broker proposes the next ISR
 * change only when it has newer metadata.
 */
const OUTDATED: ReadonlySet<number> = new Set([
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.INVALID_UPDATE_VERSION,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.NEW_LEADER_ELECTED,
])

/**
 * Proposes ISR changes to the controller. When a follower fetches, this class checks whether the follower may join the
 * ISR. It also checks periodically for lagging members that must leave the ISR.
 */
export class IsrUpdates {
  /** Number of ISR shrinks that the controller has accepted (IsrShrinksPerSec). */
  shrinks = 0
  /** Number of ISR expansions that the controller has accepted (IsrExpandsPerSec). */
  expands = 0
  /**
   * The number of ISR changes that were rejected, or whose response was outdated (Kafka's metric
   * FailedIsrUpdatesPerSec).
   */
  failures = 0
  readonly #brokerId: number
  readonly #ports: ReplicationPorts
  readonly #manager: AlterPartitionManager
  readonly #scheduler: Scheduler
  readonly #logger: Logger
  readonly #partitions: () => Iterable<Partition>
  readonly #changed: (partition: Partition) => void

  constructor(options: {
    brokerId: number
    ports: ReplicationPorts
    timers: Timers
    logger: Logger
    /** The value of `replica.lag.time.max.ms`. The leader checks for lagging ISR members twice in that time. */
    maxLagMs: number
    partitions: () => Iterable<Partition>
    /**
     * Called after the controller has accepted an ISR change, because the new ISR may let the high watermark advance.
     */
    changed: (partition: Partition) => void
  }) {
    this.#brokerId = options.brokerId
    this.#ports = options.ports
    this.#scheduler = new Scheduler(options.timers)
    this.#logger = options.logger
    this.#partitions = options.partitions
    this.#changed = options.changed
    this.#manager = new AlterPartitionManager(options)
    this.#scheduler.every(Math.max(1, options.maxLagMs / 2), () => this.#check())
  }

  /** Called when a follower fetches. If the follower qualifies for the ISR, this method proposes adding it. */
  maybeExpand(partition: Partition, brokerId: number): void {
    const proposal = partition.leaderState?.proposeExpansion(brokerId)
    if (proposal !== undefined) this.#submit(partition, proposal)
  }

  /**
   * Proposes to remove lagging followers from the ISR. Fault injection passes `maxLagMs` to override
   * `replica.lag.time.max.ms` with a shorter time.
   */
  maybeShrink(partition: Partition, maxLagMs?: number): void {
    const proposal = partition.leaderState?.proposeShrink(maxLagMs)
    if (proposal !== undefined) this.#submit(partition, proposal)
  }

  /**
   * Asks the controller to elect one of `successors`, by proposing an ISR without the leader (ADR 23). The ISR does not
   * change, so this is no pending proposal. Apache Kafka's controller refuses the request.
   */
  handOver(partition: Partition, successors: readonly number[]): void {
    const { topic, topicId, index, leaderEpoch, partitionEpoch } = partition
    const isr = successors.map((brokerId) => ({ brokerId, brokerEpoch: this.#epochOf(partition, brokerId) }))
    const { ranges } = partition.log.damage
    const isInDoubt = ranges.every(isDoubtful)
    const settle = (outcome: IsrDecision | ErrorCode): void => {
      const fields = { topic, partition: index }
      if (isInDoubt) this.#logger.info('asked for another leader while a gap in the log is being filled', fields)
      else if (outcome === ErrorCode.NEW_LEADER_ELECTED)
        this.#logger.warn('handed a damaged partition over to another leader', fields, 'damage')
      else if (typeof outcome === 'number')
        this.#logger.warn(
          'cannot hand a damaged partition over; repairing it as its leader',
          {
            ...fields,
            error: errorName(outcome),
          },
          'damage',
        )
    }
    this.#manager.submit({ topicId, index, leaderEpoch, partitionEpoch, isr, settle })
  }

  /**
   * A high watermark also waits for followers that may soon join the ISR. When one no longer may, no fetch or write need
   * follow that would move it: an idempotent producer only repeats its last batches.
   */
  advanceHighWatermarks(): void {
    for (const partition of this.#partitions())
      if (partition.leaderState?.advanceHighWatermark()) this.#changed(partition)
  }

  close(): void {
    this.#scheduler.stop()
    this.#manager.close()
  }

  #check(): void {
    for (const partition of this.#partitions()) this.maybeShrink(partition)
    this.advanceHighWatermarks()
  }

  #submit(partition: Partition, proposal: IsrProposal): void {
    const { kind, isr, leaderEpoch, partitionEpoch } = proposal
    const { topic, topicId, index } = partition
    this.#logger.debug('ISR change proposed', { topic, partition: index, kind, isr: isr.join() }, 'isr-proposal')
    this.#manager.submit({
      topicId,
      index,
      leaderEpoch,
      partitionEpoch,
      isr: isr.map((brokerId) => ({ brokerId, brokerEpoch: this.#epochOf(partition, brokerId) })),
      settle: (outcome) => this.#settle(partition, proposal, outcome),
    })
  }

  /**
   * Returns the broker epoch that an ISR member sent in its last Fetch request, or -1 if it has not fetched from this
   * leader yet.
   */
  #epochOf(partition: Partition, brokerId: number): number {
    return brokerId === this.#brokerId
      ? this.#ports.brokerEpoch()
      : (partition.leaderState?.remote(brokerId)?.brokerEpoch ?? -1)
  }

  #settle(partition: Partition, proposal: IsrProposal, outcome: IsrDecision | ErrorCode): void {
    if (typeof outcome === 'number') {
      this.#rejected(partition, proposal, outcome)
      return
    }
    // `commitIsr` returns false if a metadata update has already delivered the new ISR. The change still counts as a
    // success.
    const isCommitted = partition.commitIsr(proposal, outcome)
    // If the leader epoch has changed since the request, the response is stale. Record it as a failure in the metrics.
    if (outcome.leaderEpoch !== partition.leaderEpoch) this.failures += 1
    else if (proposal.kind === 'expand') this.expands += 1
    else this.shrinks += 1
    if (isCommitted) this.#accepted(partition)
  }

  #accepted(partition: Partition): void {
    partition.leaderState?.advanceHighWatermark()
    this.#changed(partition)
  }

  #rejected(partition: Partition, proposal: IsrProposal, code: ErrorCode): void {
    this.failures += 1
    const { leaderState } = partition
    if (leaderState?.proposal !== proposal) return
    const { topic, index } = partition
    this.#logger.debug('ISR change rejected', { topic, partition: index, error: errorName(code) })
    if (NOT_DONE.has(code)) leaderState.dropProposal()
    else if (!OUTDATED.has(code)) this.#retryLater(partition, proposal)
  }

  #retryLater(partition: Partition, proposal: IsrProposal): void {
    this.#scheduler.after(RETRY_MS, () => {
      if (partition.leaderState?.proposal === proposal) this.#submit(partition, proposal)
    })
  }
}
