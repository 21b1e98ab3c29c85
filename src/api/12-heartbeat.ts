/**
 * Heartbeat: v0-4
 *
 * Behavior:
 * - Renews the member's session; returns REBALANCE_IN_PROGRESS if the member must rejoin.
 *
 * Version notes:
 * - v3 adds static members (KIP-345).
 */
import { HeartbeatRequest, HeartbeatResponse } from '../../protocol/api/12-heartbeat.ts'
import { demand } from './authorize.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const heartbeat = (services: Services) =>
  handlerFor(HeartbeatRequest, HeartbeatResponse, {
    versions: [0, 4],
    requiredClusterAccess: 'per resource',
    handle(request, context) {
      demand(services, context, 'READ', 'GROUP', request.groupId)
      return services.groups.membership.heartbeat(request, context.connection)
    },
    refuse: (_request, errorCode) => ({ errorCode }),
  })
