import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { AbortedTransactions } from '../../../protocol/records/aborted-transactions.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { type Connection, check } from './client.ts'
import type { IsolationLevel } from './offsets.ts'
import { nestedInTopics, type TopicPartition } from './topic-partitions.ts'

/** The version of Fetch to send. This version identifies topics by name, so no topic ids are needed. */
const FETCH_VERSION = 11

interface FetchOptions {
  readonly isolationLevel: IsolationLevel
  readonly maxBytes: number
  readonly partitionMaxBytes?: number
  /** How long the leader waits for records. By default it answers at once. */
  readonly maxWaitMs?: number
}

export interface FetchedPartition extends TopicPartition {
  readonly errorCode: number
  readonly highWatermark: number
  /** The first batch may begin before the fetch offset. Only with READ_COMMITTED are batches known to be aborted. */
  readonly batches: readonly { readonly batch: BatchView; readonly isAborted: boolean }[]
  /** The total size of the fetched records, in bytes. */
  readonly bytes: number
}

/**
 * Fetches partitions from their leader. A partition's batches end before a damaged one; if that is the first, the
 * partition has the error CORRUPT_MESSAGE. If this client has exceeded its fetch quota, no partitions are returned.
 *
 * @throws ClientError if the request fails as a whole, or PeerError if the connection fails
 */
export async function fetchPartitions(
  leader: Connection,
  positions: readonly (TopicPartition & { readonly offset: number })[],
  { isolationLevel, maxBytes, partitionMaxBytes = maxBytes, maxWaitMs = 0 }: FetchOptions,
): Promise<{ partitions: FetchedPartition[]; throttleTimeMs: number }> {
  const topics = nestedInTopics(positions, ({ partition, offset }) => {
    return { partition, fetchOffset: offset, partitionMaxBytes }
  }).map(({ name, partitions }) => ({ topic: name, partitions }))
  const minBytes = maxWaitMs > 0 ? 1 : 0
  const request = { maxWaitMs, minBytes, maxBytes, isolationLevel, topics, forgottenTopicsData: [] }
  const options = { version: FETCH_VERSION, timeoutMs: leader.timeoutMs + maxWaitMs }
  const { errorCode, responses, throttleTimeMs } = await leader.send(API_KEY.FETCH, request, options)
  check(errorCode, 'Fetch')
  const partitions = responses.flatMap(({ topic, partitions }) =>
    partitions.map(({ partitionIndex, errorCode, highWatermark, records, abortedTransactions }) => {
      const { intact, isDamaged } = intactBatches(records ?? Buffer.alloc(0))
      const aborted = new AbortedTransactions(abortedTransactions ?? [])
      return {
        topic,
        partition: partitionIndex,
        errorCode: isDamaged && intact.length === 0 ? ErrorCode.CORRUPT_MESSAGE : errorCode,
        highWatermark,
        batches: intact.map((batch) => ({ batch, isAborted: aborted.has(batch) })),
        bytes: records?.length ?? 0,
      }
    }),
  )
  return { partitions, throttleTimeMs }
}

/** Returns the batches before the first that has a wrong checksum, size or magic byte, and whether there is one. */
export function intactBatches(records: Buffer): { intact: BatchView[]; isDamaged: boolean } {
  const intact: BatchView[] = []
  try {
    for (const batch of batches(records)) {
      batch.ensureValid()
      intact.push(batch)
    }
    return { intact, isDamaged: false }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    return { intact, isDamaged: true }
  }
}
