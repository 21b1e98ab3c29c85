/**
 * Produce: v0-13
 *
 * Behavior:
 * - Each partition succeeds or fails separately. The replica manager validates and appends the batches.
 * - A request with acks=0 gets no response. If such a request fails, the broker closes the connection, because the
 *   client has no other way to notice the error.
 * - Requires WRITE on each topic, and on the transactional id if a batch belongs to a transaction.
 * - Never creates a topic. Only the client id `__admin_client` may write to internal topics.
 * - Before the first batch of a transaction, the leader asks the transaction's coordinator whether the partition
 *   belongs to the transaction (KIP-890).
 * - Unlike in Apache Kafka, a batch that may overtake its producer's first gets NOT_LEADER_OR_FOLLOWER, and one that was
 *   in flight behind a refused batch gets that batch's retriable error (ADR 42).
 *
 * Version notes:
 * - v0-2 carry message sets of magic 0 or 1, which are stored as magic 2. Apache Kafka 4 advertises these versions for
 *   librdkafka (KAFKA-18659), but refuses requests that use them.
 * - v7 allows zstd (KIP-110). v8 reports the invalid records (KIP-467).
 * - v10 returns the current leader (KIP-951). v13 identifies topics by id (KIP-516).
 * - v11 may get TRANSACTION_ABORTABLE. From v12 on, the partition's leader adds the partition to the transaction, so
 *   the client does not send AddPartitionsToTxn (KIP-890).
 */

import { ProduceRequest, ProduceResponse } from '../../protocol/api/00-produce.ts'
import { ErrorCode, errorMessage, ProtocolError } from '../../protocol/errors.ts'
import { transactionalBatch } from '../../protocol/records/batch.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { pushed } from '../base/short-lists.ts'
import { REGISTRY_CLIENT_ID } from '../clients/identity.ts'
import type { AppendRequest, ProduceResult } from '../replica/types.ts'
import { demand, type Right, rightTo } from './authorize.ts'
import { withExpectedOffset } from './conditional-append.ts'
import { failed } from './failed-produce.ts'
import { noteArrival, noteRefusal } from './first-batches.ts'
import { CloseConnection, handlerFor, type RequestContext } from './handler.ts'
import { isInternalTopic } from './internal-topics.ts'
import { produceResponse } from './produce-response.ts'
import { NO_RECORDS, releaseRecords } from './release-records.ts'
import type { Services } from './services.ts'
import { appendChecked } from './value-check.ts'

const TOPIC_IDS_SINCE = 13
const FAILED_WITHOUT_ACKS = 'a produce request with acks=0 failed'
const ADMIN_CLIENT_ID = '__admin_client'

export const produce = (services: Services) =>
  handlerFor(ProduceRequest, ProduceResponse, {
    versions: [0, 13],
    requiredClusterAccess: 'per resource',
    pipelined: true,
    reusesRequestBuffer: true,

    arrived: (request, context) => noteArrival(services, request, context),

    async handle(request, context) {
      const { acks, timeoutMs, topicData } = request
      const { apiVersion } = context
      const transactionalId = isTransactional(topicData) ? authorizedId(services, request, context) : undefined
      const { entries, refused } = checkTopics(services, topicData, context)
      const { clientId, connection, usage } = context
      const client = { clientId, host: connection.remote.host }
      const onWaiting = () => releaseRecords(topicData, entries, context)
      const onAppend = services.journal?.appendsOf(services.witness?.linkOf(connection), transactionalId)
      const [origin, onLaterWork] = ['client' as const, usage?.worked]
      const append = {
        acks,
        timeoutMs,
        origin,
        client,
        connection,
        apiVersion,
        transactionalId,
        entries,
        onLaterWork,
        onWaiting,
        onAppend,
      }
      const appended = await (services.valueCheck
        ? appendChecked(services, context, append)
        : services.replicas.append(append))
      const results = refused.length === 0 ? appended : [...refused, ...appended]
      if (acks !== 0) return produceResponse(services, results, context)
      if (results.some(({ errorCode }) => errorCode !== ErrorCode.NONE)) throw new CloseConnection(FAILED_WITHOUT_ACKS)
      return null
    },

    refuse(request, errorCode, context) {
      noteRefusal(services, request, context, errorCode)
      if (request.acks === 0) return new CloseConnection(FAILED_WITHOUT_ACKS)
      return {
        responses: request.topicData.map(({ name, topicId, partitionData }) => ({
          name,
          topicId,
          partitionResponses: partitionData.map(({ index }) => ({
            index,
            errorCode,
            baseOffset: -1,
            errorMessage: errorMessage(errorCode),
          })),
        })),
      }
    },
  })

interface CheckedTopics {
  readonly entries: AppendRequest['entries']
  readonly refused: readonly ProduceResult[]
}

/** Resolves topic ids, and splits the partitions into those that the client may write to and those that it may not. */
function checkTopics(
  services: Services,
  topicData: ProduceRequest['topicData'],
  context: RequestContext,
): CheckedTopics {
  const mayWrite = rightTo(services, context, 'WRITE', 'TOPIC')
  const byId = context.apiVersion >= TOPIC_IDS_SINCE
  const refused: ProduceResult[] = []
  let entries: AppendRequest['entries'][number][] = []
  for (const { name, topicId: id, partitionData } of topicData) {
    const topicId = byId ? id : ZERO_UUID
    const topic = byId ? services.image().topics.byId.get(id)?.name : name
    const refusal = refusalOf(topic, mayWrite, context.clientId)
    for (const { index: partition, records } of partitionData) {
      if (refusal === undefined)
        entries = pushed(entries, { topic: topic!, topicId, partition, records: records ?? NO_RECORDS })
      else refused.push(failed(topic ?? name, topicId, partition, refusal))
    }
  }
  return { entries: context.clientId === REGISTRY_CLIENT_ID ? entries.map(withExpectedOffset) : entries, refused }
}

/** Returns undefined if the client may write to the topic, and otherwise the error that each of its partitions gets. */
function refusalOf(topic: string | undefined, mayWrite: Right, clientId: string): ErrorCode | undefined {
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID
  if (!mayWrite(topic)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
  if (isInternalTopic(topic) && clientId !== ADMIN_CLIENT_ID) return ErrorCode.INVALID_TOPIC_EXCEPTION
  return undefined
}

const isTransactional = (topicData: ProduceRequest['topicData']): boolean =>
  topicData.some(({ partitionData }) =>
    partitionData.some(({ records }) => records !== null && transactionalBatch(records) !== undefined),
  )

/**
 * Returns the request's transactional id. Throws a ProtocolError with TRANSACTIONAL_ID_AUTHORIZATION_FAILED if the id
 * is missing, or if the client lacks the WRITE permission on that id.
 */
function authorizedId(services: Services, { transactionalId }: ProduceRequest, context: RequestContext): string {
  if (transactionalId === null) throw new ProtocolError(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
  demand(services, context, 'WRITE', 'TRANSACTIONAL_ID', transactionalId)
  return transactionalId
}
