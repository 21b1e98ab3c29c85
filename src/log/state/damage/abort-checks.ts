import type { BatchView } from '../../../../protocol/records/batch.ts'
import { parseMarker } from '../../../../protocol/records/control.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { AbortedTxn } from '../../segment/indexes/txn-index.ts'
import { isFiller } from './copies.ts'

const MAX_PRODUCERS = 100_000

/**
 * Follows the transactions of a log, to judge the entries of its transaction indexes. Retention and compaction remove
 * records and leave their entries, so an entry is wrong only if it would mislead a consumer of the batches seen.
 */
export class AbortChecks {
  /** The offset at which the open transaction of each producer was first seen, in ascending order. */
  readonly #open = new Map<number, number>()
  readonly #lastMarkers = new Map<number, number>()

  /** Call this if the next batch may not continue those that were seen. */
  forget(): void {
    this.#open.clear()
    this.#lastMarkers.clear()
  }

  /** Takes the next batch and the index entry for it. Returns what is wrong with that entry, or with its absence. */
  check(batch: BatchView, entry: AbortedTxn | undefined): string | undefined {
    if (batch.isControl) return this.#checkMarker(batch, entry)
    if (isFiller(batch)) this.forget()
    else if (batch.isTransactional && batch.recordCount > 0 && !this.#open.has(batch.producerId))
      this.#open.set(batch.producerId, batch.baseOffset)
    return undefined
  }

  #checkMarker(batch: BatchView, entry: AbortedTxn | undefined): string | undefined {
    const { producerId, baseOffset: offset } = batch
    const isReadable = batch.isTransactional && batch.recordCount > 0 && batch.verifyCrc()
    const marker = isReadable ? parseMarker(readRecords(batch).next().value!) : null
    const firstSeen = this.#open.get(producerId)
    const lastMarker = this.#lastMarkers.get(producerId) ?? -1
    this.#open.delete(producerId)
    if (this.#lastMarkers.size >= MAX_PRODUCERS) this.#lastMarkers.clear()
    if (marker !== null) this.#lastMarkers.set(producerId, offset)
    if (entry === undefined) {
      const isNeeded = marker?.isCommit === false && firstSeen !== undefined
      return isNeeded ? `it lacks the transaction that is aborted at offset ${offset}` : undefined
    }
    const [stableOffset = offset + 1] = this.#open.values()
    const fitsMarker = entry.lastOffset === offset && entry.producerId === producerId && !marker?.isCommit
    const fitsRecords = lastMarker < entry.firstOffset && entry.firstOffset <= (firstSeen ?? offset)
    if (fitsMarker && fitsRecords && entry.lastStableOffset <= stableOffset) return undefined
    return `an entry does not fit the transaction that ends at offset ${offset}`
  }
}
