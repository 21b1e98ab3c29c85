/**
 * ShareFetch: v1-2
 *
 * Behavior:
 * - Locks records for a member of a share group and returns their batches, with the acquired offset ranges. Waits
 *   up to max_wait_ms for records. Also takes acknowledgements, as ShareAcknowledge does (KIP-932).
 * - A request with epoch 0 opens a share session, which remembers the partitions. A request with epoch -1 closes the
 *   session. When a session ends or loses its connection, the broker releases the records that the member has acquired.
 * - A session that has too many partitions is closed, with SHARE_SESSION_LIMIT_REACHED (docs/limits.md).
 * - Requires READ on the group and on each topic.
 * - A consumer above its quota gets a throttle time instead of records. Unlike in Apache Kafka, the withheld records
 *   are not locked, and do not count as delivered.
 *
 * Version notes:
 * - v2 adds an exact limit on the number of records (KIP-1206). It also allows a request that only renews locks
 *   (KIP-1222).
 */

import { ShareFetchRequest, ShareFetchResponse } from '../../protocol/api/78-share-fetch.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TOO_MANY_SHARE_PARTITIONS } from '../../protocol/share/limits.ts'
import { idOf, type PartitionId, SESSION_EPOCH } from '../../protocol/share/state.ts'
import { giveBack } from '../base/slabs.ts'
import type { Failure, SessionPartition, SharedRecords, ShareSession } from '../replica/share/share-partitions.ts'
import { distinct } from './distinct.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { ACQUIRE_MODE, closeAtLimit, sessionOf } from './share-fetch-session.ts'
import {
  acknowledgeAll,
  askedPartitions,
  hasTooManyPartitions,
  refusals,
  sessionFailed,
  withPartitions,
} from './share-requests.ts'

const NOTHING: SharedRecords = { failure: undefined, records: [], acquiredRecords: [] }

export const shareFetch = (services: Services) =>
  handlerFor(ShareFetchRequest, ShareFetchResponse, {
    versions: [1, 2],
    requiredClusterAccess: 'per resource',
    waitsForClients: true,

    async handle(request, context) {
      const { sharePartitions: partitions } = services
      const session = await sessionOf(services, request, context)
      if (hasTooManyPartitions(request.topics)) return closeAtLimit(services, request, session)
      const asked = distinct(askedPartitions(request.topics), idOf)
      // If a request acknowledges any record, every partition of the request gets an acknowledgement result.
      const toAcknowledge = asked.some(({ batches }) => batches.length > 0) ? asked : []
      const isLast = request.shareSessionEpoch === SESSION_EPOCH.CLOSE
      const [acknowledged, fetched] = await Promise.all([
        acknowledgeAll(services, context, session, toAcknowledge, request.isRenewAck),
        isLast ? [] : fetchAll(services, context, request, session, asked),
      ])
      if (fetched === undefined) return closeAtLimit(services, request, session)
      if (isLast) await partitions.sessions.close(session)
      const ofFetch = fetched.map(([id, shared]) => resultOf(id, shared))
      if (acknowledged.length === 0) return withPartitions(services, context, session.groupId, ofFetch)
      const results = new Map(ofFetch.map((result) => [idOf(result), result]))
      for (const { errorCode, errorMessage, ...id } of acknowledged) {
        const result = results.get(idOf(id)) ?? resultOf(id, NOTHING)
        results.set(idOf(id), { ...result, acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage })
      }
      return withPartitions(services, context, session.groupId, [...results.values()])
    },

    refuse: (_request, errorCode) => sessionFailed(errorCode),
  })

const resultOf = ({ topicId, partition }: PartitionId, { failure, records, acquiredRecords }: SharedRecords) => ({
  topicId,
  partition,
  errorCode: failure?.errorCode ?? ErrorCode.NONE,
  // As in Apache Kafka, partition errors carry no message. The one exception is the error for exceeding the limit on
  // share partitions.
  errorMessage: failure?.errorMessage === TOO_MANY_SHARE_PARTITIONS ? TOO_MANY_SHARE_PARTITIONS : null,
  acknowledgeErrorCode: ErrorCode.NONE as ErrorCode,
  acknowledgeErrorMessage: null as string | null,
  records,
  acquiredRecords,
})

/** Apache Kafka's session remembers the name of a topic, and so reports its deletion as that of a name. */
function inSession(id: SessionPartition, refusal: Failure | undefined): Failure | undefined {
  const isUnknown = refusal?.errorCode === ErrorCode.UNKNOWN_TOPIC_ID
  id.wasKnown ||= !isUnknown
  return isUnknown && id.wasKnown ? { ...refusal, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION } : refusal
}

/**
 * Does the fetching for a ShareFetch request: updates the share session's list of partitions, and acquires records from
 * them for the consumer. Returns undefined if the session would have too many partitions.
 */
async function fetchAll(
  services: Services,
  context: RequestContext,
  request: ShareFetchRequest,
  session: ShareSession,
  asked: readonly PartitionId[],
): Promise<(readonly [PartitionId, SharedRecords])[] | undefined> {
  const { sharePartitions: partitions } = services
  const { usage } = context
  const refusalOf = refusals(services, context)
  const forgotten = request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => ({ topicId, partition })),
  )
  const all = partitions.sessions.update(session, asked, forgotten, (id) => refusalOf(id) === undefined)
  if (all === undefined) return undefined
  if (request.isRenewAck) return []
  const refused = all.map((id) => inSession(id, refusalOf(id)))
  const readable = request.maxRecords > 0 && request.maxBytes > 0 ? all.filter((_, place) => !refused[place]) : []
  const quotaBytes = usage?.maxFetchBytes ?? Number.POSITIVE_INFINITY
  const shared = await partitions.fetch(session, readable, {
    ...request,
    maxBytes: Math.max(1, Math.min(request.maxBytes, quotaBytes)),
    isStrict: request.shareAcquireMode === ACQUIRE_MODE.RECORD_LIMIT,
  })
  const records = shared.flatMap((one) => one.records)
  if (usage && !usage.admitFetch(records)) {
    giveBack(records)
    for (const [place, id] of readable.entries()) partitions.unacquire(session, id, shared[place]!)
    return []
  }
  const results = readable.map((id, place) => [id, shared[place]!] as const)
  for (const [place, failure] of refused.entries()) {
    if (failure) results.push([all[place]!, { failure, records: [], acquiredRecords: [] }])
  }
  // Leave out partitions that have nothing to report. As an exception, a partition is listed once after joining the
  // session or recovering from an error, to show the client that the partition works.
  return results.filter(([id, { failure, records }]) => {
    const isReported = id.isUnreported || failure !== undefined || records.length > 0
    id.isUnreported = failure !== undefined
    return isReported
  })
}
