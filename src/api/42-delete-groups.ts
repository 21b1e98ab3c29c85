/**
 * DeleteGroups: v0-3
 *
 * Behavior:
 * - Requires DELETE on each group.
 * - Deletes groups without members, and their offsets.
 *
 * Version notes:
 * - v3 has an error message for each group. Apache Kafka sets it only if its plug-in for storing Kafka Streams topology
 *   descriptions fails. This broker has no such plug-in, so the message is always null.
 */

import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../protocol/api/42-delete-groups.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { senderOf } from './audit.ts'
import { rightTo, split } from './authorize.ts'
import { removeGoneMembers } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const deleteGroups = (services: Services) =>
  handlerFor(DeleteGroupsRequest, DeleteGroupsResponse, {
    versions: [0, 3],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      const mayDelete = rightTo(services, context, 'DELETE', 'GROUP')
      const [groupsNames, refused] = split([...new Set(request.groupsNames)], mayDelete, (groupId) => groupId)
      await removeGoneMembers(services, context, 'change', groupsNames)
      const deleted = await services.groups.admin.deleteGroups({ ...request, groupsNames })
      for (const { groupId: group, errorCode } of deleted.results)
        if (errorCode === ErrorCode.NONE) services.logger.info('deleted a group', { group, ...senderOf(context) })
      const errorCode = ErrorCode.GROUP_AUTHORIZATION_FAILED
      return { ...deleted, results: [...deleted.results, ...refused.map((groupId) => ({ groupId, errorCode }))] }
    },
    refuse: (request, errorCode) => ({
      throttleTimeMs: 0,
      results: request.groupsNames.map((groupId) => ({ groupId, errorCode })),
    }),
  })
