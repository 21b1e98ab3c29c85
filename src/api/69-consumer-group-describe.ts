/**
 * ConsumerGroupDescribe: v0-1
 *
 * Behavior:
 * - Returns the epochs and members of consumer groups (KIP-848), with their current and target assignments.
 * - Returns GROUP_ID_NOT_FOUND for a group of another type; clients then use DescribeGroups.
 * - Requires DESCRIBE on the group and on all topics in its members' assignments.
 * - Returns UNSUPPORTED_VERSION if the `consumer` group protocol is disabled.
 *
 * Version notes:
 * - v1 says which protocol each member uses (KIP-1099).
 */
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
} from '../../protocol/api/69-consumer-group-describe.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { describeModernGroups, refuseModernGroups } from './describe-modern-groups.ts'
import { whyNoGroups } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const consumerGroupDescribe = (services: Services) =>
  handlerFor(ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'per resource',
    handle(request, context) {
      if (whyNoGroups(services, 'consumer') !== undefined) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
      return describeModernGroups(
        services,
        context,
        request,
        (groupId) => services.groups.consumers.describe(groupId),
        ({ members }) =>
          members.flatMap((one) => [...one.assignment.topicPartitions, ...one.targetAssignment.topicPartitions]),
      )
    },
    refuse: refuseModernGroups,
  })
