import { message } from '../schema/message.ts'
import { array, boolean, int8, int16, int32, int53, int64, records, string, struct, uuid } from '../schema/types.ts'

/**
 * Fetch reads record batches from partitions, for consumers and for followers. v1 adds the throttle time. v3 adds a
 * size limit for the whole response (KIP-74). v4 adds the isolation level and aborted transactions (KIP-98). v5 adds
 * the log start offset to the request and the response. v7 adds fetch sessions (KIP-227). v9 adds the current leader
 * epoch (KIP-320). v10 allows zstd. v11 adds the client's rack and the preferred read replica (KIP-392). v12 is
 * flexible, and adds the last fetched epoch and the diverging epoch (KIP-595). v13 uses topic ids in place of names
 * (KIP-516). v14 can report that an offset has moved to tiered storage (KIP-405). v15 replaces the replica id with the
 * replica state (KIP-903). v16 adds the endpoints of the current leaders to the response (KIP-951). v17 adds the
 * replica's directory id (KIP-853). v18 adds the fetcher's high watermark (KIP-1166).
 */

export const FetchRequest = message(
  'FetchRequest',
  { key: 1, versions: [0, 18], flexible: 12 },
  {
    clusterId: string.nullable().default(null).tag(0, 12).ignorable(),
    replicaId: int32.until(14).default(-1),
    replicaState: struct({ replicaId: int32.default(-1), replicaEpoch: int64.default(-1n) }).tag(1, 15),
    maxWaitMs: int32,
    minBytes: int32,
    maxBytes: int32.since(3).default(0x7fffffff).ignorable(),
    isolationLevel: int8.since(4).default(0).ignorable(),
    sessionId: int32.since(7).default(0).ignorable(),
    sessionEpoch: int32.since(7).default(-1).ignorable(),
    topics: array({
      topic: string.until(12).ignorable(),
      topicId: uuid.since(13).ignorable(),
      partitions: array({
        partition: int32,
        currentLeaderEpoch: int32.since(9).default(-1).ignorable(),
        fetchOffset: int53,
        lastFetchedEpoch: int32.since(12).default(-1),
        logStartOffset: int53.since(5).default(-1).ignorable(),
        partitionMaxBytes: int32,
        replicaDirectoryId: uuid.tag(0, 17).ignorable(),
        highWatermark: int64.default(9223372036854775807n).tag(1, 18).ignorable(),
        /** Odradek's own: asks for a digest of the offsets from `fetchOffset` up to this one, in place of records. */
        digestEnd: int53.default(-1).tag(10_000, 15).ignorable(),
      }),
    }),
    forgottenTopicsData: array({
      topic: string.until(12).ignorable(),
      topicId: uuid.since(13).ignorable(),
      partitions: array(int32),
    }).since(7),
    rackId: string.since(11).default('').ignorable(),
  },
)
export type FetchRequest = typeof FetchRequest.T

export const FetchResponse = message(
  'FetchResponse',
  { key: 1, versions: [0, 18], flexible: 12 },
  {
    throttleTimeMs: int32.since(1).ignorable(),
    errorCode: int16.since(7).ignorable(),
    sessionId: int32.since(7).default(0),
    responses: array({
      topic: string.until(12).ignorable(),
      topicId: uuid.since(13).ignorable(),
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        highWatermark: int53,
        lastStableOffset: int53.since(4).default(-1).ignorable(),
        logStartOffset: int53.since(5).default(-1).ignorable(),
        divergingEpoch: struct({ epoch: int32.default(-1), endOffset: int53.default(-1) }).tag(0, 12),
        currentLeader: struct({ leaderId: int32.default(-1), leaderEpoch: int32.default(-1) }).tag(1, 12),
        snapshotId: struct({ endOffset: int53.default(-1), epoch: int32.default(-1) }).tag(2, 12),
        /** Odradek's own. `end` is -1 in the response of any other broker. */
        digest: struct({ start: int53, end: int53.default(-1), epoch: int32, sum: int32, isCompacted: boolean }).tag(
          10_000,
          15,
        ),
        /** Odradek's own, for another replica: the offset below which this one is compacted. */
        compactedTo: int53.default(-1).tag(10_001, 15).ignorable(),
        abortedTransactions: array({ producerId: int64, firstOffset: int53 }).since(4).nullable().ignorable(),
        preferredReadReplica: int32.since(11).default(-1),
        records: records.nullable(),
      }),
    }),
    nodeEndpoints: array({
      nodeId: int32,
      host: string,
      port: int32,
      rack: string.nullable().default(null),
    }).tag(0, 16),
  },
)
export type FetchResponse = typeof FetchResponse.T

/** The replica id with which Fetch and ListOffsets may ask a follower too. Apache Kafka calls it the debugging id. */
export const ANY_REPLICA_ID = -2
