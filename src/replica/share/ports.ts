import type { ShareStates } from '../../../protocol/share/state.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock, Timers } from '../../base/time.ts'
import type { ReplicaManager } from '../replica-manager.ts'

/** The effective settings of a share group. A setting that the group does not override has the broker's value. */
export interface ShareSettings {
  readonly lockMs: number
  /**
   * share.partition.max.record.locks: the maximum number of records in flight per partition. Every offset from the
   * share partition's start offset to the last delivered record is in flight, even if it is no longer locked.
   */
  readonly maxLocks: number
  readonly deliveryLimit: number
  readonly mayRenew: boolean
  readonly isReadCommitted: boolean
  /**
   * Where the group starts in a partition that it has not read before. A number says how many milliseconds to go back:
   * with 60,000, the group starts with the records of the last minute.
   */
  readonly start: 'earliest' | 'latest' | number
  /** The name of the group's dead-letter topic, or '' if it has none. */
  readonly deadLetterTopic: string
  readonly copiesDeadLetters: boolean
}

/**
 * Writes to dead-letter topics, whether this broker or another one leads them. On failure, both methods reject with an
 * error that gives the reason.
 */
export interface DeadLetterTopics {
  /**
   * Checks that `topic` may be used as a dead-letter topic. A missing topic is created if automatic creation is
   * enabled. Returns the topic's max.message.bytes, so that the caller can build batches that fit.
   */
  prepare(topic: string): Promise<number>
  /**
   * Appends a batch to a dead-letter topic with acks=all. The partition to write to is derived from the index of the
   * source partition.
   */
  produce(topic: string, sourcePartition: number, batch: Buffer): Promise<void>
}

/** Counters for the share group metrics. Each counter holds the total since this node started. */
interface ShareCounters {
  /**
   * Counts the acknowledged offsets separately for each type of acknowledgement. The array index is a value of
   * ACKNOWLEDGE_TYPE.
   */
  readonly acknowledged: number[]
  expiredLocks: number
  deadLetters: number
  failedDeadLetters: number
}

/** Dependencies of the share partitions of a broker. */
export interface ShareContext {
  readonly replicas: ReplicaManager
  readonly states: Pick<ShareStates, 'read' | 'write' | 'summarize'>
  readonly deadLetters: DeadLetterTopics
  /** The clock for record locks, which a test may move forward. */
  readonly clock: Clock
  readonly timers: Timers
  readonly logger: Logger
  readonly counters: ShareCounters
  settingsOf(groupId: string): ShareSettings
}
