import { ErrorCode, isRetriable } from '../../../protocol/errors.ts'
import { addToSequence, idempotentBatch } from '../../../protocol/records/batch.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { Partition } from '../partition.ts'

const MAX_PARTITIONS_PER_CONNECTION = 5000

interface Refusal {
  readonly code: ErrorCode
  /** The sequence number behind the last batch that has been given this error in place of its own. */
  next?: number
}

/**
 * Gives the batches that were in flight behind a refused batch the same retriable error (ADR 42). They would otherwise
 * be out of order, and librdkafka would take a new epoch and store its unanswered batches of all partitions again.
 */
export class RecentRefusals {
  readonly #ofConnections = new WeakMap<object, BoundedMap<string, Refusal>>()

  refused(connection: object, { key }: Partition, code: ErrorCode): void {
    // librdkafka does not retry CORRUPT_MESSAGE, and would give up the later batches too.
    if (!isRetriable(code) || code === ErrorCode.CORRUPT_MESSAGE) return
    const refusals = this.#ofConnections.get(connection) ?? new BoundedMap(MAX_PARTITIONS_PER_CONNECTION)
    this.#ofConnections.set(connection, refusals.set(key, { code }))
  }

  stored(connection: object, { key }: Partition): void {
    this.#ofConnections.get(connection)?.delete(key)
  }

  /** Returns the error for a batch that is out of order. A batch that is sent again gets its own error. */
  errorFor(connection: object, { key }: Partition, records: Buffer): ErrorCode {
    const refusals = this.#ofConnections.get(connection)
    const [refusal, batch] = [refusals?.get(key), idempotentBatch(records)]
    if (refusal && batch && (refusal.next ?? batch.baseSequence) === batch.baseSequence) {
      refusal.next = addToSequence(batch.lastSequence, 1)
      return refusal.code
    }
    refusals?.delete(key)
    return ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
  }
}
