import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { DiskError, isUnreadable } from '../../../base/disk.ts'
import type { AbortedTxn } from '../../segment/indexes/txn-index.ts'
import type { Segment } from '../../segment/segment.ts'
import type { LogState } from '../../state/log-state.ts'

/** Each attempt may copy a whole segment. */
const RETRY_MS = 60_000

/** Clients retry after this error, and the log stays online. */
export class DamagedTxnIndex extends ProtocolError {
  constructor(cause: DiskError) {
    super(ErrorCode.KAFKA_STORAGE_ERROR, cause.message, { cause })
  }
}

/** Reads the transaction indexes of a log, and has those rebuilt that were damaged after they left the memory. */
export class TxnIndexReader {
  readonly #log: LogState
  readonly #rewrite: (segment: Segment) => Promise<void>
  #nextAttemptMs: WeakMap<Segment, number> | undefined

  constructor(log: LogState, rewrite: (segment: Segment) => Promise<void>) {
    this.#log = log
    this.#rewrite = rewrite
  }

  /**
   * Yields the transactions whose abort markers are in the segment, at or above `offset`.
   * @throws DamagedTxnIndex until the index is rebuilt
   */
  *from(segment: Segment, offset: number): Generator<AbortedTxn, void, undefined> {
    try {
      yield* segment.txnIndex.from(offset)
    } catch (error) {
      if (!isUnreadable(error)) throw error
      void this.#rebuild(segment, error.message)
      throw new DamagedTxnIndex(error)
    }
  }

  async #rebuild(segment: Segment, reason: string): Promise<void> {
    const log = this.#log
    const { clock, logger } = log.environment
    // The repair of damaged records rebuilds the index too, and knows the markers among them.
    const awaitsRepair = log.damage.ranges.some(({ start }) => log.segments.holding(start) === segment)
    if (log.isClosed || segment.isRemoved || awaitsRepair) return
    this.#nextAttemptMs ??= new WeakMap()
    if (clock.monotonicMs() < (this.#nextAttemptMs.get(segment) ?? 0)) return
    this.#nextAttemptMs.set(segment, Number.POSITIVE_INFINITY)
    logger.warn('rebuilding a damaged transaction index from the log', { dir: log.dir, reason })
    try {
      await this.#rewrite(segment)
    } catch (error) {
      if (!(error instanceof DiskError || error instanceof ProtocolError)) throw error
      this.#nextAttemptMs.set(segment, clock.monotonicMs() + RETRY_MS)
      if (!log.isClosed)
        logger.warn('cannot rebuild a transaction index; trying again later', { dir: log.dir, reason: error.message })
    }
  }
}
