/**
 * SyncGroup: v0-5
 *
 * Behavior:
 * - The group's leader sends the assignments of all members. Once the coordinator has stored them, it responds to each
 *   member with that member's assignment.
 *
 * Version notes:
 * - v3 adds static members (KIP-345). v5 requires the protocol type and name (KIP-559).
 */
import { SyncGroupRequest, SyncGroupResponse } from '../../protocol/api/14-sync-group.ts'
import { demand } from './authorize.ts'
import { groupContext } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const syncGroup = (services: Services) =>
  handlerFor(SyncGroupRequest, SyncGroupResponse, {
    versions: [0, 5],
    requiredClusterAccess: 'per resource',
    waitsForClients: true,
    handle(request, context) {
      demand(services, context, 'READ', 'GROUP', request.groupId)
      return services.groups.membership.syncGroup(request, groupContext(services, context))
    },
    refuse: (_request, errorCode) => ({ errorCode, assignment: Buffer.alloc(0) }),
  })
