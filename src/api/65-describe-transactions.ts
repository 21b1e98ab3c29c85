/**
 * DescribeTransactions: v0 (KIP-664)
 *
 * Behavior:
 * - Requires DESCRIBE on each transactional id. Omits topics that the client may not describe.
 * - Only the coordinator of a transactional id knows its state; other brokers return NOT_COORDINATOR.
 */
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from '../../protocol/api/65-describe-transactions.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Right, rightTo } from './authorize.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { groupByTopic } from './topics.ts'

export const describeTransactions = (services: Services) =>
  handlerFor(DescribeTransactionsRequest, DescribeTransactionsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'per resource',
    handle(request, context) {
      const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TRANSACTIONAL_ID')
      const mayDescribeTopic = rightTo(services, context, 'DESCRIBE', 'TOPIC')
      const transactionStates = request.transactionalIds.map((id) =>
        mayDescribe(id)
          ? describe(services, id, mayDescribeTopic)
          : failed(id, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
      )
      return { throttleTimeMs: 0, transactionStates }
    },
    refuse: (request, errorCode) => ({
      throttleTimeMs: 0,
      transactionStates: request.transactionalIds.map((id) => failed(id, errorCode)),
    }),
  })

function describe({ transactions }: Services, transactionalId: string, mayDescribeTopic: Right) {
  const found = transactions.describe(transactionalId)
  if (typeof found === 'number') return failed(transactionalId, found)
  return {
    errorCode: ErrorCode.NONE,
    transactionalId,
    transactionState: found.state,
    transactionTimeoutMs: found.timeoutMs,
    transactionStartTimeMs: found.startMs,
    producerId: BigInt(found.producerId),
    producerEpoch: found.producerEpoch,
    topics: groupByTopic(found.partitions.filter(({ topic }) => mayDescribeTopic(topic))).map(({ topic, items }) => ({
      topic,
      partitions: items.map(({ partition }) => partition),
    })),
  }
}

const failed = (transactionalId: string, errorCode: ErrorCode) => ({
  errorCode,
  transactionalId,
  transactionState: '',
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0,
  producerId: 0n,
  producerEpoch: 0,
  topics: [],
})
