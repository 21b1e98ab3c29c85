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
/** The limit for all requests for one kind of offset together. A scrape asks for two kinds. */
const DEADLINE_MS = 4000
const PARTITIONS_PER_REQUEST = 2000
const LATEST = -1n
const EARLIEST = -2n

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

interface Asker {
  readonly client: BrokerClient
  readonly image: MetadataImage
  readonly timers: Timers
}

export const highWatermarks = (wanted: readonly TopicPartition[], asker: Asker) => offsetsAt(LATEST, wanted, asker)

/** Returns the keys of those partitions in `wanted` that are known to hold no records. */
export async function emptyOf(
  wanted: ReadonlyMap<string, TopicPartition>,
  ends: ReadonlyMap<string, number>,
  asker: Asker,
): Promise<Set<string>> {
  const written = [...wanted].flatMap(([key, partition]) => (ends.get(key) ? partition : []))
  const starts = await offsetsAt(EARLIEST, written, asker)
  return new Set(wanted.keys().filter((key) => ends.has(key) && (starts.get(key) ?? 0) >= ends.get(key)!))
}

/** Asks the leaders for offsets. The result has the keys of `keyOf`, and lacks partitions without an answer. */
async function offsetsAt(
  timestamp: bigint,
  wanted: readonly TopicPartition[],
  { client, image, timers }: Asker,
): Promise<Map<string, number>> {
  const found = new Map<string, number>()
  const byLeader = Map.groupBy(
    wanted,
    ({ topic, partition }) => image.topics.byName.get(topic)?.partitions.get(partition)?.leader ?? NO_LEADER,
  )
  byLeader.delete(NO_LEADER)
  const asking = Array.from(byLeader, async ([leaderId, led]) => {
    for (let from = 0; from < led.length; from += PARTITIONS_PER_REQUEST) {
      const request = requestFor(led.slice(from, from + PARTITIONS_PER_REQUEST), timestamp)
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

const requestFor = (partitions: readonly TopicPartition[], timestamp: bigint) => ({
  replicaId: -1,
  isolationLevel: 0,
  topics: groupByTopic(partitions).map(({ topic, items }) => ({
    name: topic,
    partitions: items.map(({ partition }) => ({
      partitionIndex: partition,
      timestamp,
      currentLeaderEpoch: -1,
    })),
  })),
})
