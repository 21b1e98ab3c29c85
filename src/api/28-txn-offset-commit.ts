/**
 * TxnOffsetCommit: v0-6
 *
 * Behavior:
 * - Requires WRITE on the transactional id, and READ on the group and on each topic.
 * - Commits offsets as part of a transaction. Consumers see the offsets only after the transaction has been committed
 *   (KIP-98).
 * - Before it writes the first offsets of a transaction, the group coordinator asks the transaction's coordinator
 *   whether the group's partition of `__consumer_offsets` belongs to the transaction (KIP-890).
 *
 * Version notes:
 * - Before v2, clients do not expect COORDINATOR_LOAD_IN_PROGRESS, so they get COORDINATOR_NOT_AVAILABLE instead.
 * - From v3 on, the request has the consumer's member id and generation, which the coordinator checks (KIP-447).
 * - From v4 on, the response may have the error TRANSACTION_ABORTABLE.
 * - From v5 on, the group coordinator itself adds the group's partition of `__consumer_offsets` to the transaction.
 * - From v6 on, topics are identified by id (KIP-1319).
 */
import { TxnOffsetCommitRequest, TxnOffsetCommitResponse } from '../../protocol/api/28-txn-offset-commit.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { demand, rightTo, split } from './authorize.ts'
import { groupContext } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { groupByTopic, topicNaming } from './topics.ts'

const EXPECTS_LOADING_SINCE = 2
const TOPIC_IDS_SINCE = 6

export const txnOffsetCommit = (services: Services) =>
  handlerFor(TxnOffsetCommitRequest, TxnOffsetCommitResponse, {
    versions: [0, 6],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const { apiVersion } = context
      demand(services, context, 'WRITE', 'TRANSACTIONAL_ID', request.transactionalId)
      demand(services, context, 'READ', 'GROUP', request.groupId)
      const nameOf = topicNaming(services, apiVersion >= TOPIC_IDS_SINCE)
      const [topics, refused] = split(request.topics, rightTo(services, context, 'READ', 'TOPIC'), nameOf)
      const { transactions } = services.groups
      const committed = await transactions.commitOffsets({ ...request, topics }, groupContext(services, context))
      const answered = groupByTopic(committed).map(({ topic: name, topicId, items }) => ({
        name,
        topicId,
        partitions: items.map(({ partition, errorCode }) => ({
          partitionIndex: partition,
          errorCode: errorForClient(errorCode, apiVersion),
        })),
      }))
      return { throttleTimeMs: 0, topics: [...failed(refused, ErrorCode.TOPIC_AUTHORIZATION_FAILED), ...answered] }
    },

    refuse: ({ topics }, errorCode) => ({ throttleTimeMs: 0, topics: failed(topics, errorCode) }),
  })

function errorForClient(code: ErrorCode, apiVersion: number): ErrorCode {
  const isUnexpected = code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS && apiVersion < EXPECTS_LOADING_SINCE
  return isUnexpected ? ErrorCode.COORDINATOR_NOT_AVAILABLE : code
}

const failed = (topics: TxnOffsetCommitRequest['topics'], errorCode: ErrorCode) =>
  topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }))
