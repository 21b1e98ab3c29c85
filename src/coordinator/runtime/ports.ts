import type { ErrorCode } from '../../../protocol/errors.ts'
import type { Spender } from '../../base/budgets/spenders.ts'

/**
 * The internal topic in which a coordinator stores its state. The code in `src/node` implements this interface on top
 * of the replica manager.
 */
export interface CoordinatorLog {
  /**
   * Appends one v2 batch as leader, like a produce request with acks=all but without a timeout. The batch is in the log
   * as soon as this method returns. The promise resolves when the high watermark has passed the batch.
   *
   * If the promise rejects with REQUEST_TIMED_OUT, NOT_ENOUGH_REPLICAS_AFTER_APPEND or an unexpected exception, the
   * batch may still be in the log, so the coordinator must reload the partition. Other error codes normally mean that
   * this node is no longer the leader.
   *
   * @param proof for a transactional batch, shows that this partition is part of the transaction (see `verify`).
   * @throws ProtocolError synchronously, if the log refuses to append the batch.
   */
  append(partition: number, batch: Buffer, proof?: TransactionProof): Promise<void>
  /**
   * Returns what the current config of the partition demands of a batch.
   * @param codec the coordinator's own codec, which the topic's compression.type may overrule
   */
  rulesOf(partition: number, codec: number): BatchRules
  /**
   * Checks the producer of a batch as `append` would, without appending the batch. Returns NONE if the log accepts the
   * producer, and otherwise the error code.
   */
  refusalOf(partition: number, batch: Buffer, proof: TransactionProof): ErrorCode
  /**
   * Asks the transaction coordinator whether the partition is part of a client's transaction (KIP-890). Called before
   * the transaction's records are written.
   */
  verify(partition: number, write: TransactionalWrite): Promise<Verified>
  /**
   * Reads the partition from its log start offset to its log end offset. Each buffer holds one or more whole batches.
   */
  read(partition: number): AsyncIterable<Buffer>
}

export interface BatchRules {
  /** The size limit of a batch, after compression. */
  readonly maxBytes: number
  /** The id of the compression codec, as in a batch's attributes. 0 means no compression. */
  readonly codec: number
  readonly level?: number | undefined
}

/** Tells a coordinator which partitions of its internal topic this node leads. */
export interface Leadership {
  /** Returns whether this node serves the partition, or is loading it. */
  isElected(partition: number): boolean
  /** Loads the state of a partition that this node leads. Resolves when loading has either finished or failed. */
  onElection(partition: number, leaderEpoch: number): Promise<void>
  /**
   * Unloads the state of a partition that this node no longer leads. `leaderEpoch` is omitted if the partition was
   * deleted.
   */
  onResignation(partition: number, leaderEpoch?: number): void
}

/** Describes a write to the coordinator's internal topic that is part of a client's transaction. */
export interface TransactionalWrite {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  /**
   * What the transaction coordinator is asked to do before the write (KIP-890):
   * - `verify` checks that the client has added the partition to the transaction.
   * - `verify abortable` does the same, for clients that understand the error TRANSACTION_ABORTABLE.
   * - `add` adds the partition to the transaction.
   */
  readonly operation: 'verify' | 'verify abortable' | 'add'
}

interface Verified {
  readonly errorCode: ErrorCode
  readonly proof: TransactionProof
}

/** The extra data that the log needs in order to validate a transactional batch before appending the batch. */
export interface TransactionProof {
  /**
   * An opaque token from `CoordinatorLog.verify`, which proves that this partition is part of the client's transaction.
   * Commit and abort markers need none.
   */
  readonly verification?: unknown
  /** The transaction version (KIP-1228). It is set if the batch is an end marker. */
  readonly transactionVersion?: number
}

/** Describes the commit or abort marker that ends a producer's transaction in a partition. */
export interface EndMarker extends TransactionalProducer {
  readonly isCommit: boolean
  /** The epoch of the transaction coordinator. Transaction markers from a former coordinator are refused. */
  readonly coordinatorEpoch: number
  /** The transaction version that the marker is written with (KIP-1228). */
  readonly transactionVersion: number
}

/** Encoded record; a null value is a tombstone. */
export interface EncodedRecord {
  key: Buffer
  value: Buffer | null
}

export interface RecordCodec<Record> {
  encode(record: Record): EncodedRecord
  /** Decodes a record. Returns undefined for an unknown record type, and the record is then skipped. */
  decode(key: Buffer, value: Buffer | null): Record | undefined
}

/**
 * Identifies the producer of a transactional batch. The records of such a batch take effect only when the transaction
 * is committed.
 */
export interface TransactionalProducer {
  readonly producerId: number
  readonly producerEpoch: number
}

/** Tells where a replayed record is in the log, and to which transaction it belongs. */
export interface RecordOrigin {
  /**
   * A number that increases in log order. For a record loaded from the log, the number is the record's offset. A record
   * written after loading gets its number from a counter, so the number may differ from the offset.
   */
  readonly position: number
  /** The producer, if the record belongs to an open transaction. */
  readonly producer: TransactionalProducer | undefined
}

/** The result of a coordinator operation: the records to write, and the response to send. */
export interface Outcome<Record, Response> {
  /**
   * The records to write. They go into a single batch unless `isDivisible` is set. The runtime applies the records to
   * the in-memory state at once, without waiting until they are committed.
   */
  readonly records: readonly Record[]
  /**
   * The response, which is sent when the records are committed. If there are no records, the response is sent when all
   * earlier writes are committed.
   */
  readonly response: Response
  /** Whether the records may be written in several batches. */
  readonly isDivisible?: boolean
  /**
   * The transactional producer, which is set if the records belong to a client's transaction. Such records get a batch
   * of their own, and that batch is never split.
   */
  readonly producer?: TransactionalProducer & { readonly proof: TransactionProof }
  /**
   * A callback that runs once, when the write has ended. It receives NONE if the records were committed, and otherwise
   * the error code. If the records did not reach the log, their changes to the state have already been rolled back. The
   * callback may return further records to write.
   */
  readonly settled?: (code: ErrorCode) => Outcome<Record, void> | undefined
}

/**
 * A coordinator's in-memory state for one partition of its internal topic. It has two parts:
 * - Durable state is built from the partition's records, and changes only in `replay` and `endTransaction`. Keep it in
 *   maps backed by the partition's undo log (`Timeline`), so that changes can be rolled back.
 * - Transient state, such as waiting requests, exists only on the leader and is changed directly.
 */
export interface CoordinatorState<Record> {
  replay(record: Record, origin: RecordOrigin): void
  /**
   * Called before records are written. Returns an error code if they would exceed a memory or size limit, and otherwise
   * NONE.
   */
  refusalOf?(records: readonly Record[], isInTransaction: boolean, client?: Spender): ErrorCode
  /** Called for the end marker of a transaction. */
  endTransaction(producer: TransactionalProducer, committed: boolean): void
  /**
   * Called after the whole log has been replayed and before the first request is served. The implementation starts its
   * timers here.
   */
  loaded(): void
  /**
   * Called each time that this node is elected leader of the partition. This includes the re-election of a node that is
   * already the leader, in which case the partition is not loaded again.
   */
  elected?(): void
  /**
   * Called when a write has failed and its records were rolled back or refused. State that is built from records is
   * restored automatically. Use this hook to clean up anything else that depended on the write, such as waiting
   * requests.
   */
  reverted(code: ErrorCode): void
  /** Called each time that records are committed, before their responses are sent. */
  committed?(): void
  /**
   * Called when the coordinator unloads this partition's state, after the state's timers have been cancelled. The
   * implementation must answer all waiting requests with the error `code`.
   */
  unloaded(code: ErrorCode): void
}

/**
 * The timers of one coordinator partition, identified by name. When a timer fires, it runs an operation that can write
 * records.
 */
export interface ShardTimers<Record> {
  /** Runs `operation` after the delay. Replaces a timer of the same name. */
  schedule(name: string, delayMs: number, operation: () => Outcome<Record, void>): void
  has(name: string): boolean
  cancel(name: string): void
}
