/**
 * DescribeGroups: v0-6
 *
 * Behavior:
 * - Requires DESCRIBE on each group.
 * - The state of a missing group is Dead. Member metadata and assignments are returned only while a group is Stable.
 *
 * Version notes:
 * - v3 adds authorized operations. v4 adds instance ids (KIP-345).
 * - v6 returns GROUP_ID_NOT_FOUND with a message for a missing group (KIP-1043).
 */
import { DescribeGroupsRequest, DescribeGroupsResponse } from '../../protocol/api/15-describe-groups.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { authorizedOperations, rightTo, split } from './authorize.ts'
import { groupContext, removeGoneMembers } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const describeGroups = (services: Services) =>
  handlerFor(DescribeGroupsRequest, DescribeGroupsResponse, {
    versions: [0, 6],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      const mayDescribe = rightTo(services, context, 'DESCRIBE', 'GROUP')
      const [asked, refused] = split(request.groups, mayDescribe, (groupId) => groupId)
      await removeGoneMembers(services, context, 'description', asked)
      const { groups } = await services.groups.admin.describeGroups(
        { ...request, groups: asked },
        groupContext(services, context),
      )
      const described = groups.map((group) => {
        if (!request.includeAuthorizedOperations || group.errorCode !== ErrorCode.NONE) return group
        return { ...group, authorizedOperations: authorizedOperations(services, context, 'GROUP', group.groupId) }
      })
      return { groups: [...described, ...refused.map((groupId) => failed(groupId, GROUP_AUTHORIZATION_FAILED))] }
    },
    refuse: (request, errorCode) => ({ groups: request.groups.map((groupId) => failed(groupId, errorCode)) }),
  })

const { GROUP_AUTHORIZATION_FAILED } = ErrorCode

const failed = (groupId: string, errorCode: ErrorCode) => ({
  errorCode,
  groupId,
  groupState: errorCode === ErrorCode.GROUP_ID_NOT_FOUND ? 'Dead' : '',
  protocolType: '',
  protocolData: '',
  members: [],
})
