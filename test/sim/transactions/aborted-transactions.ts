import type { FetchResponse } from '../../../protocol/api/01-fetch.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { ControlType, parseControlKey } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'

type Aborted = NonNullable<FetchResponse['responses'][number]['partitions'][number]['abortedTransactions']>

/**
 * Determines which batches in the response to a read_committed fetch belong to aborted transactions. It uses the same
 * algorithm as Kafka clients (KIP-98).
 */
export class AbortedTransactions {
  /** The aborted transactions that start after the current batch, in the order of their first offsets. */
  readonly #upcoming: Aborted
  /** The ids of the producers that are inside an aborted transaction at the offset of the current batch. */
  readonly #producerIds = new Set<number>()

  constructor(aborted: Aborted | null) {
    this.#upcoming = [...(aborted ?? [])].sort((a, b) => a.firstOffset - b.firstOffset)
  }

  /**
   * Returns whether a batch belongs to an aborted transaction. This method must be called for each batch of the Fetch
   * response, in order.
   */
  has(batch: BatchView): boolean {
    while (this.#upcoming.length > 0 && this.#upcoming[0]!.firstOffset <= batch.lastOffset)
      this.#producerIds.add(Number(this.#upcoming.shift()!.producerId))
    if (!batch.isTransactional || !this.#producerIds.has(batch.producerId)) return false
    if (batch.isControl && isAbortMarker(batch)) this.#producerIds.delete(batch.producerId)
    return true
  }
}

function isAbortMarker(batch: BatchView): boolean {
  const [record] = readRecords(batch)
  return record !== undefined && parseControlKey(record.key) === ControlType.ABORT
}
