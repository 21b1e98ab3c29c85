/**
 * CreateTopics: v0-7
 *
 * Behavior:
 * - Requires CREATE on the cluster or on each topic. The response includes a topic's configuration only if the client
 *   has DESCRIBE_CONFIGS on that topic.
 * - The controller creates each topic separately, and responds when the replicas on its own node are ready, so that
 *   clients of a single broker can produce at once. A forwarded request is answered at the commit: its broker would
 *   repeat it after a long wait, and get TOPIC_ALREADY_EXISTS.
 *
 * Version notes:
 * - v1 adds validate_only. v4 accepts -1 for the default partition count and replication factor (KIP-464).
 * - v5 returns the effective configuration (KIP-525). v6 may get THROTTLING_QUOTA_EXCEEDED (KIP-599).
 * - v7 returns topic ids (KIP-516). Apache Kafka 4 serves v2 and later.
 */
import { CreateTopicsRequest, CreateTopicsResponse } from '../../protocol/api/19-create-topics.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { topicAccess } from './authorize.ts'
import { handlerFor, type ListenerKind } from './handler.ts'
import { chargeForCreating, withinMutationQuota } from './mutation-quota.ts'
import type { Services } from './services.ts'

export const createTopics = (services: Services, listener: ListenerKind) =>
  handlerFor(CreateTopicsRequest, CreateTopicsResponse, {
    versions: [0, 7],
    requiredClusterAccess: 'per resource',
    listeners: ['broker', 'controller'],
    forwarded: true,
    async handle(request, context) {
      const access = topicAccess(services, context)
      const { controller, config } = services
      const [topics, throttled] = withinMutationQuota(
        request.topics,
        context,
        6,
        ({ name, assignments, numPartitions }) => {
          if (controller.image.topics.byName.has(name) || !access.mayCreate(name)) return 0
          return chargeForCreating(
            assignments.length || (numPartitions === -1 ? config['num.partitions'] : numPartitions),
          )
        },
      )
      const response = await controller.createTopics({ ...request, topics }, access)
      if (listener === 'broker') await services.settled()
      return { ...response, topics: [...response.topics, ...failed(throttled, ErrorCode.THROTTLING_QUOTA_EXCEEDED)] }
    },
    refuse: (request, errorCode) => ({ topics: failed(request.topics, errorCode) }),
  })

const failed = (topics: readonly { name: string }[], errorCode: ErrorCode) =>
  topics.map(({ name }) => ({ name, errorCode, errorMessage: errorMessage(errorCode) }))
