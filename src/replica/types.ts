import type { ErrorCode } from '../../protocol/errors.ts'
import type { Int64 } from '../../protocol/records/integers.ts'
import type { Spender } from '../base/budgets/spenders.ts'
import type { AcceptsRange, FileRange } from '../base/chunks.ts'
import type { ClientConnection } from '../base/request.ts'
import type { AppendInfo } from '../log/operations/append/append.ts'
import type { Verification } from '../log/state/producers/verifications.ts'
import type { Partition } from './partition.ts'

export type { ProducerEntry } from '../log/state/producers/producer-entry.ts'

/** The leader of a partition, as far as this broker knows (KIP-951). The leader id is -1 if there is no leader. */
export interface CurrentLeader {
  leaderId: number
  leaderEpoch: number
}

/**
 * Identifies a partition in a request. If the request gives a topic name, `topicId` is ZERO_UUID. If the request gives
 * a topic id that this broker does not know, `topic` is ''.
 */
export interface PartitionName {
  topic: string
  topicId: string
  partition: number
}

/** An append from a Produce request or a coordinator. */
export interface AppendRequest {
  /** The producer's acks: -1, 0 or 1. Other values are rejected. */
  acks: number
  /** How long an append with acks=-1 waits for replication, in milliseconds. */
  timeoutMs: number
  /**
   * Whether the batches come from a client or from a coordinator. Sequence numbers are checked only in batches from
   * clients.
   */
  origin: 'client' | 'coordinator'
  /**
   * The version of the Produce request. When a coordinator appends its own records, the version has only one effect: it
   * decides whether an error names the partition's current leader.
   */
  apiVersion: number
  /** The sender of a Produce request, to which new producer ids are charged. */
  client?: Spender
  /** The producer's transactional id. It is set if a client sends batches of a transaction. */
  transactionalId?: string | undefined
  /** The transaction version (KIP-1228), which is given when the records are transaction markers. */
  transactionVersion?: number | undefined
  entries: readonly ProduceEntry[]
  /**
   * Called with the duration of any work that the broker defers to a later turn of the event loop, such as
   * decompressing this request's batches.
   */
  onLaterWork?: ((durationMs: number) => void) | undefined
  /** Called if the append has to wait for followers. It no longer needs the records of its entries by then. */
  onWaiting?: (() => void) | undefined
  onAppend?: AppendListener | undefined
  /** The connection of a Produce request. Coordinators have none. */
  connection?: Pick<ClientConnection, 'holdProduce' | 'isOpen' | 'library' | 'remote'> | undefined
}

export interface ProduceEntry extends PartitionName {
  /**
   * The records to append. In Produce v3 and later they are exactly one batch (magic 2), and in older versions a
   * message set. The log keeps the buffer and modifies it.
   */
  records: Buffer
  /** If this is set and differs from the log end offset, the append fails with OFFSET_OUT_OF_RANGE. */
  expectedOffset?: number
  /**
   * For a transactional batch: proof that the transaction coordinator has confirmed that this partition is part of the
   * transaction (KIP-890).
   */
  verification?: Verification | null | undefined
}

/**
 * A listener that is called before a follower removes its records from `offset` on. The follower removes them because
 * its leader's log does not have them.
 */
export type DivergenceListener = (follower: Partition, offset: number) => void

/**
 * A listener that is called when a leader has appended `records`, or has recognized them as a duplicate of an earlier
 * batch.
 */
export type AppendListener = (leader: Partition, records: Buffer, info: AppendInfo) => void

export interface ProduceResult extends PartitionName {
  errorCode: ErrorCode
  /** The offset of the first record, or -1 after an error. A duplicate batch gets the offset of the original. */
  baseOffset: number
  logAppendTimeMs: number
  logStartOffset: number
  recordErrors: readonly RecordError[]
  errorMessage: string | null
  /** The current leader, which is set if the error is NOT_LEADER_OR_FOLLOWER. */
  currentLeader?: CurrentLeader
}

/** The error for one invalid record. The record is identified by its position in the batch (KIP-467). */
interface RecordError {
  batchIndex: number
  message: string | null
}

/** Fields of a Fetch request that apply to all partitions. */
export interface FetchRequest {
  /** True if another broker asks for a copy of records that it cannot trust. */
  isRepair?: boolean
  /** The monotonic time until which tiered storage is waited for, if the read is part of a larger request. */
  remoteDeadlineMs?: number | undefined
  /** Broker id of a follower; -1 for consumers, -2 for debugging tools. */
  replicaId: number
  /** Broker epoch of a follower (KIP-903); -1 or absent if unknown. */
  replicaEpoch?: number
  maxWaitMs: number
  minBytes: number
  /**
   * The request's max_bytes. Versions before v3 have no such field, and get 2147483647. The value is not yet capped at
   * the broker's `fetch.max.bytes`.
   */
  maxBytes: number
  /** The isolation level: 0 means read_uncommitted, and 1 means read_committed. */
  isolationLevel: number
  apiVersion: number
  /** Rack of the consumer; '' if not sent (KIP-392). */
  rackId?: string
  /**
   * Given the size of the fetched records, returns whether to send them with sendfile. If so, the fetch returns a range
   * of the segment file instead of a buffer. Without this callback, the fetch always returns buffers.
   */
  acceptsRange?: AcceptsRange | undefined
  /** The connection of a consumer, which shares time and memory with all others. */
  consumer?: Pick<ClientConnection, 'resume'> | undefined
  /** Called when the request begins to wait, with a function that ends the wait. */
  onParked?: ((end: () => void) => void) | undefined
}

export interface FetchPartition extends PartitionName {
  fetchOffset: number
  /** Leader epoch that the client knows; -1 if it is not to be checked. */
  currentLeaderEpoch: number
  /**
   * The leader epoch of the follower's last record. The leader uses it to detect that the two logs diverge. The value
   * -1 skips that check.
   */
  lastFetchedEpoch: number
  /** The follower's log start offset; -1 for consumers. */
  logStartOffset: number
  partitionMaxBytes: number
  /** In an incremental fetch: the high watermark that the session last sent to the client. */
  sentHighWatermark?: number
  /** In an incremental fetch: the log start offset that the session last sent to the client. */
  sentLogStartOffset?: number
}

export interface FetchPartitionResult extends PartitionName {
  errorCode: ErrorCode
  /** The partition's high watermark, or -1 after an error. */
  highWatermark: number
  lastStableOffset: number
  logStartOffset: number
  /**
   * The aborted transactions among the returned records, for read_committed consumers. Null for all other fetches,
   * after an error, and when the first batch was too large to return.
   */
  abortedTransactions: readonly AbortedTransaction[] | null
  /** The replica that the consumer should read from instead, or -1 for none. */
  preferredReadReplica: number
  /**
   * The fetched records, as consecutive slices of the stored batches. The caller must release them with `giveBack`, so
   * that their memory can be reused.
   */
  records: readonly (Buffer | FileRange)[]
  divergingEpoch?: { epoch: number; endOffset: number }
  /** Tells another replica that the topic once was compacted, which its config no longer says (ADR 14). */
  compactedTo?: number
  /** The current leader, which is set if the error is NOT_LEADER_OR_FOLLOWER or FENCED_LEADER_EPOCH. */
  currentLeader?: CurrentLeader
}

interface AbortedTransaction {
  producerId: number
  firstOffset: number
}

export interface ListOffsetsRequest {
  connection?: Pick<ClientConnection, 'resume'>
  /** If positive, the limit for a search in tiered storage. */
  timeoutMs?: number
  replicaId: number
  isolationLevel: number
  apiVersion: number
}

export interface ListOffsetsEntry {
  topic: string
  partition: number
  currentLeaderEpoch: number
  /** The timestamp to look up, in milliseconds, or a value of SPECIAL_TIMESTAMP. */
  timestamp: Int64
  /** The most offsets to return. Only ListOffsets v0 has this field. */
  maxNumOffsets?: number | undefined
}

export interface ListOffsetsResult {
  topic: string
  partition: number
  errorCode: ErrorCode
  timestamp: Int64
  offset: number
  leaderEpoch: number
  /** The offsets for ListOffsets v0, newest first. */
  oldStyleOffsets: readonly number[]
}

export interface EpochEndEntry {
  topic: string
  partition: number
  currentLeaderEpoch: number
  leaderEpoch: number
}

export interface EpochEndResult {
  topic: string
  partition: number
  errorCode: ErrorCode
  leaderEpoch: number
  endOffset: number
}

/**
 * Returns the offset up to which a test has cleared a partition. A consumer below it reads on from there: after
 * OFFSET_OUT_OF_RANGE it would jump to the end, and miss the records of the next test.
 */
export type ClearedOffsetOf = (partition: { readonly topicId: string; readonly index: number }) => number | undefined

export interface DeleteRecordsEntry {
  topic: string
  partition: number
  /** Records below this offset are deleted; -1 stands for the high watermark. */
  offset: number
}

export interface DeleteRecordsResult {
  topic: string
  partition: number
  errorCode: ErrorCode
  /** Lowest log start offset of the live replicas; -1 on error. */
  lowWatermark: number
}

/** A request to move this broker's replica of a partition to the log directory with the absolute path `dir`. */
export interface WantedDirectory {
  topic: string
  partition: number
  dir: string
}

/** In place of the high watermark, this tells a repair that the records come from a half-copied log (ADR 45). */
export const HALF_COPIED = -2
