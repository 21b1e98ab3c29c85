import { AbortedTransactions } from '../../../protocol/records/aborted-transactions.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import type { Partition } from '../../replica/partition.ts'
import type { Message, StoredMessage } from './controls.ts'

const READ_BYTES = 1024 * 1024

/**
 * Returns the records that a consumer with read_committed would get from the leaders of the given partitions. The
 * records of different partitions are merged by timestamp, and the records of each partition keep their order.
 */
export async function committedMessages(partitions: readonly Partition[]): Promise<StoredMessage[]> {
  const all = (await Promise.all(partitions.map(rankedMessages))).flat()
  return all.sort((one, other) => one.rank - other.rank).map(({ message }) => message)
}

/**
 * Returns a partition's records, each with a sort key (`rank`) for merging partitions by time. The key is the largest
 * timestamp seen so far, so sorting keeps a partition in offset order even if its timestamps go backwards.
 */
async function rankedMessages(partition: Partition) {
  const ranked: { readonly rank: number; readonly message: StoredMessage }[] = []
  const { logStartOffset } = partition.log
  let rank = Number.NEGATIVE_INFINITY
  for await (const batch of committedBatches(partition)) {
    if (batch.isControl) continue
    for (const record of readRecords(batch)) {
      // Skip records below the log start offset, which DeleteRecords can move into the middle of a batch.
      if (record.offset < logStartOffset) continue
      rank = Math.max(rank, record.timestamp)
      ranked.push({ rank, message: messageOf(partition, record) })
    }
  }
  return ranked
}

/** Yields a partition's batches, skipping those of aborted transactions. Stops at the first open transaction. */
export async function* committedBatches(
  { log }: Partition,
  { from = 0, readBytes = READ_BYTES } = {},
): AsyncGenerator<BatchView, void, void> {
  const upTo = log.lastStableOffset()
  for (let offset = from; ; ) {
    // Skip ahead to the log start offset, since retention may have deleted records since the previous read.
    offset = Math.max(offset, log.logStartOffset)
    if (offset >= upTo) break
    const slice = await log.read({ offset, maxBytes: readBytes, upTo, minOneBatch: true, isolated: true })
    if (slice.bytes === 0) break
    const transactions = new AbortedTransactions(slice.abortedTransactions ?? [])
    for (const batch of batches(Buffer.concat(slice.records))) {
      offset = batch.nextOffset
      if (!transactions.has(batch)) yield batch
    }
  }
}

const textOf = (bytes: Buffer | null): string | null => bytes?.toString() ?? null

function messageOf({ topic, index }: Partition, { offset, timestamp, key, value, headers }: DecodedRecord) {
  const message: Message = {
    offset,
    timestamp: new Date(timestamp),
    key: textOf(key),
    value: textOf(value),
    headers: Object.fromEntries(headers.map((header) => [header.key, textOf(header.value)])),
    topic,
    partition: index,
  }
  // The property `bytes` is not enumerable, so that tests can compare and print a whole message without its raw bytes.
  return Object.defineProperty(message, 'bytes', { value: { key, value, headers } }) as StoredMessage
}
