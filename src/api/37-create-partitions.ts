/**
 * CreatePartitions: v0-3
 *
 * Behavior:
 * - Requires ALTER on each topic.
 * - The controller adds partitions to existing topics (KIP-195). Each topic succeeds or fails separately.
 * - If the controller's node is also a broker, the response waits until that broker has created its new replicas.
 *   Clients of a single-node cluster can therefore produce to the new partitions at once. A forwarded request is
 *   answered at the commit.
 *
 * Version notes:
 * - From v3 on, the response may have the error THROTTLING_QUOTA_EXCEEDED (KIP-599).
 */
import { CreatePartitionsRequest, CreatePartitionsResponse } from '../../protocol/api/37-create-partitions.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { rightTo, split } from './authorize.ts'
import { handlerFor, type ListenerKind } from './handler.ts'
import { chargeForCreating, withinMutationQuota } from './mutation-quota.ts'
import type { Services } from './services.ts'

export const createPartitions = (services: Services, listener: ListenerKind) =>
  handlerFor(CreatePartitionsRequest, CreatePartitionsResponse, {
    versions: [0, 3],
    requiredClusterAccess: 'per resource',
    listeners: ['broker', 'controller'],
    forwarded: true,
    async handle(request, context) {
      const mayAlter = rightTo(services, context, 'ALTER', 'TOPIC')
      const [allowed, refused] = split(request.topics, mayAlter, ({ name }) => name)
      const { controller } = services
      const [topics, throttled] = withinMutationQuota(allowed, context, 3, ({ name, count }) => {
        const topic = controller.image.topics.byName.get(name)
        return topic === undefined ? 0 : chargeForCreating(count - topic.partitions.size)
      })
      const decided = await controller.createPartitions({ ...request, topics })
      if (listener === 'broker') await services.settled()
      return {
        ...decided,
        results: [
          ...decided.results,
          ...failed(throttled, ErrorCode.THROTTLING_QUOTA_EXCEEDED),
          ...failed(refused, ErrorCode.TOPIC_AUTHORIZATION_FAILED),
        ],
      }
    },
    refuse: ({ topics }, errorCode) => ({ throttleTimeMs: 0, results: failed(topics, errorCode) }),
  })

const failed = (topics: readonly { name: string }[], errorCode: ErrorCode) =>
  topics.map(({ name }) => ({ name, errorCode, errorMessage: errorMessage(errorCode) }))
