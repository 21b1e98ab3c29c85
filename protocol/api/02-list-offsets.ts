import { message } from '../schema/message.ts'
import { array, int8, int16, int32, int53, int64, string } from '../schema/types.ts'

/**
 * ListOffsets finds the offset for a timestamp. v0 returns a list of segment start offsets, and v1 returns one offset
 * and its timestamp (KIP-79). v2 adds the isolation level. v4 adds leader epochs (KIP-320). v6 is flexible. v10 adds a
 * timeout for lookups in remote storage (KIP-1075). Negative timestamps are special: -1 asks for the log end, -2 for
 * the log start, -3 for the record with the greatest timestamp (from v7, KIP-734), -4 for the local log start (from v8,
 * KIP-405), -5 for the last tiered offset (from v9, KIP-1005), and -6 for the earliest offset not yet tiered (from v11,
 * KIP-1023).
 */

export const ListOffsetsRequest = message(
  'ListOffsetsRequest',
  { key: 2, versions: [0, 11], flexible: 6 },
  {
    replicaId: int32,
    isolationLevel: int8.since(2),
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        currentLeaderEpoch: int32.since(4).default(-1).ignorable(),
        timestamp: int64,
        maxNumOffsets: int32.until(0).default(1),
      }),
    }),
    timeoutMs: int32.since(10).ignorable(),
  },
)
export type ListOffsetsRequest = typeof ListOffsetsRequest.T

export const ListOffsetsResponse = message(
  'ListOffsetsResponse',
  { key: 2, versions: [0, 11], flexible: 6 },
  {
    throttleTimeMs: int32.since(2).ignorable(),
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        oldStyleOffsets: array(int53).until(0),
        timestamp: int64.since(1).default(-1n),
        offset: int53.since(1).default(-1),
        leaderEpoch: int32.since(4).default(-1),
      }),
    }),
  },
)
export type ListOffsetsResponse = typeof ListOffsetsResponse.T
