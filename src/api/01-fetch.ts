/**
 * Fetch: v0-18
 *
 * Behavior:
 * - Returns whole batches as stored, without copying them. Waits up to max_wait_ms for min_bytes (see FetchWaits).
 * - Requires READ on each topic, or CLUSTER_ACTION if the request is from a follower.
 * - A broker that sends replica id -2 with its epoch may read any replica to its end, or get a digest (ADR 23, 31).
 * - A consumer above its quota gets a throttle time instead of records (KIP-13). Followers have no such quota.
 * - v7 added fetch sessions: the client sends only the partitions that changed (KIP-227), and the broker reads
 *   only those that may have something new (ADR 33).
 *
 * Version notes:
 * - v0-1 receive records converted to magic 0, v2-3 to magic 1. Apache Kafka 4 serves v4 and later.
 * - v4 adds isolation levels (KIP-98). v9 adds leader epochs (KIP-320). v10 allows zstd (KIP-110). v11 adds the
 *   client's rack (KIP-392). v12 reports diverging epochs (KIP-595). v13 identifies topics by id (KIP-516). v15 adds
 *   the replica state (KIP-903). v16 returns the endpoints of new leaders (KIP-951). v17 adds directory ids (KIP-853).
 *   v18 adds the replica's high watermark (KIP-1166).
 */

import { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { toBigInt64 } from '../../protocol/records/integers.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { giveBack } from '../base/slabs.ts'
import type { RequestUsage } from '../quota/request-usage.ts'
import type { FetchPartitionResult } from '../replica/types.ts'
import { authorizeFetch, forbidden } from './fetch-authorization.ts'
import { fetchDigest, wantsDigest } from './fetch-digests.ts'
import { sessionRequest } from './fetch-session-request.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import { fetcherOf } from './of-cluster.ts'
import type { Services } from './services.ts'
import { nodeEndpoints } from './topics.ts'

type Response = typeof FetchResponse.Input

const CURRENT_LEADER_SINCE = 12
const TOPIC_IDS_SINCE = 13
const ENDPOINTS_SINCE = 16
/** Apache Kafka finds these errors before it reads, and then sends an empty list of aborted transactions in place of null. */
const UNREAD_ERRORS: readonly number[] = [
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]

export const fetch = (services: Services) =>
  handlerFor(FetchRequest, FetchResponse, {
    versions: [0, 18],
    requiredClusterAccess: 'per resource',
    waitsForClients: true,

    async handle(request, context) {
      const { replicaId, isRepair, isBroker } = fetcherOf(request)
      if (wantsDigest(services, request, context)) return fetchDigest(services, request)
      const byTopicId = context.apiVersion >= TOPIC_IDS_SINCE
      const session = services.fetchSessions.begin(sessionRequest(services, request, replicaId, byTopicId))
      if (session.errorCode !== ErrorCode.NONE) return { ...session.build([]), responses: [] }
      const { partitions } = session
      const refused = authorizeFetch(services, partitions, { isBroker, byTopicId }, context)
      const { usage } = context
      if (isBroker && refused.length === 0) usage?.exempt()
      const quotaBytes = usage?.maxFetchBytes ?? Number.POSITIVE_INFINITY
      const fetched = await services.fetchWaits.run(
        {
          replicaId,
          isRepair,
          replicaEpoch: Number(request.replicaState.replicaEpoch),
          maxWaitMs: request.maxWaitMs,
          minBytes: Math.min(request.minBytes, quotaBytes),
          maxBytes: Math.min(request.maxBytes, quotaBytes),
          isolationLevel: request.isolationLevel,
          apiVersion: context.apiVersion,
          rackId: request.rackId,
          consumer: isBroker || context.incoming === undefined ? undefined : context.connection,
          acceptsRange: isRepair ? undefined : rangesFor(services, context),
        },
        context.connection,
        (paced) => services.replicas.fetch(paced, partitions),
      )
      if (usage !== undefined && !admit(usage, fetched)) return response(services, session.throttled(), context)
      const results = refused.length === 0 ? fetched : [...fetched, ...refused.map(forbidden)]
      return response(services, session.build(results), context)
    },

    refuse: (request, errorCode, { apiVersion }) => ({
      errorCode,
      sessionId: request.sessionId,
      responses:
        apiVersion >= TOPIC_IDS_SINCE
          ? []
          : request.topics.map(({ topic, partitions }) => ({
              topic,
              partitions: partitions.map(({ partition }) => ({
                partitionIndex: partition,
                errorCode,
                highWatermark: -1,
                records: EMPTY,
              })),
            })),
    }),
  })

/** A partition without records gets an empty buffer in the response, because clients fail to parse null there. */
const EMPTY = Buffer.alloc(0)

/** Fault injection and the recording of requests need the response in memory, so they rule out ranges of files. */
function rangesFor({ faults, requests }: Services, { connection }: RequestContext) {
  return faults === undefined && requests === undefined ? connection.acceptsRange?.bind(connection) : undefined
}

/** Charges the fetched records to the client's quota. Drops the records and returns false if they exceed the quota. */
function admit(usage: RequestUsage, results: readonly FetchPartitionResult[]): boolean {
  const records = results.flatMap((result) => result.records)
  if (usage.admitFetch(records)) return true
  giveBack(records)
  return false
}

/** The replicas take the zero topic id for a request by name. */
function errorOf({ errorCode, topicId }: FetchPartitionResult, apiVersion: number): ErrorCode {
  const isUnknown = errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return isUnknown && apiVersion >= TOPIC_IDS_SINCE && topicId === ZERO_UUID ? ErrorCode.UNKNOWN_TOPIC_ID : errorCode
}

function response(
  services: Services,
  answer: {
    errorCode: number
    sessionId: number
    responses: { topic: string; topicId: string; partitions: FetchPartitionResult[] }[]
  },
  { apiVersion, connection }: RequestContext,
): Response {
  const leaders: number[] = []
  const responses = answer.responses.map(({ topic, topicId, partitions }) => ({
    topic,
    topicId,
    partitions: partitions.map((result) => {
      if (result.currentLeader && apiVersion >= ENDPOINTS_SINCE) leaders.push(result.currentLeader.leaderId)
      return {
        partitionIndex: result.partition,
        errorCode: errorOf(result, apiVersion),
        highWatermark: result.highWatermark,
        lastStableOffset: result.lastStableOffset,
        logStartOffset: result.logStartOffset,
        abortedTransactions:
          result.abortedTransactions?.map((one) => ({ ...one, producerId: toBigInt64(one.producerId) })) ??
          (UNREAD_ERRORS.includes(result.errorCode) ? [] : null),
        preferredReadReplica: result.preferredReadReplica,
        records: result.records,
        divergingEpoch: result.divergingEpoch,
        compactedTo: result.compactedTo,
        currentLeader: apiVersion >= CURRENT_LEADER_SINCE ? result.currentLeader : undefined,
      }
    }),
  }))
  const { errorCode, sessionId } = answer
  return { errorCode, sessionId, responses, nodeEndpoints: nodeEndpoints(services.image(), leaders, connection) }
}
