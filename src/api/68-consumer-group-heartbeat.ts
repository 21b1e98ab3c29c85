/**
 * ConsumerGroupHeartbeat: v0-1
 *
 * Behavior:
 * - A member sends this request to join a consumer group (epoch 0), or to leave it (epoch -1, or -2 for a static member
 *   that will return). While it is in the group, the member sends this request to renew its session, to report the
 *   partitions that it owns and to fetch its assignment. The coordinator assigns the partitions (KIP-848).
 * - Requires READ on the group and DESCRIBE on each topic that is subscribed by name. A regular expression matches only
 *   topics that the client may describe.
 * - Returns UNSUPPORTED_VERSION if this group protocol is disabled.
 *
 * Version notes:
 * - v1 adds subscriptions by regular expression, and member ids that the client chooses (KIP-1082).
 */
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  failedHeartbeat,
} from '../../protocol/api/68-consumer-group-heartbeat.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { demand, rightTo } from './authorize.ts'
import { groupContext, whyNoGroups } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const consumerGroupHeartbeat = (services: Services) => {
  let hasWarned = false
  return handlerFor(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'per resource',
    handle(request, context) {
      const why = whyNoGroups(services, 'consumer')
      if (why !== undefined) {
        // The reason is logged too, because some clients show only the error code and not the message.
        if (!hasWarned) services.logger.warn(`refused a consumer with group.protocol=consumer. ${why}`)
        hasWarned = true
        return failedHeartbeat(ErrorCode.UNSUPPORTED_VERSION, why)
      }
      demand(services, context, 'READ', 'GROUP', request.groupId)
      const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
      if (request.subscribedTopicNames?.some((name) => !mayDescribe(name))) {
        return failedHeartbeat(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      }
      return services.groups.consumers.heartbeat(request, groupContext(services, context), mayDescribe)
    },
    refuse: (_request, errorCode) => failedHeartbeat(errorCode),
  })
}
