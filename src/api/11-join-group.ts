/**
 * JoinGroup: v0-9
 *
 * Behavior:
 * - Responds when all members have joined the rebalance, or when the rebalance timeout expires.
 * - Returns INVALID_REQUEST if the client id or instance id is too long to begin a member id.
 *
 * Version notes:
 * - v1 adds the rebalance timeout. From v4 on, a new member first gets its id and must join again with it (KIP-394).
 * - v5 adds static members (KIP-345). v7 returns the protocol type. v8 adds the reason for joining (KIP-800).
 * - v9 can tell a group leader that is a static member to skip the assignment (KIP-814).
 */
import { JoinGroupRequest, JoinGroupResponse } from '../../protocol/api/11-join-group.ts'
import { demand } from './authorize.ts'
import { subscriptionWarning } from './auto-create.ts'
import { groupContext } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const joinGroup = (services: Services) => {
  const maybeWarn = subscriptionWarning(services)
  return handlerFor(JoinGroupRequest, JoinGroupResponse, {
    versions: [0, 9],
    requiredClusterAccess: 'per resource',
    waitsForClients: true,
    handle(request, context) {
      demand(services, context, 'READ', 'GROUP', request.groupId)
      maybeWarn(context)
      return services.groups.membership.joinGroup(request, groupContext(services, context))
    },
    refuse: (_request, errorCode, { apiVersion }) => ({
      errorCode,
      generationId: -1,
      protocolName: apiVersion >= 7 ? null : '',
      leader: '',
      memberId: '',
      members: [],
    }),
  })
}
