import type { FetchRequest } from '../../protocol/api/01-fetch.ts'
import { pushed } from '../base/short-lists.ts'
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
  let partitions: SessionPartition[] = []
  // Each API version has either topic names or topic ids. The other field has its default, '' or ZERO_UUID.
  for (const { topic: name, topicId, partitions: asked } of request.topics) {
    const topic = byTopicId ? nameOf(topicId) : name
    for (const one of asked) {
      // The fields are copied one by one, because the spread operator is slower, and this code runs for each partition
      // of each fetch.
      partitions = pushed(partitions, {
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
    partitions: namesTwice(request) ? distinct(partitions, keyOf) : partitions,
    forgotten: request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
      partitions.map((partition) => ({ topic: byTopicId ? nameOf(topicId) : topic, topicId, partition })),
    ),
    nameOf,
  }
}

const keyOf = ({ topic, topicId, partition }: SessionPartition): string => `${topicId}:${topic}:${partition}`

/** This runs for each Fetch, so it builds no key for each partition. */
function namesTwice({ topics }: FetchRequest): boolean {
  if (topics.length <= 1 && (topics[0]?.partitions.length ?? 0) <= 1) return false
  const seen = new Map<string, Set<number>>()
  for (const { topic, topicId, partitions } of topics) {
    const key = topic || topicId
    const indexes = seen.get(key) ?? seen.set(key, new Set()).get(key)!
    const { size } = indexes
    for (const { partition } of partitions) indexes.add(partition)
    if (indexes.size < size + partitions.length) return true
  }
  return false
}
