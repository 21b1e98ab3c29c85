import { LONG_MAX } from '../base/config.ts'
import type { Clock } from '../base/time.ts'
import { WindowedRate } from '../base/windowed-rate.ts'
import type { ReplicaConfig } from './config.ts'
import { hasCommitted } from './isr/isr.ts'
import type { Partition } from './partition.ts'

/**
 * Limits the total rate at which replicas are copied between log directories
 * (`replica.alter.log.dirs.io.max.bytes.per.second`). Copying pauses while the rate is above the limit.
 */
export class MoveQuota {
  readonly #clock: Clock
  readonly #config: ReplicaConfig
  readonly #rate: WindowedRate

  constructor({ clock, config }: { clock: Clock; config: ReplicaConfig }) {
    this.#clock = clock
    this.#config = config
    const windowMs = config['alter.log.dirs.replication.quota.window.size.seconds'] * 1000
    this.#rate = new WindowedRate(windowMs, config['alter.log.dirs.replication.quota.window.num'])
  }

  get isExceeded(): boolean {
    const limit = this.#config['replica.alter.log.dirs.io.max.bytes.per.second']
    return limit < LONG_MAX && this.#rate.measure(this.#clock.monotonicMs()) > limit
  }

  record(bytes: number): void {
    if (bytes > 0) this.#rate.record(bytes, this.#clock.monotonicMs())
  }
}

type Side = 'leader' | 'follower'

/**
 * Throttles replication (KIP-73). Each topic's config lists the replicas to throttle, and these replicas pause while
 * the byte rate is above the limit. The size of a single batch is not limited, so even a very low rate allows progress.
 */
class ReplicationQuota {
  readonly #side: Side
  readonly #brokerId: number
  readonly #clock: Clock
  readonly #config: ReplicaConfig
  readonly #rate: WindowedRate

  constructor(side: Side, options: { brokerId: number; clock: Clock; config: ReplicaConfig }) {
    this.#side = side
    this.#brokerId = options.brokerId
    this.#clock = options.clock
    this.#config = options.config
    const { config } = options
    const windowMs = config['replication.quota.window.size.seconds'] * 1000
    this.#rate = new WindowedRate(windowMs, config['replication.quota.window.num'])
  }

  /** The replication traffic of the throttled replicas, in bytes per second. This is Kafka's `byte-rate` metric. */
  get byteRate(): number {
    return this.#rate.measure(this.#clock.monotonicMs())
  }

  protected get isExceeded(): boolean {
    const limit = this.#config[`${this.#side}.replication.throttled.rate`]
    return limit < LONG_MAX && this.byteRate > limit
  }

  /** Returns whether the topic config lists this broker's replica of the partition as throttled. */
  isListed({ index, config }: Partition): boolean {
    const listed =
      this.#side === 'leader'
        ? config['leader.replication.throttled.replicas']
        : config['follower.replication.throttled.replicas']
    if (listed.length === 0) return false
    return listed[0] === '*' || listed.includes(`${index}:${this.#brokerId}`)
  }

  /**
   * Counts replicated bytes toward the throttle. The bytes are counted even while there is no limit, so that the
   * current rate is already known when a limit is set.
   */
  record(partition: Partition, bytes: number): void {
    if (bytes > 0 && this.isListed(partition)) this.#rate.record(bytes, this.#clock.monotonicMs())
  }
}

export class LeaderQuota extends ReplicationQuota {
  constructor(options: { brokerId: number; clock: Clock; config: ReplicaConfig }) {
    super('leader', options)
  }

  /**
   * Returns whether a follower is throttled. An ISR member is never throttled, since throttling would make it drop out
   * of the ISR. Nor is a follower that has all committed records: Apache Kafka would have it in the ISR, whereas here it
   * must first reach the log end.
   */
  throttles(partition: Partition, replicaId: number): boolean {
    if (!this.isListed(partition) || partition.isr.includes(replicaId) || !this.isExceeded) return false
    const remote = partition.leaderState?.remote(replicaId)
    return remote === undefined || !hasCommitted(remote, partition.highWatermark, partition.epochStartOffset)
  }
}

export class FollowerQuota extends ReplicationQuota {
  constructor(options: { brokerId: number; clock: Clock; config: ReplicaConfig }) {
    super('follower', options)
  }

  /**
   * Returns whether the replication of a partition is throttled. `lag` is the number of records by which the local
   * replica is behind the leader's high watermark, or undefined before the first Fetch response. A replica without lag
   * is never throttled.
   */
  throttles(partition: Partition, lag: number | undefined): boolean {
    return this.appliesTo(partition, lag) && this.isExceeded
  }

  /** Returns whether the partition is throttled whenever the rate is above the limit. */
  appliesTo(partition: Partition, lag: number | undefined): boolean {
    return lag !== 0 && this.isListed(partition)
  }
}
