import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Client, errorText } from './client.ts'
import { ClientError } from './client-error.ts'
import { inParts } from './in-parts.ts'
import {
  type LedPartition,
  NO_LEADER,
  nestedInTopics,
  partitionKey,
  partitionText,
  type TopicPartition,
} from './topic-partitions.ts'

/**
 * The special timestamps with which ListOffsets asks for the latest offset, the earliest offset, the offset of the
 * record with the highest timestamp, the first offset on the disk, or the last one in tiered storage.
 */
export const OFFSET_OF = { LATEST: -1, EARLIEST: -2, MAX_TIMESTAMP: -3, EARLIEST_LOCAL: -4, LATEST_TIERED: -5 } as const

export const ISOLATION = { READ_UNCOMMITTED: 0, READ_COMMITTED: 1 } as const
export type IsolationLevel = (typeof ISOLATION)[keyof typeof ISOLATION]

export interface FoundOffset {
  /** The offset that ListOffsets found, or -1 if all records are older than the requested time. */
  readonly offset: number
  readonly timestamp: number
}

/**
 * Looks up, in each partition, the offset of the first record at or after a timestamp. The keys of the returned map
 * come from `partitionKey`. Throws ClientError if the lookup fails for any partition.
 */
export async function offsetsAt(
  client: Client,
  partitions: readonly LedPartition[],
  timestamp: number,
  isolationLevel?: IsolationLevel,
): Promise<Map<string, FoundOffset>> {
  const { found, failed, firstError } = await tryOffsetsAt(client, partitions, timestamp, isolationLevel)
  if (failed.length > 0) throw new ClientError(failed.join('\n'), firstError)
  return found
}

/**
 * Looks up the offset for a timestamp in each partition. Unlike `offsetsAt`, this function does not throw if the lookup
 * fails for a partition. Returns the offsets found, an error message for each failed lookup, and the first error code.
 */
export async function tryOffsetsAt(
  client: Client,
  partitions: readonly LedPartition[],
  timestamp: number,
  isolationLevel: IsolationLevel = ISOLATION.READ_UNCOMMITTED,
): Promise<{ found: Map<string, FoundOffset>; failed: string[]; firstError: number | undefined }> {
  const found = new Map<string, FoundOffset>()
  const failed: string[] = []
  let firstError: number | undefined
  const fail = (partition: TopicPartition, errorCode: number) => {
    firstError ??= errorCode
    failed.push(errorText(partitionText(partition), errorCode))
  }
  const leaders = Map.groupBy(partitions, ({ leaderId }) => leaderId)
  for (const partition of leaders.get(NO_LEADER) ?? []) fail(partition, ErrorCode.LEADER_NOT_AVAILABLE)
  leaders.delete(NO_LEADER)
  const ask = async (leaderId: number, led: LedPartition[]) => {
    const leader = await client.broker(leaderId)
    const { topics } = await leader.send(API_KEY.LIST_OFFSETS, {
      replicaId: -1,
      isolationLevel,
      topics: nestedInTopics(led, ({ partition }) => ({ partitionIndex: partition, timestamp: BigInt(timestamp) })),
    })
    for (const { name: topic, partitions } of topics) {
      for (const { partitionIndex: partition, errorCode, offset, timestamp } of partitions) {
        if (errorCode === ErrorCode.NONE)
          found.set(partitionKey({ topic, partition }), { offset, timestamp: Number(timestamp) })
        else fail({ topic, partition }, errorCode)
      }
    }
  }
  await Promise.all(
    Array.from(leaders, async ([leaderId, led]) => {
      for await (const part of inParts(client, led)) await ask(leaderId, part)
    }),
  )
  return { found, failed, firstError }
}
