import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { AbortedTransactions } from '../../../protocol/records/aborted-transactions.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { type Client, type Connection, check } from './client.ts'
import { ISOLATION, type IsolationLevel } from './offsets.ts'
import { type LedPartition, NO_LEADER, nestedInTopics, partitionText, type TopicPartition } from './topic-partitions.ts'

/** The version of Fetch to send. This version identifies topics by name, so no topic ids are needed. */
const FETCH_VERSION = 11

export interface ReadBatch {
  readonly batch: BatchView
  /**
   * The outcome of the batch's transaction, or null for a non-transactional batch. From the last stable offset on, all
   * batches are 'unstable', even non-transactional ones.
   */
  readonly transaction: 'committed' | 'aborted' | 'unstable' | null
}

/**
 * Reads the batches of a partition, starting at `offset`, without waiting for new records. Returns at least one batch
 * unless the log ends at `offset`. This function needs both read_committed and read_uncommitted fetches: only
 * read_committed tells which transactions were aborted, and only read_uncommitted reads past an open transaction.
 *
 * @throws ClientError if the broker returns an error, or PeerError if the connection fails
 */
export async function readBatches(
  client: Client,
  from: LedPartition,
  offset: number,
  maxBytes: number,
): Promise<ReadBatch[]> {
  if (from.leaderId === NO_LEADER) check(ErrorCode.LEADER_NOT_AVAILABLE, partitionText(from))
  const leader = await client.broker(from.leaderId)
  const fetch = async (isolationLevel: IsolationLevel) => {
    const partitions = [{ partition: from.partition, fetchOffset: offset, partitionMaxBytes: maxBytes }]
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes, isolationLevel, forgottenTopicsData: [] }
    const topics = [{ topic: from.topic, partitions }]
    const { errorCode, responses } = await leader.send(
      API_KEY.FETCH,
      { ...request, topics },
      { version: FETCH_VERSION },
    )
    const answer = responses[0]?.partitions[0]
    // If a consumer has exceeded its quota, the broker's response contains no partitions. Report such a response as an
    // error, so that the caller does not mistake it for the end of the log.
    check(answer?.errorCode ?? (errorCode || ErrorCode.THROTTLING_QUOTA_EXCEEDED), partitionText(from))
    return { ...answer!, all: [...batches(answer!.records ?? Buffer.alloc(0))] }
  }
  const stable = await fetch(ISOLATION.READ_COMMITTED)
  if (stable.all.length === 0 && offset < stable.highWatermark) {
    const { all } = await fetch(ISOLATION.READ_UNCOMMITTED)
    return all.map((batch): ReadBatch => ({ batch, transaction: 'unstable' }))
  }
  const aborted = new AbortedTransactions(stable.abortedTransactions ?? [])
  return stable.all.map((batch): ReadBatch => {
    const isAborted = aborted.has(batch)
    return { batch, transaction: isAborted ? 'aborted' : batch.isTransactional ? 'committed' : null }
  })
}

export interface CommittedBatches extends TopicPartition {
  readonly errorCode: number
  /** The batches that are not aborted, including transaction markers. The first may begin before the fetch offset. */
  readonly batches: readonly BatchView[]
  /** The offset that follows the last fetched batch, aborted or not. It is undefined if no batch was fetched. */
  readonly next: number | undefined
  /** The total size of the fetched records, in bytes. */
  readonly bytes: number
}

/**
 * Fetches several partitions from their leader with read_committed, and does not wait for new records. If this client
 * has exceeded its fetch quota, the returned list of partitions is empty.
 *
 * @throws ClientError if the request fails as a whole, or PeerError if the connection fails
 */
export async function fetchCommitted(
  leader: Connection,
  positions: readonly (TopicPartition & { readonly offset: number })[],
  maxBytes: number,
): Promise<{ partitions: CommittedBatches[]; throttleTimeMs: number }> {
  const topics = nestedInTopics(positions, ({ partition, offset }) => {
    return { partition, fetchOffset: offset, partitionMaxBytes: maxBytes }
  }).map(({ name, partitions }) => ({ topic: name, partitions }))
  const request = { maxWaitMs: 0, minBytes: 0, maxBytes, isolationLevel: ISOLATION.READ_COMMITTED, topics }
  const response = await leader.send(API_KEY.FETCH, { ...request, forgottenTopicsData: [] }, { version: FETCH_VERSION })
  check(response.errorCode, 'Fetch')
  const partitions = response.responses.flatMap(({ topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, errorCode, records, abortedTransactions }) => {
      const all = [...batches(records ?? Buffer.alloc(0))]
      const aborted = new AbortedTransactions(abortedTransactions ?? [])
      const committed = all.filter((batch) => !aborted.has(batch))
      return {
        topic,
        partition,
        errorCode,
        batches: committed,
        next: all.at(-1)?.nextOffset,
        bytes: records?.length ?? 0,
      }
    }),
  )
  return { partitions, throttleTimeMs: response.throttleTimeMs }
}
