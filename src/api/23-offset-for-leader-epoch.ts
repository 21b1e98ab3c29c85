/**
 * OffsetForLeaderEpoch: v0-4
 *
 * Behavior:
 * - Requires CLUSTER_ACTION, which brokers have, or DESCRIBE on each topic.
 * - Returns the end offset of a leader epoch in this leader's log. Followers truncate their logs to that offset, and
 *   consumers use it to detect truncation.
 *
 * Version notes:
 * - v1 returns the epoch that was found. v2 adds the client's current leader epoch (KIP-320). v3 adds the replica id.
 *   Apache Kafka 4 serves v2 and later.
 */
import {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '../../protocol/api/23-offset-for-leader-epoch.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { EVERYTHING, mayOnCluster, rightTo, split } from './authorize.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { groupByTopic } from './topics.ts'

export const offsetForLeaderEpoch = (services: Services) =>
  handlerFor(OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, {
    versions: [0, 4],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const asked = request.topics.flatMap(({ topic, partitions }) => partitions.map((asked) => ({ topic, ...asked })))
      const isBroker = mayOnCluster(services, context, 'CLUSTER_ACTION')
      const mayDescribe = isBroker ? EVERYTHING : rightTo(services, context, 'DESCRIBE', 'TOPIC')
      const [partitions, refused] = split(asked, mayDescribe, ({ topic }) => topic)
      const found = await services.replicas.offsetForLeaderEpoch({ replicaId: request.replicaId }, partitions)
      const results = [...found, ...refused.map(forbidden)]
      return {
        topics: groupByTopic(results).map(({ topic, items }) => ({
          topic,
          partitions: items.map(({ errorCode, partition, leaderEpoch, endOffset }) => ({
            errorCode,
            partition,
            leaderEpoch,
            endOffset,
          })),
        })),
      }
    },

    refuse: (request, errorCode) => ({
      topics: request.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition }) => ({ errorCode, partition, leaderEpoch: -1, endOffset: -1 })),
      })),
    }),
  })

const forbidden = ({ topic, partition }: { topic: string; partition: number }) => ({
  topic,
  partition,
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  leaderEpoch: -1,
  endOffset: -1,
})
