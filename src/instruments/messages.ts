import { type BatchView, batches } from '../../protocol/records/batch.ts'
import { readRecords } from '../../protocol/records/record.ts'
import type { AbortedTransaction } from '../log/log-read.ts'
import type { Partition } from '../replica/partition.ts'
import type { Message } from './controls.ts'

const READ_BYTES = 1024 * 1024

/** Returns what a consumer with read_committed would get from a partition that this broker leads. */
export async function committedMessages(partition: Partition): Promise<Message[]> {
  const { topic, index } = partition
  const messages: Message[] = []
  for await (const batch of committedBatches(partition)) {
    if (batch.isControl) continue
    for (const record of readRecords(batch)) messages.push({ ...decoded(record), topic, partition: index })
  }
  return messages
}

/** Yields the batches up to the first open transaction, without those of aborted ones. */
export async function* committedBatches({ log }: Partition): AsyncGenerator<BatchView, void, void> {
  const upTo = log.lastStableOffset()
  for (let offset = log.logStartOffset; offset < upTo; ) {
    const slice = await log.read({ offset, maxBytes: READ_BYTES, upTo, minOneBatch: true, isolated: true })
    if (slice.bytes === 0) break
    const transactions = new AbortedTransactions(slice.abortedTransactions ?? [])
    for (const batch of batches(Buffer.concat(slice.records))) {
      offset = batch.nextOffset
      if (!transactions.has(batch)) yield batch
    }
  }
}

/** The aborted transactions of a read. All its batches must be passed in order. */
class AbortedTransactions {
  /** Those that have not begun yet, by first offset. */
  readonly #later: AbortedTransaction[]
  readonly #producers = new Set<number>()

  constructor(aborted: readonly AbortedTransaction[]) {
    this.#later = [...aborted].sort((one, other) => one.firstOffset - other.firstOffset)
  }

  has(batch: BatchView): boolean {
    while (this.#later.length > 0 && this.#later[0]!.firstOffset <= batch.lastOffset) {
      this.#producers.add(this.#later.shift()!.producerId)
    }
    // A producer may begin another transaction after its marker, which is the last batch of the aborted one.
    if (batch.isControl) this.#producers.delete(batch.producerId)
    return batch.isTransactional && this.#producers.has(batch.producerId)
  }
}

type Decoded = ReturnType<typeof readRecords> extends Generator<infer Record> ? Record : never

const textOf = (bytes: Buffer | null): string | null => bytes?.toString() ?? null

const decoded = ({ offset, timestamp, key, value, headers }: Decoded) => ({
  offset,
  timestamp: new Date(timestamp),
  key: textOf(key),
  value: textOf(value),
  headers: Object.fromEntries(headers.map((header) => [header.key, textOf(header.value)])),
})
