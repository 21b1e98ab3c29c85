import type { RequestFilter, SeenRequest } from '../../api/activity/seen-request.ts'
import type { Faults } from '../../api/faults/fault.ts'
import type { Duration, Time } from '../../base/temporal.ts'
import type { TopicName } from '../../base/topic-name.ts'
import type { GroupEvent } from '../../coordinator/group/group-event.ts'
import type { ClusterEvent, EventKind } from '../../journal/events.ts'
import type { PublicFinding as Finding, FindingKind } from '../findings/finding.ts'
import type { GroupState, ProducedRecord, WaitOptions } from '../local-cluster/types.ts'
import type { PlainFormat } from '../records/format-types.ts'
import type { DecodedMessage, Message, StoredMessage } from '../records/message-types.ts'
import type { MessageOf, TopicDefinition, TopicOfParts } from './topic-definition.ts'
import type { StandardSchema, TypedMessage, TypedRecord, TypedTopic } from './topic-types.ts'

// This file declares the types of the API through which a user's test controls the broker. These types are published
// with the package, and so are the types that they import. So the file must not import the broker's implementation.

export type {
  DecodedMessage,
  EventKind,
  GroupState,
  Message,
  ProducedRecord,
  RequestFilter,
  SeenRequest,
  StandardSchema,
  StoredMessage,
  TopicName,
  TypedMessage,
  TypedRecord,
  TypedTopic,
  WaitOptions,
}

export interface ConnectedClient {
  readonly clientId: string
  readonly address: string
  /** Name and version of the client library, if the client has sent them (KIP-511). */
  readonly software: string | null
}

export interface SeenGroupEvent extends Omit<GroupEvent, 'isLate'> {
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
  /** The first offset of the producer's open transaction in this partition, or null if no transaction is open. */
  readonly openSinceOffset: number | null
}

export interface SeenTransaction {
  readonly transactionalId: string
  /** The state of the transaction, such as `Ongoing` or `CompleteCommit`. */
  readonly state: string
  readonly producerId: number
  readonly epoch: number
  readonly partitions: readonly string[]
}

/** An event as `odradek watch --json` prints it. `text` is its line without the time. */
export type SeenEvent<Kind extends EventKind = EventKind> = ClusterEvent<Kind> & { readonly text: string }

/** An event must fit every field that is given. A `gap` fits every topic, group and client. */
export interface EventSelection<Kind extends EventKind = EventKind> {
  readonly topic?: TopicName | undefined
  readonly groupId?: string | undefined
  readonly clientId?: string | undefined
  readonly kind?: Kind | undefined
  /** Includes the console and the commands that only look. */
  readonly withTools?: boolean | undefined
}

/**
 * Lets a test query which clients are connected, and what clients have done since the broker started or since `clear()`
 * or `reset()` was last called.
 */
export interface Activity {
  /** Resolves with what has happened until the call, oldest first, also on nodes that have been stopped or killed. */
  events<Kind extends EventKind = EventKind>(filter?: EventSelection<Kind>): Promise<SeenEvent<Kind>[]>
  /** Returns the last 100 requests for each combination of client id and API, oldest first. */
  requests<Api extends string = string>(filter?: RequestFilter<Api>): SeenRequest[]
  clients(): ConnectedClient[]
  /** Returns the last 1,000 group joins and rebalances, with their reasons. */
  groupEvents(groupId?: string): SeenGroupEvent[]
  producers(): SeenProducer[]
  /** Returns the transactional ids, each with its most recent transaction. */
  transactions(): SeenTransaction[]
}

/**
 * The broker's clock, which decides when records, group sessions and transactions expire. A test can set it forward.
 */
export interface TestClock {
  readonly now: Date
  /**
   * Sets the clock forward by a duration such as `90s` or `7d`, a number of milliseconds or a `Temporal.Duration`.
   * Sessions, transactions
   * and records that are then too old expire at once, and stalled followers that have lagged too long leave the ISR.
   * Resolves when retention and compaction have run.
   */
  advance(duration: string | Duration, options?: AdvanceOptions): Promise<void>
}

export interface AdvanceOptions {
  /**
   * If true, advancing the clock does not expire the sessions of group members; only records and transactions get
   * older.
   */
  readonly keepSessions?: boolean
}

export interface FindingsOptions {
  /**
   * The kinds of detected problems to leave out. For example, ignore `idle-members` if a group has spare consumers on
   * purpose.
   */
  readonly ignore?: readonly FindingKind[] | undefined
}

export interface ReadOptions {
  /**
   * Reads what compaction would leave: the newest record of each key in each partition, without deleted keys and without
   * records that have no key.
   */
  readonly latest?: boolean | undefined
}

export interface MessageWaitOptions extends WaitOptions, ReadOptions {
  /** When `waitForMessages` is called with a predicate, it waits until this many records match. The default is 1. */
  readonly count?: number
}

export interface GroupWaitOptions extends WaitOptions {
  /** The minimum number of members to wait for. The default is 1. */
  readonly members?: number
  /**
   * Declares the group as a service of the application. While it is gone, `waitForIdle` and `waitForNoLag` do not resolve,
   * unless the test has called `expectStop`. The declaration lasts until `reset` or `restore`.
   */
  readonly service?: boolean
}

export interface LagWaitOptions extends WaitOptions {
  /**
   * The topics to check for lag. The default is the topics to which the group's members subscribe. If the group has no
   * members, the default is the topics that it had last, and those for which it has committed offsets.
   */
  readonly topics?: readonly TopicName[]
}

export interface IdleWaitOptions extends WaitOptions {
  /**
   * The groups to wait for. Writes and transactions then count only in the topics that these groups read. The default
   * is every group that has members. With an empty list, only the writes and transactions of all topics count.
   */
  readonly groups?: readonly string[] | undefined
  /** Topics whose lag, writes and transactions do not count, such as a heartbeat. */
  readonly ignoreTopics?: readonly TopicName[] | undefined
  /** For how many milliseconds nothing may be written after the last commit: by default 100, or 0 if each service has `idle`. */
  readonly quietMs?: Duration | undefined
}

export interface ClearOptions extends WaitOptions {
  /** The topics to empty. The default is all but those of the broker, such as `_schemas`. */
  readonly topics?: readonly TopicName[] | undefined
}

export interface ResetOptions {
  /** If true, all nodes of a cluster are healed and started first, and the reset waits for full ISRs. */
  readonly nodes?: boolean | undefined
}

export type MessageTest = (message: StoredMessage) => unknown

export interface DecodeOptions {
  /** Asks for keys and values to be decoded with their schemas from the schema registry. */
  readonly decode: true
}

/** The data of a record to produce. A string is written as UTF-8, bytes as they are, and any other value as JSON. */
export type RecordData = string | Uint8Array | number | bigint | boolean | object | null

export interface RecordFields {
  readonly key?: RecordData | undefined
  /** The record's value, or null for a tombstone. */
  readonly value: RecordData
  /**
   * The record's headers, in one of two forms. The first is an object that maps each header name to its value, or to a
   * list of values if the header is repeated. The second is a list of all headers.
   */
  readonly headers?:
    | Readonly<Record<string, RecordData>>
    | readonly { readonly key: string; readonly value: RecordData }[]
    | undefined
  /** The record's timestamp. The default is the current real time. */
  readonly timestamp?: Time | undefined
  /**
   * The partition to write to. By default the topic's partitioner hashes the key, and a record without a key goes to
   * partition 0.
   */
  readonly partition?: number | undefined
  /** The schema registry subject whose latest schema is used to encode the key. */
  readonly keySubject?: string | undefined
  /**
   * A subject in the schema registry, such as `orders-value`. The record's value is encoded with the latest schema of
   * this subject.
   */
  readonly valueSubject?: string | undefined
  /** For Protobuf: the name of the key's message type. The default is the first message type in the schema. */
  readonly keyMessage?: string | undefined
  readonly valueMessage?: string | undefined
  /** The version of the key's subject. The default is the latest. */
  readonly keyVersion?: number | undefined
  readonly valueVersion?: number | undefined
  /** Encodes the key in this format, whatever the topic has. */
  readonly keyFormat?: PlainFormat | undefined
  readonly valueFormat?: PlainFormat | undefined
}

/** A record to produce. A plain string or byte array is shorthand for a record with that value and no key. */
export type RecordToProduce = RecordFields | string | Uint8Array

export interface PartitionWaitOptions extends WaitOptions {
  /** The id of the leader to wait for, or -1 to wait until there is none. Without `isr`, the default is any leader. */
  readonly leader?: number | undefined
  /** The ids of exactly the brokers that must be in sync, in any order. */
  readonly isr?: readonly number[] | undefined
}

/** The leader and the replicas of a partition, by the ids of their brokers. */
export interface PartitionState {
  readonly topic: string
  readonly partition: number
  /** -1 if the partition has no leader. */
  readonly leader: number
  readonly leaderEpoch: number
  readonly replicas: readonly number[]
  /** The in-sync replicas, in ascending order. */
  readonly isr: readonly number[]
}

export interface CommittedOffset {
  readonly topic: string
  readonly partition: number
  /** The offset of the next record that the group will read. */
  readonly offset: number
}

/** Lets a test inject faults, set the clock, and write, read and reset the data of a broker or a cluster. */
export interface TestControls {
  /** Injects faults, which make the broker fail selected requests, delay them or leave them unanswered. */
  readonly faults: Faults
  readonly clock: TestClock
  readonly activity: Activity
  /**
   * Returns the problems that were detected in the clients or the cluster, each with its evidence and what to change.
   */
  findings(options?: FindingsOptions): Promise<Finding[]>
  /**
   * Writes records with acks=all, and resolves with their partitions and offsets. Injected faults do not affect this
   * call. If any record is invalid, nothing is written.
   */
  produce(topic: string, records: readonly RecordToProduce[]): Promise<ProducedRecord[]>
  /** With a definition, `produce`, `messages` and `waitForMessages` are those of `topic(definition)`. */
  produce<Key, Value, Tombstones>(
    definition: TopicDefinition<Key, Value, Tombstones>,
    records: Parameters<TopicOfParts<Key, Value, Tombstones>['produce']>[0],
  ): Promise<ProducedRecord[]>
  // `Parameters` and `ReturnType` take the last signature.
  produce(topic: string, records: readonly RecordToProduce[]): Promise<ProducedRecord[]>
  /** Returns a topic whose values are written and read as objects. Nothing checks them against `Value`. */
  topic<Value = unknown>(name: string): TypedTopic<Value>
  // A name of the type `any` takes the first signature, so this one must not come first.
  /** Returns the topic of a result of `defineTopic`, with the types of its keys and values. */
  topic<Key, Value, Tombstones>(
    definition: TopicDefinition<Key, Value, Tombstones>,
  ): TopicOfParts<Key, Value, Tombstones>
  /** With a Standard Schema, such as one of Zod's, each value that is written or read must fit it. */
  topic<Input, Output>(name: string, schema: StandardSchema<Input, Output>): TypedTopic<Input, Output>
  /**
   * Returns a screen of text for a failed test: its likely cause, and what was written, received and committed since the
   * last `clear` or `reset`. The wording may change.
   */
  report(): Promise<string>
  /**
   * Returns all committed records of a topic. The records of different partitions are merged by timestamp, and the
   * records of each partition keep their order.
   */
  messages(topic: string): Promise<StoredMessage[]>
  messages(topic: string, options: ReadOptions & DecodeOptions): Promise<DecodedMessage[]>
  messages<Key, Value, Tombstones>(
    definition: TopicDefinition<Key, Value, Tombstones>,
    options?: ReadOptions,
  ): Promise<MessageOf<Key, Value, Tombstones>[]>
  messages(topic: string, options: ReadOptions): Promise<StoredMessage[]>
  /**
   * Waits for records in a topic. If `goal` is a number, resolves with all of the topic's records once there are at
   * least that many. If `goal` is a predicate, resolves with the matching records once there are `options.count` of
   * them. By default, the promise rejects after 10 seconds.
   */
  waitForMessages(
    topic: string,
    goal: number | ((message: DecodedMessage) => unknown),
    options: MessageWaitOptions & DecodeOptions,
  ): Promise<DecodedMessage[]>
  waitForMessages<Key, Value, Tombstones>(
    definition: TopicDefinition<Key, Value, Tombstones>,
    goal: number | ((message: MessageOf<Key, Value, Tombstones>) => unknown),
    options?: MessageWaitOptions,
  ): Promise<MessageOf<Key, Value, Tombstones>[]>
  waitForMessages(topic: string, goal: number | MessageTest, options?: MessageWaitOptions): Promise<StoredMessage[]>
  /**
   * Resolves when every member of a group has its partitions and its positions, so that it gets a record that is
   * written next. A member that does not fetch is given 2 seconds. By default, it rejects after 10 seconds.
   */
  waitForGroup(groupId: string, options?: GroupWaitOptions): Promise<GroupState>
  /** Says that a group may leave or die. The waits then do not miss it, until a new member joins it. */
  expectStop(groupId: string): Promise<void>
  /**
   * Waits until a group has consumed all records of its topics and committed its offsets, and resolves with those
   * offsets. By default it rejects after 10 seconds.
   */
  waitForNoLag(groupId: string, options?: LagWaitOptions): Promise<CommittedOffset[]>
  /**
   * Resolves when, at one moment, every group with members has committed all records of its topics, no transaction is
   * open, and each service of the fixture says that it is `idle`. Without that, nothing must have been written for a
   * short time. A group that `waitForGroup` has declared as a service must be running. By default it rejects after 10 seconds.
   */
  waitForIdle(options?: IdleWaitOptions): Promise<void>
  /**
   * Resolves when a partition has the given leader and ISR, and all live brokers know it. By default it rejects after 10
   * seconds.
   */
  waitForPartition(topic: TopicName, partition: number, options?: PartitionWaitOptions): Promise<PartitionState>
  /** Moves the leadership of a partition to the node `nodeId`, which must have a replica of the partition. */
  moveLeader(topic: TopicName, partition: number, nodeId: number): Promise<void>
  /**
   * Removes the records of topics while an application keeps running. Topics, schemas, members and producers stay, and
   * offsets go on counting. Also ends the faults and empties `activity`. It waits for open transactions.
   */
  clear(options?: ClearOptions): Promise<void>
  /**
   * Deletes topics, schemas, groups, open transactions and injected faults, and then recreates the schemas, topics and
   * initial records that were passed as options at startup. Also sets the broker's clock back to the real time.
   */
  reset(): Promise<void>
  /** With `nodes`, also brings back the nodes that a test has left down or isolated. */
  reset(options: ResetOptions): Promise<void>
  /**
   * Takes a snapshot of the topics, schemas, committed records and group offsets, so that `restore` can return to this
   * state. The snapshot is kept in memory, and its size limit is 256 MiB. Rejects if a transaction is open.
   */
  snapshot(name?: string): Promise<void>
  /**
   * Replaces all topics and groups with those of a snapshot. Records keep their offsets and timestamps. If the broker's
   * clock was ahead of real time when the snapshot was taken, the clock is set ahead by the same amount again.
   */
  restore(name?: string): Promise<void>
}

/** Interrupts a single broker. A cluster has the controls of its nodes instead. */
export interface BrokerControls {
  /**
   * Stops the broker and starts it again with its data and its ports, as `docker restart` does. Resolves when it serves
   * clients. Faults, the clock and pending waits outlast the restart.
   */
  restart(): Promise<void>
  /**
   * Makes the broker stop reading from and writing to its clients, as `docker pause` does. Connections stay open, and new
   * ones are accepted. The controls keep working, but `waitForIdle` resolves only after the pause.
   */
  pause(): Promise<void>
  /**
   * Ends the pause, and resolves when the broker has handled the writes that clients have sent meanwhile. `restart`,
   * `clear`, `reset`, `restore` and the end of a fixture's test end it too.
   */
  unpause(): Promise<void>
}

export type NodeRole = 'broker' | 'controller'

/** One node of a cluster that runs inside this process. */
export interface RunningNode {
  readonly id: number
  readonly roles: readonly NodeRole[]
  /** The port for clients. A node that is only a controller serves none, and has the port of its controller listener. */
  readonly port: number
  /** The bootstrap address, as `host:port`, of this node alone. */
  readonly bootstrapServers: string
  /** The URL of this node's schema registry, or undefined if the node runs no registry. */
  readonly schemaRegistryUrl: string | undefined
  readonly isRunning: boolean
  readonly isStalled: boolean
  /**
   * Stops the node as `kill -9` does, without flushing logs or handing over leadership. A later call to `start` reuses
   * the node's data and ports.
   */
  kill(): Promise<void>
  /** Stops the node cleanly, after it has handed over leadership. */
  stop(): Promise<void>
  /**
   * Restarts the node after `kill` or `stop`, and resolves once it serves clients and is in the ISRs that it can
   * join. While no majority of the controllers runs, it resolves at once, and the start that completes the majority waits
   * for this node too. Rejects if the node is already running.
   */
  start(): Promise<void>
  /** Cuts this node's connections to all other nodes. Clients can still reach this node. */
  isolate(): void
  /** Reconnects the node to the other nodes at once after `isolate`, and resolves when it is in sync. It never rejects. */
  heal(): Promise<void>
  /**
   * Makes this broker stop fetching as a follower. It stays alive, and leads its own partitions. Once it lacks a record,
   * it leaves the ISR after `replica.lag.time.max.ms`, which `clock.advance` shortens.
   */
  stall(): Promise<void>
  /** Lets the broker fetch again after `stall`, and resolves when it is in sync. A restart, `clear`, `reset` and `restore` release it too. */
  release(): Promise<void>
}
