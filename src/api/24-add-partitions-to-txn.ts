/**
 * AddPartitionsToTxn: v0-5
 *
 * Behavior:
 * - Clients send v0-3. These versions require WRITE on the transactional id and on each topic. Clients cannot add
 *   internal topics.
 * - Partition leaders send v4 and later. These versions require CLUSTER_ACTION. One request can name several
 *   transactions. For each transaction, the request asks the coordinator either to add the listed partitions, or only
 *   to verify that the open transaction already includes them.
 * - Adds all partitions or none: if one is refused, the others get OPERATION_NOT_ATTEMPTED.
 *
 * Version notes:
 * - v2 returns PRODUCER_FENCED; earlier versions return INVALID_PRODUCER_EPOCH. v4 and v5 are for brokers (KIP-890).
 */
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
  FROM_BROKERS_SINCE,
} from '../../protocol/api/24-add-partitions-to-txn.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { TopicPartition } from '../coordinator/transaction/ports.ts'
import { demand, rightTo } from './authorize.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import { isInternalTopic } from './internal-topics.ts'
import type { Services } from './services.ts'
import { groupByTopic } from './topics.ts'
import { producerIdentity, withFencing } from './transactions.ts'

type Transaction = AddPartitionsToTxnRequest['transactions'][number]
type Topics = Transaction['topics']

export const addPartitionsToTxn = (services: Services) =>
  handlerFor(AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, {
    versions: [0, 5],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      if (context.apiVersion < FROM_BROKERS_SINCE) {
        const transaction = clientTransaction(request)
        demand(services, context, 'WRITE', 'TRANSACTIONAL_ID', transaction.transactionalId)
        return { throttleTimeMs: 0, resultsByTopicV3AndBelow: await add(services, transaction, context) }
      }
      demand(services, context, 'CLUSTER_ACTION', 'CLUSTER')
      const resultsByTransaction = await Promise.all(
        request.transactions.map(async (transaction) => ({
          transactionalId: transaction.transactionalId,
          topicResults: await add(services, transaction, context),
        })),
      )
      return { throttleTimeMs: 0, resultsByTransaction }
    },

    refuse(request, errorCode, { apiVersion }) {
      if (apiVersion >= FROM_BROKERS_SINCE) return { throttleTimeMs: 0, errorCode, resultsByTransaction: [] }
      const partitions = partitionsOf(request.v3AndBelowTopics)
      return { throttleTimeMs: 0, resultsByTopicV3AndBelow: results(partitions, () => errorCode) }
    },
  })

const clientTransaction = (request: AddPartitionsToTxnRequest): Transaction => ({
  transactionalId: request.v3AndBelowTransactionalId,
  producerId: request.v3AndBelowProducerId,
  producerEpoch: request.v3AndBelowProducerEpoch,
  verifyOnly: false,
  topics: request.v3AndBelowTopics,
})

async function add(services: Services, transaction: Transaction, context: RequestContext) {
  const { transactions } = services
  const partitions = partitionsOf(transaction.topics)
  const refusals = partitions.map(refusalOf(services, context))
  if (refusals.some((code) => code !== ErrorCode.NONE))
    return results(partitions, (index) => refusals[index] || ErrorCode.OPERATION_NOT_ATTEMPTED)
  const isFromBroker = context.apiVersion >= FROM_BROKERS_SINCE
  const request = { ...producerIdentity(transaction), partitions, clientVersion: isFromBroker ? 2 : 0 } as const
  if (transaction.verifyOnly) {
    const verified = transactions.verifyPartitions(request)
    return results(partitions, (index) => verified[index]!)
  }
  const errorCode = withFencing(await transactions.addPartitions(request), context)
  return results(partitions, () => errorCode)
}

function refusalOf(services: Services, context: RequestContext): (partition: TopicPartition) => ErrorCode {
  const mayWrite = rightTo(services, context, 'WRITE', 'TOPIC')
  const { topics } = services.image()
  return ({ topic, partition }) => {
    if (context.apiVersion < FROM_BROKERS_SINCE && (isInternalTopic(topic) || !mayWrite(topic)))
      return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    const exists = topics.byName.get(topic)?.partitions.has(partition)
    return exists ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  }
}

const partitionsOf = (topics: Topics): TopicPartition[] =>
  topics.flatMap(({ name: topic, partitions }) => partitions.map((partition) => ({ topic, partition })))

const results = (partitions: readonly TopicPartition[], codeOf: (index: number) => ErrorCode) =>
  groupByTopic(partitions.map((one, index) => ({ ...one, errorCode: codeOf(index) }))).map(({ topic, items }) => ({
    name: topic,
    resultsByPartition: items.map(({ partition, errorCode }) => ({
      partitionIndex: partition,
      partitionErrorCode: errorCode,
    })),
  }))
