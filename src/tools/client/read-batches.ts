import { ErrorCode } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { type Client, type Connection, check } from './client.ts'
import { type FetchedPartition, fetchPartitions } from './fetch.ts'
import { ISOLATION, type IsolationLevel } from './offsets.ts'
import { type LedPartition, leaderOf, partitionKey, positionText, type TopicPartition } from './topic-partitions.ts'

/** Most partitions of a peek are small, so one may take several times its share of the response. */
const PEEK_SHARES = 4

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
  const leader = await leaderOf(client, from)
  const position = { ...from, offset }
  const fetch = async (isolationLevel: IsolationLevel) => {
    const [answer] = (await fetchPartitions(leader, [position], { isolationLevel, maxBytes })).partitions
    // If a consumer has exceeded its quota, the broker's response contains no partitions. Report such a response as an
    // error, so that the caller does not mistake it for the end of the log.
    check(answer?.errorCode ?? ErrorCode.THROTTLING_QUOTA_EXCEEDED, positionText(position))
    return answer!
  }
  const stable = await fetch(ISOLATION.READ_COMMITTED)
  if (stable.batches.length === 0 && offset < stable.highWatermark) {
    const { batches } = await fetch(ISOLATION.READ_UNCOMMITTED)
    return batches.map(({ batch }): ReadBatch => ({ batch, transaction: 'unstable' }))
  }
  return stableBatches(stable)
}

const stableBatches = ({ batches }: FetchedPartition): ReadBatch[] =>
  batches.map(({ batch, isAborted }) => {
    return { batch, transaction: isAborted ? 'aborted' : batch.isTransactional ? 'committed' : null }
  })

/**
 * Reads the first stable batches of many partitions of one leader in one request, by `partitionKey`. A partition gets
 * none if they do not fit, or if it fails; `readBatches` then has the answer.
 */
export async function peekBatches(
  client: Client,
  positions: readonly (LedPartition & { readonly offset: number })[],
  maxBytes: number,
): Promise<Map<string, ReadBatch[]>> {
  const limits = { maxBytes, partitionMaxBytes: Math.ceil((PEEK_SHARES * maxBytes) / positions.length) }
  try {
    const leader = await leaderOf(client, positions[0]!)
    const { partitions } = await fetchPartitions(leader, positions, {
      isolationLevel: ISOLATION.READ_COMMITTED,
      ...limits,
    })
    return new Map(partitions.map((answer) => [partitionKey(answer), stableBatches(answer)]))
  } catch (error) {
    if (!(error instanceof ExpectedError)) throw error
    return new Map()
  }
}

export interface CommittedBatches extends TopicPartition {
  readonly errorCode: number
  /** The batches that are not aborted, including transaction markers. The first may begin before the fetch offset. */
  readonly batches: readonly BatchView[]
  /** The offset that follows the last fetched batch, aborted or not. It is undefined if no batch was fetched. */
  readonly next: number | undefined
  /** Whether an offset between the fetch offset and `next` has no record, aborted or not, as after compaction. */
  readonly hasGaps: boolean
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
  const fetched = await fetchPartitions(leader, positions, { isolationLevel: ISOLATION.READ_COMMITTED, maxBytes })
  const offsets = new Map(positions.map((position) => [partitionKey(position), position.offset]))
  const partitions = fetched.partitions.map(({ batches, ...partition }) => ({
    ...partition,
    batches: batches.filter(({ isAborted }) => !isAborted).map(({ batch }) => batch),
    next: batches.at(-1)?.batch.nextOffset,
    hasGaps: batches.some(({ batch }, at) =>
      lacksOffsets(batch, batches[at - 1]?.batch.nextOffset ?? offsets.get(partitionKey(partition))!),
    ),
  }))
  return { ...fetched, partitions }
}

/** Returns whether offsets are missing between `from` and the batch, or within the batch. */
function lacksOffsets(batch: BatchView, from: number): boolean {
  if (batch.magic === 2) return batch.recordCount < batch.nextOffset - Math.min(from, batch.baseOffset)
  return [...readRecords(batch)].filter(({ offset }) => offset >= from).length < batch.nextOffset - from
}
