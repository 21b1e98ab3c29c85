import type { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TaskQueue } from '../base/scheduling/task-queue.ts'
import { mayOnCluster } from './authorize.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

const MAX_PARTITIONS = 1000
const READS_AT_ONCE = 4
/** After this time no further partition is read, so that a slow disk does not make the request time out. */
const READING_MS = 1000

export const wantsDigest = (services: Services, { topics }: FetchRequest, context: RequestContext): boolean =>
  (topics[0]?.partitions[0]?.digestEnd ?? -1) >= 0 && mayOnCluster(services, context, 'CLUSTER_ACTION')

/** Answers a broker that asks for digests of offsets (ADR 31, 48). It asks again for partitions that are left out. */
export async function fetchDigest(
  { replicas }: Services,
  { topics }: FetchRequest,
): Promise<typeof FetchResponse.Input> {
  const reads = new TaskQueue(READS_AT_ONCE)
  const endMs = replicas.clock.monotonicMs() + READING_MS
  const asked = topics.flatMap(({ topicId, partitions }) => partitions.map((each) => ({ topicId, ...each })))
  const answers = asked
    .slice(0, MAX_PARTITIONS)
    .map(({ topicId, partition, currentLeaderEpoch, fetchOffset: start, digestEnd: end }) =>
      reads.run(async () => {
        if (replicas.clock.monotonicMs() > endMs) return []
        const name = { topic: '', topicId, partition }
        const digest = await replicas.digest(name, currentLeaderEpoch, { start, end })
        const outcome = typeof digest === 'number' ? { errorCode: digest } : { errorCode: ErrorCode.NONE, digest }
        const offsets = { highWatermark: -1, compactedTo: replicas.compactedTo(name) }
        return { topicId, partitions: [{ partitionIndex: partition, records: null, ...offsets, ...outcome }] }
      }),
    )
  return { errorCode: ErrorCode.NONE, responses: (await Promise.all(answers)).flat() }
}
