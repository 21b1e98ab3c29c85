import type { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { mayOnCluster } from './authorize.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

export const wantsDigest = (services: Services, { topics }: FetchRequest, context: RequestContext): boolean =>
  (topics[0]?.partitions[0]?.digestEnd ?? -1) >= 0 && mayOnCluster(services, context, 'CLUSTER_ACTION')

/** Answers a broker that asks for the digest of one partition's offsets (ADR 31). */
export async function fetchDigest(
  { replicas }: Services,
  { topics }: FetchRequest,
): Promise<typeof FetchResponse.Input> {
  const { topicId, partitions } = topics[0]!
  const { partition, currentLeaderEpoch, fetchOffset: start, digestEnd: end } = partitions[0]!
  const digest = await replicas.digest({ topic: '', topicId, partition }, currentLeaderEpoch, { start, end })
  const outcome = typeof digest === 'number' ? { errorCode: digest } : { errorCode: ErrorCode.NONE, digest }
  const answer = { partitionIndex: partition, highWatermark: -1, records: null, ...outcome }
  return { errorCode: ErrorCode.NONE, responses: [{ topicId, partitions: [answer] }] }
}
