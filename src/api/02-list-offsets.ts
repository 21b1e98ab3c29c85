/**
 * ListOffsets: v0-11
 *
 * Behavior:
 * - Returns the first offset at or after a timestamp. Negative timestamps request special offsets: -1 the latest
 *   offset, -2 the earliest, -3 the offset with the largest timestamp, -4 the earliest in local storage, -5 the latest
 *   in tiered storage, and -6 the earliest that is still to be uploaded.
 * - Requires DESCRIBE on each topic.
 * - A partition that appears twice fails with INVALID_REQUEST.
 *
 * Version notes:
 * - v0 returns the base offsets of segments, newest first. Apache Kafka 4 serves v1 and later.
 * - v2 adds the isolation level (KIP-98), v4 leader epochs (KIP-320), and v10 a timeout.
 * - The special timestamp -3 needs v7, -4 needs v8, -5 needs v9, and -6 needs v11 (KIP-1023).
 */
import { ListOffsetsRequest, ListOffsetsResponse } from '../../protocol/api/02-list-offsets.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { toInt64 } from '../../protocol/records/integers.ts'
import type { ListOffsetsResult } from '../replica/types.ts'
import { rightTo, split } from './authorize.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { groupByTopic } from './topics.ts'

const LEADER_EPOCHS_SINCE = 4

export const listOffsets = (services: Services) =>
  handlerFor(ListOffsetsRequest, ListOffsetsResponse, {
    versions: [0, 11],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const { replicaId, isolationLevel, timeoutMs } = request
      const { apiVersion, connection } = context
      const asked = request.topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, timestamp, currentLeaderEpoch, maxNumOffsets }) => ({
          topic: name,
          partition: partitionIndex,
          timestamp: toInt64(timestamp),
          currentLeaderEpoch,
          maxNumOffsets,
        })),
      )
      const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
      const [partitions, refused] = split(asked, mayDescribe, ({ topic }) => topic)
      const listed = await services.replicas.listOffsets(
        { replicaId, isolationLevel, apiVersion, timeoutMs, connection },
        partitions,
      )
      const results = [...listed, ...refused.map(forbidden)]
      return {
        topics: groupByTopic(results).map(({ topic, items }) => ({
          name: topic,
          partitions: items.map(({ partition, errorCode, timestamp, offset, leaderEpoch, oldStyleOffsets }) =>
            apiVersion === 0
              ? { partitionIndex: partition, errorCode, oldStyleOffsets }
              : {
                  partitionIndex: partition,
                  errorCode,
                  timestamp: BigInt(timestamp),
                  offset,
                  leaderEpoch: apiVersion >= LEADER_EPOCHS_SINCE ? leaderEpoch : -1,
                },
          ),
        })),
      }
    },

    refuse: (request, errorCode) => ({
      topics: request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
      })),
    }),
  })

const forbidden = ({ topic, partition }: { topic: string; partition: number }): ListOffsetsResult => ({
  topic,
  partition,
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  timestamp: -1,
  offset: -1,
  leaderEpoch: -1,
  oldStyleOffsets: [],
})
