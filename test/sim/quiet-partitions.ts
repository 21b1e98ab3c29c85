import type { FetchResponse } from '../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { HostPort } from '../../src/base/network.ts'
import { attempt, type ClusterClient } from './cluster-client.ts'

/** A topic of which few partitions get records, and those after pauses longer than `replica.lag.time.max.ms`. */
export const QUIET = { name: 'quiet', partitions: 40, written: 6, pauseMs: 20_000 } as const

/** This takes no random draw, so that the other seeds run as they would without it. */
export const hasQuietTopic = (seed: number): boolean => seed >= 40 && seed % 10 === 0

const MAX_SESSION_FETCHES = 60

const at = (topicId: string, partition: number, fetchOffset: number) => ({
  topicId,
  partitions: [{ partition, fetchOffset, partitionMaxBytes: 4096 }],
})

/** Follows the ends of all partitions on one broker, in one fetch session after another. `FetchChecker` judges them. */
export async function readInSessions(client: ClusterClient, broker: HostPort, racks: readonly string[]): Promise<void> {
  const { random } = client
  for (;;) {
    await client.sleep(500)
    await client.refresh()
    const options = {
      maxWaitMs: 1000,
      minBytes: random.below(2) === 0 ? 1 : 500,
      isolationLevel: random.below(2),
      rackId: racks[random.below(racks.length + 1)] ?? '',
    }
    let changes: Changes = {
      topics: client.topics.flatMap(({ topicId, partitions }) =>
        partitions.map(({ partitionIndex }) => at(topicId, partitionIndex, 0)),
      ),
      forgottenTopicsData: [],
    }
    for (let sessionId = 0, sessionEpoch = 0; sessionEpoch < MAX_SESSION_FETCHES; sessionEpoch++) {
      const body = { ...options, ...changes, sessionId, sessionEpoch }
      const response = await attempt(() => client.request(broker, API_KEY.FETCH, body))
      if (response?.errorCode !== ErrorCode.NONE || response.sessionId === 0) break
      sessionId = response.sessionId
      changes = changesAfter(response)
      await client.sleep(random.below(500))
    }
  }
}

interface Changes {
  topics: ReturnType<typeof at>[]
  forgottenTopicsData: { topicId: string; partitions: number[] }[]
}

function changesAfter({ responses }: FetchResponse): Changes {
  const changes: Changes = { topics: [], forgottenTopicsData: [] }
  for (const { topicId, partitions } of responses) {
    for (const { partitionIndex, errorCode, preferredReadReplica, lastStableOffset, records } of partitions) {
      if (errorCode !== ErrorCode.NONE || preferredReadReplica >= 0)
        changes.forgottenTopicsData.push({ topicId, partitions: [partitionIndex] })
      else if (records?.length) changes.topics.push(at(topicId, partitionIndex, lastStableOffset))
    }
  }
  return changes
}
