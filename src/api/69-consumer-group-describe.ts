/**
 * ConsumerGroupDescribe: v0-1
 *
 * Behavior
 * - Returns epochs and members of consumer groups (KIP-848), each member with its partitions and its target.
 * - GROUP_ID_NOT_FOUND for a group of another type; clients then use DescribeGroups.
 * - Requires DESCRIBE on the group and on all topics that are assigned in it.
 * - UNSUPPORTED_VERSION if the protocol is switched off.
 *
 * Version notes
 * - v1 says which protocol each member uses (KIP-1099).
 */
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
  undescribedGroup,
} from '../../protocol/api/69-consumer-group-describe.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { authorizedOperations, rightTo, split } from './authorize.ts'
import { whyNoConsumerGroups } from './group-context.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import type { Services } from './services.ts'

export const consumerGroupDescribe = (services: Services) =>
  handlerFor(ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'per resource',
    handle({ groupIds, includeAuthorizedOperations }, context) {
      if (whyNoConsumerGroups(services) !== undefined) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
      // Each group is described once, so that the size of the response does not grow with repeated ids.
      const [asked, refused] = split(
        [...new Set(groupIds)],
        rightTo(services, context, 'DESCRIBE', 'GROUP'),
        (id) => id,
      )
      const groups = [
        ...refused.map((groupId) => undescribedGroup(groupId, ErrorCode.GROUP_AUTHORIZATION_FAILED)),
        ...asked.map((groupId) => describe(services, context, groupId, includeAuthorizedOperations)),
      ]
      return { throttleTimeMs: 0, groups }
    },
    refuse: ({ groupIds }, errorCode) => ({
      throttleTimeMs: 0,
      groups: groupIds.map((groupId) => undescribedGroup(groupId, errorCode)),
    }),
  })

function describe(services: Services, context: RequestContext, groupId: string, withOperations: boolean) {
  const group = services.groups.consumers.describe(groupId)
  const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
  const isVisible = group.members
    .flatMap(({ assignment, targetAssignment }) => [...assignment.topicPartitions, ...targetAssignment.topicPartitions])
    .every(({ topicName }) => mayDescribe(topicName))
  if (!isVisible) {
    const errorMessage = 'The group has described topic(s) that the client is not authorized to describe.'
    return undescribedGroup(groupId, ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage)
  }
  if (!withOperations || group.errorCode !== ErrorCode.NONE) return group
  return { ...group, authorizedOperations: authorizedOperations(services, context, 'GROUP', groupId) }
}
