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
import { type OffsetChange, ResetDetector } from './audit-groups.ts'
import { demand, rightTo, split } from './authorize.ts'
import { groupContext } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { topicNaming } from './topics.ts'

const TOPIC_IDS_SINCE = 10

export const offsetCommit = (services: Services) => {
  const resets = new ResetDetector(services)
  return handlerFor(OffsetCommitRequest, OffsetCommitResponse, {
    versions: [0, 10],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      demand(services, context, 'READ', 'GROUP', request.groupId)
      const nameOf = topicNaming(services, context.apiVersion >= TOPIC_IDS_SINCE)
      const [topics, refused] = split(request.topics, rightTo(services, context, 'READ', 'TOPIC'), nameOf)
      const { groupId } = request
      const mayBeReset = request.memberId === '' && resets.mayBeReset(context, groupId)
      const log = mayBeReset && resets.audit(context, groupId)
      const committed = await services.groups.offsets.commitOffsets(
        { ...request, topics },
        groupContext(services, context),
      )
      if (log) {
        const accepted = acceptedOffsets(topics, committed.topics, nameOf)
        if (accepted.length > 0) resets.accepted(context, groupId)
        log(accepted)
      }
      return { topics: [...committed.topics, ...failed(refused, ErrorCode.TOPIC_AUTHORIZATION_FAILED)] }
    },
    refuse: (request, errorCode) => ({ topics: failed(request.topics, errorCode) }),
  })
}

type Topic = { readonly name?: string | undefined; readonly topicId?: string | undefined }

function acceptedOffsets(
  asked: OffsetCommitRequest['topics'],
  answered: (typeof OffsetCommitResponse.Input)['topics'] = [],
  nameOf: (topic: { name: string; topicId: string }) => string | undefined,
): OffsetChange[] {
  const keyOf = ({ name = '', topicId = '' }: Topic, partition = 0) => `${nameOf({ name, topicId })} ${partition}`
  const accepted = new Set(
    answered.flatMap((topic) =>
      (topic.partitions ?? []).flatMap((one) => (one.errorCode ? [] : keyOf(topic, one.partitionIndex))),
    ),
  )
  return asked.flatMap((topic) =>
    topic.partitions.flatMap(({ partitionIndex: partition, committedOffset: offset }) =>
      accepted.has(keyOf(topic, partition)) ? { topic: nameOf(topic)!, partition, offset } : [],
    ),
  )
}

const failed = (topics: OffsetCommitRequest['topics'], errorCode: ErrorCode) =>
  topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
  }))
