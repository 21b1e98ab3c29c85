import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import type { RecordInput } from '../../../protocol/records/build.ts'

/** Upper bounds for the encoded size of a record and of a header, in bytes, not counting their keys and values. */
const RECORD_OVERHEAD = 36
const HEADER_OVERHEAD = 10

export const upperSizeOf = ({ key, value, headers = [] }: RecordInput): number =>
  headers.reduce(
    (sum, header) => sum + HEADER_OVERHEAD + Buffer.byteLength(header.key) + (header.value?.length ?? 0),
    RECORD_OVERHEAD + (key?.length ?? 0) + (value?.length ?? 0),
  )

/** Groups the records of one partition into batches. A record that exceeds the limit gets a batch of its own. */
export class BatchFiller<Item extends RecordInput> {
  readonly #onClosed: (records: Item[]) => void
  #open: Item[] = []
  #openBytes = BATCH_OVERHEAD

  constructor(onClosed: (records: Item[]) => void) {
    this.#onClosed = onClosed
  }

  /** Adds a record to the open batch, or to a new batch if the open one could exceed `maxBytes` before compression. */
  add(record: Item, maxBytes: number): void {
    const bytes = upperSizeOf(record)
    if (this.#openBytes + bytes > maxBytes) this.closeBatch()
    this.#open.push(record)
    this.#openBytes += bytes
  }

  closeBatch(): void {
    if (this.#open.length > 0) this.#onClosed(this.#open)
    this.#open = []
    this.#openBytes = BATCH_OVERHEAD
  }
}
