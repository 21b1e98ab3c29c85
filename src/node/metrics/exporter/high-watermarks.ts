import { API_KEY } from '../../../../protocol/api/index.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { groupByTopic } from '../../../api/topics.ts'
import { Scheduler } from '../../../base/scheduling/scheduler.ts'
import { endOfTurn, type Timers } from '../../../base/time.ts'
import { keyOf } from '../../../coordinator/group/offsets/committed-offset.ts'
import { type MetadataImage, NO_LEADER } from '../../../metadata/image.ts'
import type { BrokerClient } from '../../broker/broker-client.ts'

/** Far below Prometheus' default limit of 10 s for a scrape, so that a silent leader does not fail other nodes' scrapes. */
const TIMEOUT_MS = 1500
/** The limit for all requests of a scrape together. */
const DEADLINE_MS = 4000
const PARTITIONS_PER_REQUEST = 2000
const LATEST = -1n

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** Asks the leaders for high watermarks. The result has the keys of `keyOf`, and lacks partitions without an answer. */
export async function highWatermarks(
  wanted: readonly TopicPartition[],
  { client, image, timers }: { client: BrokerClient; image: MetadataImage; timers: Timers },
): Promise<Map<string, number>> {
  const found = new Map<string, number>()
  const byLeader = Map.groupBy(
    wanted,
    ({ topic, partition }) => image.topics.byName.get(topic)?.partitions.get(partition)?.leader ?? NO_LEADER,
  )
  byLeader.delete(NO_LEADER)
  const asking = Array.from(byLeader, async ([leaderId, led]) => {
    for (let from = 0; from < led.length; from += PARTITIONS_PER_REQUEST) {
      const request = requestFor(led.slice(from, from + PARTITIONS_PER_REQUEST))
      const { topics } = await client.send(leaderId, API_KEY.LIST_OFFSETS, request, TIMEOUT_MS)
      for (const { name, partitions } of topics)
        for (const { partitionIndex, errorCode, offset } of partitions)
          if (errorCode === ErrorCode.NONE) found.set(keyOf(name, partitionIndex), offset)
      await endOfTurn(timers)
    }
  })
  await new Scheduler(timers).atMost(DEADLINE_MS, Promise.allSettled(asking))
  return new Map(found)
}

const requestFor = (partitions: readonly TopicPartition[]) => ({
  replicaId: -1,
  isolationLevel: 0,
  topics: groupByTopic(partitions).map(({ topic, items }) => ({
    name: topic,
    partitions: items.map(({ partition }) => ({
      partitionIndex: partition,
      timestamp: LATEST,
      currentLeaderEpoch: -1,
    })),
  })),
})
