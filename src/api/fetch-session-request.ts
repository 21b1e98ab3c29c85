import type { FetchRequest } from '../../protocol/api/01-fetch.ts'
import type { SessionPartition, SessionRequest } from '../replica/fetch-session/session.ts'
import { distinct } from './distinct.ts'
import type { Services } from './services.ts'

/**
 * Converts a Fetch request into the input for its fetch session. Each partition is listed once, with its topic name.
 */
export function sessionRequest(
  services: Services,
  request: FetchRequest,
  replicaId: number,
  byTopicId: boolean,
): SessionRequest {
  const nameOf = (topicId: string) => services.image().topics.byId.get(topicId)?.name ?? ''
  const partitions: SessionPartition[] = []
  // Each API version has either topic names or topic ids. The other field has its default, '' or ZERO_UUID.
  for (const { topic: name, topicId, partitions: asked } of request.topics) {
    const topic = byTopicId ? nameOf(topicId) : name
    for (const one of asked) {
      // The fields are copied one by one, because the spread operator is slower, and this code runs for each partition
      // of each fetch.
      partitions.push({
        topic,
        topicId,
        partition: one.partition,
        fetchOffset: one.fetchOffset,
        currentLeaderEpoch: one.currentLeaderEpoch,
        lastFetchedEpoch: one.lastFetchedEpoch,
        logStartOffset: one.logStartOffset,
        partitionMaxBytes: one.partitionMaxBytes,
      })
    }
  }
  return {
    sessionId: request.sessionId,
    sessionEpoch: request.sessionEpoch,
    byTopicId,
    fromFollower: replicaId >= 0,
    partitions: distinct(partitions, ({ topic, topicId, partition }) =>
      request.topics.length === 1 ? partition : `${topicId}:${topic}:${partition}`,
    ),
    forgotten: request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
      partitions.map((partition) => ({ topic: byTopicId ? nameOf(topicId) : topic, topicId, partition })),
    ),
    nameOf,
  }
}
