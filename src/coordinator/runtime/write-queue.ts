import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Clock, Timer, Timers } from '../../base/time.ts'
import {
  BATCH_HEADER_BYTES,
  encodeBatch,
  MAX_MERGED_BYTES,
  mergeLimitOf,
  recordSizeBound,
  sizeBound,
  type TimedRecord,
} from './batches.ts'
import type { BatchRules, EncodedRecord, TransactionProof } from './ports.ts'
import type { Timeline } from './timeline.ts'

export interface WriteQueueOptions {
  clock: Clock
  timers: Timers
  /**
   * How long a batch waits for more writes. With 0 or less it waits until the end of the current turn of the event
   * loop.
   */
  lingerMs: number
  rules: () => BatchRules
  /** Time after which pending responses fail with REQUEST_TIMED_OUT. */
  writeTimeoutMs: number
  /** Appends a batch to the partition's log, and resolves when the batch is committed. See `CoordinatorLog.append`. */
  append: (batch: Buffer, proof?: TransactionProof) => Promise<void>
  /** Called when a batch has been committed, before the responses that wait for it are sent. */
  onCommitted: () => void
  /**
   * Called when a batch could not be written to the log, after its changes to the in-memory state have been rolled
   * back.
   */
  onReverted: (code: ErrorCode) => void
  /**
   * Called when an append has failed with an unknown outcome: the batch may or may not have been written to the log.
   */
  onUnknown: (code: ErrorCode) => void
}

/** A callback that receives NONE when a batch is committed, or the error code if the write fails. */
type Settle = (code: ErrorCode) => void

interface Batch {
  readonly records: TimedRecord[]
  /** An already encoded batch. If it is set, it is appended instead of the collected records. */
  readonly encoded: { readonly bytes: Buffer; readonly proof: TransactionProof | undefined } | undefined
  /**
   * The size of the batch in bytes, including its header. This number is exact for a batch that is already encoded. For
   * other batches, the number is an upper bound on the uncompressed size.
   */
  bytes: number
  waiting: Settle[]
  /**
   * The timer for the batch's write timeout. The timer runs while the batch is queued, and while any request is waiting
   * for the batch to be committed.
   */
  timeout: Timer | undefined
}

/**
 * Limits the number and total size of the batches that have been appended to one partition but are not committed yet.
 * Further batches stay queued until earlier ones are committed.
 */
export const IN_FLIGHT_LIMITS = { batches: 1000, bytes: 16 * 1024 * 1024 } as const
/** If an append fails with one of these errors, the batch may or may not have been written to the log. */
const UNKNOWN_OUTCOME: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.UNKNOWN_SERVER_ERROR,
])

/**
 * The append errors that concern only one producer's transaction. After such an error, the log can still accept batches
 * from other producers.
 */
const OF_PRODUCER: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.TRANSACTION_COORDINATOR_FENCED,
])

/**
 * Collects the writes to one partition of a coordinator's topic into batches, and appends them.
 *
 * As in Apache Kafka, a batch is appended without waiting for the batches before it to be committed. Its changes to the
 * in-memory state are recorded in an undo log (see Timeline) until the high watermark has passed the batch.
 *
 * Later writes may depend on earlier ones. So if the log refuses a batch, or the batch times out before it can be
 * appended, that batch and all later ones are reverted and never written. The batches before it are not affected.
 */
export class WriteQueue {
  readonly #options: WriteQueueOptions
  readonly #timeline: Timeline
  /** Batches that are in the log but not committed, oldest first. */
  readonly #inFlight: Batch[] = []
  #bytesInFlight = 0
  /** Batches that have not been appended, oldest first. Only the newest batch may still accept records. */
  readonly #queued: Batch[] = []
  #open = false
  #flushPlanned = false
  #closed = false

  constructor(timeline: Timeline, options: WriteQueueOptions) {
    this.#timeline = timeline
    this.#options = options
  }

  /** Returns how many records from `start` on fit into one batch, whatever compression makes of them. */
  fitting(records: readonly EncodedRecord[], start = 0): number {
    const limit = mergeLimitOf(this.#options.rules())
    let bytes = BATCH_HEADER_BYTES
    for (let i = start; i < records.length; i++) {
      bytes += recordSizeBound(records[i]!)
      if (bytes > limit) return i - start
    }
    return records.length - start
  }

  /**
   * Queues records to be appended to the log, all in the same batch.
   * @param replay called immediately, to apply the records to the in-memory state. The changes are rolled back if the
   *   append fails.
   */
  write(records: readonly EncodedRecord[], settle: Settle | undefined, replay: () => void): void {
    const bytes = sizeBound(records)
    const batch = this.#batchFor(bytes)
    batch.bytes += bytes
    const timestamp = this.#options.clock.wallMs()
    for (const { key, value } of records) batch.records.push({ key, value, timestamp })
    if (settle) batch.waiting.push(settle)
    replay()
    this.#plan()
  }

  /** Queues an already encoded batch, which is appended on its own. Only a transactional one has a proof. */
  writeAlone(bytes: Buffer, proof: TransactionProof | undefined, settle: Settle | undefined, replay: () => void): void {
    const batch = this.#begin({ bytes, proof })
    if (settle) batch.waiting.push(settle)
    replay()
    this.#plan()
  }

  /** Calls `settle` when all earlier writes have been committed. If no write is pending, calls it immediately. */
  afterWrites(settle: Settle): void {
    const newest = this.#queued.at(-1) ?? this.#inFlight.at(-1)
    if (!newest) {
      settle(ErrorCode.NONE)
      return
    }
    newest.waiting.push(settle)
    newest.timeout ??= this.#startTimeout(newest)
  }

  /**
   * Drops all pending batches, and fails the waiting requests with `code`. The changes that those batches made to the
   * in-memory state are not rolled back.
   */
  close(code: ErrorCode): void {
    this.#closed = true
    for (const batch of [...this.#takeInFlight(), ...this.#takeQueued()]) settleAll(batch, code)
  }

  #batchFor(bytes: number): Batch {
    const newest = this.#open ? this.#queued.at(-1) : undefined
    return newest && newest.bytes + bytes <= mergeLimitOf(this.#options.rules()) ? newest : this.#begin(undefined)
  }

  #begin(encoded: Batch['encoded']): Batch {
    const bytes = encoded?.bytes.length ?? BATCH_HEADER_BYTES
    const batch: Batch = { records: [], encoded, bytes, waiting: [], timeout: undefined }
    batch.timeout = this.#startTimeout(batch)
    this.#timeline.begin()
    this.#queued.push(batch)
    this.#open = encoded === undefined
    return batch
  }

  #startTimeout(batch: Batch): Timer {
    return this.#options.timers.after(this.#options.writeTimeoutMs, () => {
      if (!this.#queued.includes(batch)) settleAll(batch, ErrorCode.REQUEST_TIMED_OUT)
      // The timeout fired before the batch was due to be flushed, because of a clock jump or a very long linger time.
      // The batch is not stuck, so give it more time.
      else if (this.#canAppend) batch.timeout = this.#startTimeout(batch)
      else this.#revert(this.#takeQueued(), ErrorCode.REQUEST_TIMED_OUT)
    })
  }

  get #canAppend(): boolean {
    const hasRoom = this.#inFlight.length < IN_FLIGHT_LIMITS.batches && this.#bytesInFlight < IN_FLIGHT_LIMITS.bytes
    return hasRoom && this.#queued.length > 0 && !this.#closed
  }

  #plan(): void {
    if (this.#flushPlanned || !this.#canAppend) return
    this.#flushPlanned = true
    const flush = () => {
      this.#flushPlanned = false
      this.#flush()
    }
    const { lingerMs, timers } = this.#options
    if (lingerMs > 0 && this.#queued.length === 1 && this.#open) timers.after(lingerMs, flush)
    else timers.soon(flush)
  }

  /** Appends the queued batches, and yields to the event loop after every MAX_MERGED_BYTES. */
  #flush(): void {
    for (let bytes = 0; bytes < MAX_MERGED_BYTES && this.#canAppend;) {
      const batch = this.#queued[0]!
      bytes += batch.bytes
      if (!this.#append(batch)) break
    }
    this.#plan()
  }

  /** Appends the oldest queued batch. Returns false if the log has refused it. */
  #append(batch: Batch): boolean {
    const { append, rules } = this.#options
    const { bytes, proof } = batch.encoded ?? { bytes: encodeBatch(batch.records, rules()) }
    try {
      append(bytes, proof).then(
        () => this.#committed(batch),
        (error) => {
          if (this.#inFlight.includes(batch))
            this.#failed(error, () => [...this.#takeInFlight(), ...this.#takeQueued()])
        },
      )
    } catch (error) {
      this.#failed(error, () => this.#takeQueued())
      return false
    }
    this.#queued.shift()
    if (this.#queued.length === 0) this.#open = false
    this.#inFlight.push(batch)
    this.#bytesInFlight += batch.bytes
    return true
  }

  /**
   * Called when the high watermark has passed a batch. Marks that batch and all earlier ones as committed, and sends
   * their responses.
   */
  #committed(newest: Batch): void {
    while (this.#inFlight.includes(newest)) {
      const batch = this.#inFlight.shift()!
      this.#bytesInFlight -= batch.bytes
      this.#timeline.commitOldest()
      this.#options.onCommitted()
      settleAll(batch, ErrorCode.NONE)
    }
    this.#plan()
  }

  /**
   * Handles a failed append. There are two cases:
   * - The batch was certainly not written: dequeue the affected batches with `takeLost`, and roll them back.
   * - It may have been written: roll nothing back, and report the unknown outcome.
   */
  #failed(error: unknown, takeLost: () => Batch[]): void {
    const code = error instanceof ProtocolError ? error.code : ErrorCode.UNKNOWN_SERVER_ERROR
    if (UNKNOWN_OUTCOME.has(code)) this.#options.onUnknown(code)
    else this.#revert(takeLost(), code)
  }

  /**
   * Rolls back the in-memory changes of the newest uncommitted batches, and fails the requests that wait for them.
   * @param batches the failed batch and every batch after it
   * @param code the failed batch's error
   */
  #revert(batches: readonly Batch[], code: ErrorCode): void {
    this.#timeline.revert(batches.length)
    // Only the first batch has failed. The others are reverted because they may depend on it. A producer-specific error
    // such as INVALID_PRODUCER_EPOCH would be wrong for them, so they get a retriable error instead.
    const others = OF_PRODUCER.has(code) ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : code
    this.#options.onReverted(others)
    for (const [index, batch] of batches.entries()) settleAll(batch, index === 0 ? code : others)
  }

  #takeInFlight(): Batch[] {
    this.#bytesInFlight = 0
    return this.#inFlight.splice(0)
  }

  #takeQueued(): Batch[] {
    this.#open = false
    return this.#queued.splice(0)
  }
}

function settleAll(batch: Batch, code: ErrorCode): void {
  batch.timeout?.cancel()
  batch.timeout = undefined
  const waiting = batch.waiting
  batch.waiting = []
  for (const settle of waiting) settle(code)
}
