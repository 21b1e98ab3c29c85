import type { RequestFilter, SeenRequest } from '../api/activity/seen-request.ts'
import type { Faults } from '../api/faults/fault.ts'
import type { GroupEvent } from '../coordinator/group/ports.ts'

// What a test sees. The declarations of the package are made of these, so they import no other parts of the broker.

export interface ConnectedClient {
  readonly clientId: string
  readonly address: string
  /** Name and version of the client library, if it has told them; see KIP-511. */
  readonly software: string | null
}

export interface SeenGroupEvent extends GroupEvent {
  readonly at: Date
}

/** An idempotent or transactional producer that has written to a partition. */
export interface SeenProducer {
  readonly topic: string
  readonly partition: number
  readonly producerId: number
  readonly epoch: number
  readonly lastSequence: number
  readonly lastTimestamp: Date
  /** First offset of its open transaction; null if it has none. */
  readonly openSinceOffset: number | null
}

export interface SeenTransaction {
  readonly transactionalId: string
  /** For example `Ongoing` or `CompleteCommit`. */
  readonly state: string
  readonly producerId: number
  readonly epoch: number
  readonly partitions: readonly string[]
}

/** What clients have done, and which are there. */
export interface Activity {
  /** The last 100 requests of each client id, in their order. */
  requests(filter?: RequestFilter): SeenRequest[]
  clients(): ConnectedClient[]
  /** Joins of members and rebalances with their reasons; the last 1,000. */
  groupEvents(groupId?: string): SeenGroupEvent[]
  producers(): SeenProducer[]
  /** Transactional ids with their last transaction. */
  transactions(): SeenTransaction[]
}

/** The time of records, groups and transactions, which a test can set forward. */
export interface TestClock {
  readonly now: Date
  /**
   * Sets the clock forward by a duration such as `90s` or `7d`, or by milliseconds. Sessions, transactions and records
   * that are too old then expire at once. Resolves when retention has removed old segments.
   */
  advance(duration: string | number): Promise<void>
}

export interface WaitOptions {
  /** Default 10,000. */
  readonly timeoutMs?: number
}

/** A record as a test wants to see it. Keys, values and headers are read as UTF-8. */
export interface Message {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestamp: Date
  readonly key: string | null
  readonly value: string | null
  readonly headers: Readonly<Record<string, string | null>>
}

/** A consumer group as a test wants to see it. */
export interface GroupState {
  readonly groupId: string
  readonly state: string
  readonly members: readonly { readonly memberId: string; readonly clientId: string }[]
}

/** With which a test makes a broker misbehave, sets its clock, and sees and resets what it holds. */
export interface TestControls {
  /** Makes the broker answer some requests with errors, late or not at all. */
  readonly faults: Faults
  readonly clock: TestClock
  readonly activity: Activity
  /** Returns all committed records of a topic, in the order of their timestamps. */
  messages(topic: string): Promise<Message[]>
  /** Resolves with the records of a topic when it has at least `count`; rejects after 10 seconds. */
  waitForMessages(topic: string, count: number, options?: WaitOptions): Promise<Message[]>
  /** Resolves when all members of a group have their partitions; rejects after 10 seconds. */
  waitForGroup(groupId: string, options?: WaitOptions & { readonly members?: number }): Promise<GroupState>
  /** Makes the replica on a node the leader of a partition. */
  moveLeader(topic: string, partition: number, nodeId: number): Promise<void>
  /**
   * Deletes topics, groups, open transactions and faults, creates the topics of the start again, and sets the clock to
   * the real time.
   */
  reset(): Promise<void>
  /**
   * Keeps topics, committed records and group offsets in memory, up to 256 MiB, for `restore`. Rejects while a
   * transaction is open.
   */
  snapshot(name?: string): Promise<void>
  /** Replaces everything by what there was at the snapshot: records have the same offsets and the same age again. */
  restore(name?: string): Promise<void>
}
