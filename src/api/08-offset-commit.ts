/**
 * OffsetCommit: v0-10
 *
 * Behavior:
 * - Requires READ on the group and on each topic.
 * - Each partition is accepted or rejected on its own. An unknown partition is rejected, for example, and so is an
 *   offset whose metadata string is too long.
 * - The broker writes the accepted offsets to `__consumer_offsets` in one record batch, and responds when that batch is
 *   committed.
 *
 * Version notes:
 * - A v0 request asks to store offsets in ZooKeeper, so it gets UNSUPPORTED_VERSION for every partition. v2-4 carry a
 *   retention time.
 * - v9 allows member epochs of the consumer protocol (KIP-848). v10 identifies topics by id.
 */

import { OffsetCommitRequest, OffsetCommitResponse } from '../../protocol/api/08-offset-commit.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { auditedOffsets, resetDetector } from './audit-groups.ts'
import { demand, rightTo, split } from './authorize.ts'
import { groupContext } from './group-context.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import type { Services } from './services.ts'
import { topicNaming } from './topics.ts'

const TOPIC_IDS_SINCE = 10

export const offsetCommit = (services: Services) => {
  const mayBeReset = resetDetector()
  return handlerFor(OffsetCommitRequest, OffsetCommitResponse, {
    versions: [0, 10],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      demand(services, context, 'READ', 'GROUP', request.groupId)
      const nameOf = topicNaming(services, context.apiVersion >= TOPIC_IDS_SINCE)
      const [topics, refused] = split(request.topics, rightTo(services, context, 'READ', 'TOPIC'), nameOf)
      const allowed = { ...request, topics }
      const committed = await (request.memberId === '' && mayBeReset(context, request.groupId)
        ? commitAndLog(services, allowed, context)
        : commit(services, allowed, context))
      return { topics: [...committed.topics, ...failed(refused, ErrorCode.TOPIC_AUTHORIZATION_FAILED)] }
    },
    refuse: (request, errorCode) => ({ topics: failed(request.topics, errorCode) }),
  })
}

const commit = (services: Services, request: OffsetCommitRequest, context: RequestContext) =>
  services.groups.offsets.commitOffsets(request, groupContext(services, context))

const commitAndLog: typeof commit = (services, request, context) =>
  auditedOffsets(services, context, request.groupId, 'set offsets from outside a group', () =>
    commit(services, request, context),
  )

const failed = (topics: OffsetCommitRequest['topics'], errorCode: ErrorCode) =>
  topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }))
