/**
 * DeleteTopics: v0-6
 *
 * Behavior:
 * - Requires DELETE on the cluster or on each topic. Without DESCRIBE the response does not reveal whether a topic
 *   exists.
 * - The controller deletes each topic separately. If the controller's node is also a broker, the response waits until
 *   that broker has removed its replicas of the deleted topics. A forwarded request is answered at the commit.
 *
 * Version notes:
 * - From v3 on, the error for disabled topic deletion is TOPIC_DELETION_DISABLED instead of INVALID_REQUEST.
 * - From v5 on, the response has error messages, and may have the error THROTTLING_QUOTA_EXCEEDED (KIP-599).
 * - v6 can identify topics by id (KIP-516). Apache Kafka 4 serves v1 and later.
 */
import { DeleteTopicsRequest, DeleteTopicsResponse } from '../../protocol/api/20-delete-topics.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { senderOf } from './audit.ts'
import { topicAccess } from './authorize.ts'
import { handlerFor, type ListenerKind } from './handler.ts'
import { withinMutationQuota } from './mutation-quota.ts'
import type { Services } from './services.ts'

type Topics = DeleteTopicsRequest['topics']

const IDS_SINCE = 6

export const deleteTopics = (services: Services, listener: ListenerKind) =>
  handlerFor(DeleteTopicsRequest, DeleteTopicsResponse, {
    versions: [0, 6],
    requiredClusterAccess: 'per resource',
    listeners: ['broker', 'controller'],
    forwarded: true,
    async handle(request, context) {
      const access = topicAccess(services, context)
      const { controller } = services
      const { apiVersion } = context
      const [topics, throttled] = withinMutationQuota(
        topicsIn(request, apiVersion),
        context,
        5,
        ({ name, topicId }) => {
          const { byName, byId } = controller.image.topics
          const topic = name === null ? byId.get(topicId) : byName.get(name)
          return topic !== undefined && access.mayDelete(topic.name) ? topic.partitions.size : 0
        },
      )
      const admitted = apiVersion >= IDS_SINCE ? { topics } : { topicNames: topics.map(({ name }) => name!) }
      const response = await controller.deleteTopics({ ...request, ...admitted }, apiVersion, access)
      for (const { name: topic, topicId, errorCode } of response.responses)
        if (errorCode === ErrorCode.NONE)
          services.logger.info('deleted a topic', { topic, topicId, ...senderOf(context) })
      if (listener === 'broker') await services.settled()
      return {
        ...response,
        responses: [...response.responses, ...failed(throttled, ErrorCode.THROTTLING_QUOTA_EXCEEDED)],
      }
    },
    refuse: (request, errorCode, { apiVersion }) => ({ responses: failed(topicsIn(request, apiVersion), errorCode) }),
  })

const topicsIn = ({ topics, topicNames }: DeleteTopicsRequest, apiVersion: number): Topics =>
  apiVersion >= IDS_SINCE ? topics : topicNames.map((name) => ({ name, topicId: ZERO_UUID }))

const failed = (topics: Topics, errorCode: ErrorCode) =>
  topics.map((topic) => ({ ...topic, errorCode, errorMessage: errorMessage(errorCode) }))
