import type { ShareStates } from '../../../protocol/share/state.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock, Timers } from '../../base/time.ts'
import type { ReplicaManager } from '../replica-manager.ts'

/** The configs of a share group, with the broker's values where the group has none. */
export interface ShareSettings {
  readonly lockMs: number
  /** Limit of the offsets from the first unfinished record to the last delivered one. */
  readonly maxLocks: number
  readonly deliveryLimit: number
  readonly mayRenew: boolean
  readonly isReadCommitted: boolean
  /** Where a partition without state starts; a number is the age of the first record, in ms. */
  readonly start: 'earliest' | 'latest' | number
  /** '' if the group has no dead-letter topic. */
  readonly deadLetterTopic: string
  readonly copiesDeadLetters: boolean
}

/** Writes to dead-letter topics, wherever their leaders are. Both methods reject with the reason for a failure. */
export interface DeadLetterTopics {
  /** Checks that share groups may use the topic, and creates it if that is allowed. Returns its max.message.bytes. */
  prepare(topic: string): Promise<number>
  /** Appends a batch with acks=all, to the partition that belongs to a partition of the source topic. */
  produce(topic: string, sourcePartition: number, batch: Buffer): Promise<void>
}

/** Counted since the start of this node. */
interface ShareCounters {
  /** Acknowledged offsets, by the number of the ACKNOWLEDGE_TYPE. */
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
  /** Time of locks, which a test may set forward. */
  readonly clock: Clock
  readonly timers: Timers
  readonly logger: Logger
  readonly counters: ShareCounters
  settingsOf(groupId: string): ShareSettings
}
