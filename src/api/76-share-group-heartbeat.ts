/**
 * ShareGroupHeartbeat: v1
 *
 * Behavior:
 * - A member sends this request to join a share group (epoch 0), to renew its session and fetch its assignment, or to
 *   leave (epoch -1). See KIP-932.
 * - A partition is assigned only after the share coordinator has created the group's state for it. The first member of
 *   a new group therefore gets no partitions in its first response.
 * - Requires READ on the group and DESCRIBE on each subscribed topic.
 * - Returns UNSUPPORTED_VERSION while share.version is 0.
 */

import { failedHeartbeat } from '../../protocol/api/68-consumer-group-heartbeat.ts'
import { ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse } from '../../protocol/api/76-share-group-heartbeat.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { demand, rightTo } from './authorize.ts'
import { groupContext } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { hasShareGroups, isMemberId, SHARE_GROUPS_OFF } from './share-requests.ts'

export const shareGroupHeartbeat = (services: Services) => {
  let hasWarned = false
  return handlerFor(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, {
    versions: [1, 1],
    requiredClusterAccess: 'per resource',
    handle(request, context) {
      if (!hasShareGroups(services)) {
        // The reason is logged too, because some clients show only the error code and not the message.
        if (!hasWarned) services.logger.warn(`refused a share consumer. ${SHARE_GROUPS_OFF}`)
        hasWarned = true
        return failedHeartbeat(ErrorCode.UNSUPPORTED_VERSION, SHARE_GROUPS_OFF)
      }
      demand(services, context, 'READ', 'GROUP', request.groupId)
      if (!isMemberId(request.memberId)) return failedHeartbeat(ErrorCode.INVALID_REQUEST)
      const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
      if (request.subscribedTopicNames?.some((name) => !mayDescribe(name))) {
        return failedHeartbeat(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      }
      return services.groups.shares.heartbeat(request, groupContext(services, context))
    },
    refuse: (_request, errorCode) => failedHeartbeat(errorCode),
  })
}
