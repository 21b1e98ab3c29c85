import { EncodeError, ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { encodeMetadataRecord, type MetadataRecord } from '../../protocol/metadata/index.ts'
import type { Offset } from '../base/brand.ts'
import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import { Scheduler } from '../base/scheduling/scheduler.ts'
import { MetadataDelta } from '../metadata/delta.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { ControllerCounters } from './metrics.ts'
import {
  type Access,
  type ConfigRules,
  type Decision,
  type DecisionConfig,
  type DecisionContext,
  FULL_ACCESS,
  MAX_BATCH_BYTES,
  MAX_RECORDS,
  type RecordLog,
} from './ports.ts'

export interface DecisionLogOptions {
  readonly image: MetadataImage
  readonly log: RecordLog
  readonly rules: ConfigRules
  /** True if this node keeps its logs on a file system with case-insensitive file names. */
  readonly ignoresCase?: boolean | undefined
  readonly config: DecisionConfig
  readonly system: Pick<System, 'timers' | 'random'>
  readonly logger: Logger
  readonly counters: ControllerCounters
  /**
   * Called once if an append to the metadata log fails while this controller is active. The controller cannot run any
   * more operations after that.
   */
  readonly onFault: (cause: unknown) => void
  /** Called if a controller operation throws an unexpected error. */
  readonly onUnexpectedError?: () => void
}

/**
 * Runs the controller's operations in the order in which they are called. An operation's records are appended to the
 * log and applied to the metadata image at once, so the next operation already sees them. Only the response waits until
 * the records are committed.
 */
export class DecisionLog {
  readonly #options: DecisionLogOptions
  #image: MetadataImage
  /**
   * The most recent append to the metadata log. Even an operation that writes no records waits until this append is
   * committed, since the operation's response may depend on records that are not committed yet.
   */
  #lastAppend: Promise<unknown> = Promise.resolve()
  #active = true
  #collected: MetadataRecord[] | undefined
  /** The reject callbacks of the operations that are waiting for a commit. */
  readonly #waiting = new Set<() => void>()

  constructor(options: DecisionLogOptions) {
    this.#options = options
    this.#image = options.image
  }

  /** The metadata image with all records that this controller has appended, committed or not. */
  get image(): MetadataImage {
    return this.#image
  }

  /** Throws a ProtocolError with NOT_CONTROLLER if this node is no longer the active controller. */
  ensureActive(): void {
    if (!this.#active) throw new ProtocolError(ErrorCode.NOT_CONTROLLER)
  }

  /** Makes all pending and future operations fail with NOT_CONTROLLER. */
  deactivate(): void {
    this.#active = false
    for (const cancel of [...this.#waiting]) cancel()
  }

  /**
   * Runs one controller operation. Calls `decide`, which returns records and a response. Appends the records, waits
   * until they are committed, and resolves with the response. `access` holds the client's permissions. The default
   * permits everything, and is meant for operations that the broker starts itself.
   */
  async run<Response>(
    decide: (context: DecisionContext) => Decision<Response>,
    access: Access = FULL_ACCESS,
  ): Promise<Response> {
    this.ensureActive()
    this.#options.counters.operationsStarted++
    const { log, rules, ignoresCase, config, system } = this.#options
    const context = { random: system.random, config, rules, ignoresCase, access, nextOffset: log.nextOffset }
    const response = this.#resignOnError(() => this.#write(decide(context)))
    await this.#committed(this.#lastAppend)
    return response
  }

  /** Starts an operation, and also returns the records that it has appended before its first wait. */
  withRecords<Response>(start: () => Response): { response: Response; records: readonly MetadataRecord[] } {
    const records: MetadataRecord[] = []
    this.#collected = records
    try {
      return { response: start(), records }
    } finally {
      this.#collected = undefined
    }
  }

  /** Appends the records of an operation, and returns the operation's response. */
  #write<Response>({ records, response, mayBeSplit, onAppended }: Decision<Response>): Response {
    const batches = batchesOf(records)
    // Refuse an operation that is too large, before any of its records are appended. Appending several batches is not
    // atomic, so it is allowed only for operations that set `mayBeSplit`.
    const isRefused = (batches.length > 1 && !mayBeSplit) || batches.some((batch) => sizeOf(batch) > MAX_BATCH_BYTES)
    if (isRefused) throw new ProtocolError(ErrorCode.POLICY_VIOLATION)
    if (batches.length > 0) this.#lastAppend = this.#append(batches)
    if (this.#collected) for (const record of records) this.#collected.push(record)
    onAppended?.()
    return response
  }

  /**
   * Runs `work`, and rethrows its errors. A ProtocolError is an expected failure. Any other error may have corrupted the
   * controller's state, so the controller resigns.
   */
  #resignOnError<Result>(work: () => Result): Result {
    try {
      return work()
    } catch (error) {
      if (error instanceof ProtocolError) throw error
      this.#options.logger.error('unexpected error in the controller; resigning leadership', { error })
      this.#options.onUnexpectedError?.()
      throw error
    }
  }

  /**
   * Waits until the records of `append` are committed. Rejects with NOT_CONTROLLER if this node stops being the active
   * controller during the wait, or its log fails, because it then cannot know whether the records will be committed.
   */
  #committed(append: Promise<unknown>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const cancel = () => {
        this.#waiting.delete(cancel)
        reject(new ProtocolError(ErrorCode.NOT_CONTROLLER))
      }
      this.#waiting.add(cancel)
      append.then(resolve, cancel).finally(() => this.#waiting.delete(cancel))
    })
  }

  /**
   * Applies records to the metadata image and appends them to the log, synchronously, so that the next operation sees
   * all of them.
   */
  #append(batches: readonly (readonly MetadataRecord[])[]): Promise<unknown> {
    const appends: Promise<Offset>[] = []
    for (const batch of batches) {
      const delta = new MetadataDelta(this.#image)
      for (const record of batch) delta.replay(record)
      const { log } = this.#options
      this.#image = delta.apply(log.nextOffset + batch.length - 1, this.#image.epoch)
      appends.push(log.append(batch))
    }
    const all = Promise.all(appends)
    all.catch((cause) => this.#fault(cause))
    return all
  }

  #fault(cause: unknown): void {
    if (!this.#active) return
    this.#active = false
    this.#options.onFault(cause)
  }

  /**
   * Limits the wait for an operation. If the operation has not finished after `timeoutMs`, the returned promise
   * resolves with a REQUEST_TIMED_OUT response. The operation itself continues.
   */
  async withTimeout<Response extends object>(
    timeoutMs: number,
    response: Promise<Response>,
    refuse: (errorCode: ErrorCode) => Response,
  ): Promise<Response> {
    const inTime = await new Scheduler(this.#options.system.timers).atMost(timeoutMs, response)
    if (inTime !== undefined) return inTime
    this.#options.counters.operationsTimedOut++
    return refuse(ErrorCode.REQUEST_TIMED_OUT)
  }
}

const batchesOf = (records: readonly MetadataRecord[]): (readonly MetadataRecord[])[] =>
  Array.from({ length: Math.ceil(records.length / MAX_RECORDS) }, (_, i) =>
    records.slice(i * MAX_RECORDS, (i + 1) * MAX_RECORDS),
  )

/**
 * Returns the size of a batch in bytes.
 * @throws ProtocolError INVALID_REQUEST if a record cannot be encoded. A client can cause this by sending a string that
 * is not valid UTF-8. Such a string grows when it is decoded, and may then exceed the protocol's maximum string length.
 */
function sizeOf(batch: readonly MetadataRecord[]): number {
  try {
    return batch.reduce((sum, record) => sum + encodeMetadataRecord(record).length, 0)
  } catch (error) {
    if (!(error instanceof EncodeError)) throw error
    throw new ProtocolError(ErrorCode.INVALID_REQUEST, error.message, { cause: error })
  }
}
