/**
 * StreamsGroupDescribe: v0-1
 *
 * Behavior:
 * - Returns the epochs, the topology and the members of streams groups, and the current and target tasks of each member
 *   (KIP-1071).
 * - Returns GROUP_ID_NOT_FOUND for a group of another type.
 * - Requires DESCRIBE on the group and on all topics of its topology.
 * - Returns UNSUPPORTED_VERSION if this group protocol is disabled.
 *
 * Version notes:
 * - From v1 on, the response has the name of the group's assignor.
 * - From v1 on, a client may also ask for a separate topology description, which Streams clients can upload (KIP-1331).
 *   This broker does not accept such uploads, so it always answers that no description is stored.
 */
import {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from '../../protocol/api/89-streams-group-describe.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { describeModernGroups, refuseModernGroups } from './describe-modern-groups.ts'
import { whyNoGroups } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { topicsOfTopology } from './streams-topics.ts'

type Response = typeof StreamsGroupDescribeResponse.Input

const DESCRIPTION_NOT_STORED = 1
const HIDDEN_TOPICS = 'The described group uses topics that the client is not authorized to describe.'

export const streamsGroupDescribe = (services: Services) =>
  handlerFor(StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      if (whyNoGroups(services, 'streams') !== undefined) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
      const describe = (groupId: string) => {
        const group = services.groups.streams.describe(groupId)
        const isAsked = request.includeTopologyDescription && group.errorCode === ErrorCode.NONE
        return isAsked ? { ...group, topologyDescriptionStatus: DESCRIPTION_NOT_STORED } : group
      }
      const topicsOf = ({ topology }: ReturnType<typeof describe>) =>
        topicsOfTopology(topology).map((topicName) => ({ topicName }))
      return withoutAssignors(await describeModernGroups(services, context, request, describe, topicsOf, HIDDEN_TOPICS))
    },
    refuse: (request, errorCode) => withoutAssignors(refuseModernGroups(request, errorCode)),
  })

/**
 * Sets `assignorName` to null for the groups that have no assignor, such as a group with an error. This API requires
 * null instead of an empty string.
 */
const withoutAssignors = ({ groups, ...response }: Response): Response => ({
  ...response,
  groups: groups.map((group) => ({ ...group, assignorName: group.assignorName || null })),
})
