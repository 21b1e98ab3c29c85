/**
 * ShareGroupDescribe: v1
 *
 * Behavior:
 * - Returns the epochs and members of share groups, and the partitions of each member (KIP-932).
 * - Returns GROUP_ID_NOT_FOUND for a group of another type.
 * - Requires DESCRIBE on the group and on all topics that are assigned in it.
 * - Returns UNSUPPORTED_VERSION while share.version is 0.
 */
import { ShareGroupDescribeRequest, ShareGroupDescribeResponse } from '../../protocol/api/77-share-group-describe.ts'
import { describeModernGroups, refuseModernGroups } from './describe-modern-groups.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { demandShareGroups } from './share-requests.ts'

export const shareGroupDescribe = (services: Services) =>
  handlerFor(ShareGroupDescribeRequest, ShareGroupDescribeResponse, {
    versions: [1, 1],
    requiredClusterAccess: 'per resource',
    handle(request, context) {
      demandShareGroups(services)
      return describeModernGroups(
        services,
        context,
        request,
        (groupId) => services.groups.shares.describe(groupId),
        ({ members }) => members.flatMap(({ assignment }) => assignment.topicPartitions),
      )
    },
    refuse: refuseModernGroups,
  })
