/**
 * DescribeShareGroupOffsets: v0-1
 *
 * Behavior:
 * - Returns each share group's start offsets in the given partitions, or in all partitions for which the group has
 *   state (KIP-932). The offset is -1 for a partition that the group has not started to read.
 * - Requires DESCRIBE on the group and on each topic. If the request asks for all topics, the response lists only the
 *   topics that the client may describe.
 *
 * Version notes:
 * - v1 adds the lag: the number of records that are below the high watermark and have not completed delivery
 *   (KIP-1226).
 */
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from '../../protocol/api/90-describe-share-group-offsets.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { rightTo, split } from './authorize.ts'
import { distinct } from './distinct.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { demandShareGroups, errorFields } from './share-requests.ts'

export const describeShareGroupOffsets = (services: Services) =>
  handlerFor(DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      demandShareGroups(services)
      const groups = []
      // Each group is described once, so that the size of the response does not grow with repeated ids.
      for (const group of distinct(request.groups, ({ groupId }) => groupId))
        groups.push(await describe(services, context, group))
      return { throttleTimeMs: 0, groups }
    },
    refuse: ({ groups }, errorCode) => ({
      throttleTimeMs: 0,
      groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode })),
    }),
  })

async function describe(
  services: Services,
  context: RequestContext,
  { groupId, topics }: DescribeShareGroupOffsetsRequest['groups'][number],
) {
  const { offsets } = services.groups.shares
  if (!rightTo(services, context, 'DESCRIBE', 'GROUP')(groupId)) {
    return { groupId, topics: [], errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }
  }
  const asked = topics ? distinct(topics, ({ topicName }) => topicName) : offsets.partitionsOf(groupId)
  if (typeof asked === 'number') return { groupId, topics: [], ...errorFields(asked) }
  const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
  const [allowed, refused] = split(asked, mayDescribe, ({ topicName }) => topicName)
  const forbidden = { startOffset: -1, leaderEpoch: 0, ...errorFields(ErrorCode.TOPIC_AUTHORIZATION_FAILED) }
  const hidden = (topics ? refused : []).map(({ topicName, partitions }) => ({
    topicName,
    topicId: ZERO_UUID,
    partitions: partitions.map((partitionIndex) => ({ partitionIndex, ...forbidden })),
  }))
  return { groupId, topics: [...(await offsets.describe(groupId, allowed)), ...hidden], errorCode: ErrorCode.NONE }
}
