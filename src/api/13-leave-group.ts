/**
 * LeaveGroup: v0-5
 *
 * Behavior:
 * - Removes members by member id, or static members by instance id.
 *
 * Version notes:
 * - v3 can remove several members at once (KIP-345). v5 adds the reason for leaving (KIP-800).
 */

import { LeaveGroupRequest, LeaveGroupResponse } from '../../protocol/api/13-leave-group.ts'
import { logRemovedMembers } from './audit-groups.ts'
import { demand } from './authorize.ts'
import { groupContext } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const leaveGroup = (services: Services) =>
  handlerFor(LeaveGroupRequest, LeaveGroupResponse, {
    versions: [0, 5],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      demand(services, context, 'READ', 'GROUP', request.groupId)
      const response = await services.groups.membership.leaveGroup(request, groupContext(services, context))
      logRemovedMembers(services, context, request, response)
      return response
    },
    refuse: (_request, errorCode) => ({ errorCode, members: [] }),
  })
