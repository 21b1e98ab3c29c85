/**
 * OffsetDelete: v0
 *
 * Behavior:
 * - Requires DELETE on the group and READ on each topic (KIP-496).
 * - Fails with GROUP_SUBSCRIBED_TO_TOPIC for topics that members of a consumer group subscribe to, and with
 *   NON_EMPTY_GROUP if a group of another protocol type has members.
 */

import { OffsetDeleteRequest, OffsetDeleteResponse } from '../../protocol/api/47-offset-delete.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { offsetsAudit } from './audit-groups.ts'
import { demand, rightTo, split } from './authorize.ts'
import { removeGoneMembers } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const offsetDelete = (services: Services) =>
  handlerFor(OffsetDeleteRequest, OffsetDeleteResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      demand(services, context, 'DELETE', 'GROUP', request.groupId)
      const mayRead = rightTo(services, context, 'READ', 'TOPIC')
      const [topics, refused] = split(request.topics, mayRead, ({ name }) => name)
      await removeGoneMembers(services, context, 'change', [request.groupId])
      const log = offsetsAudit(services, context, request.groupId, 'deleted offsets of a group')
      const deleted = await services.groups.offsets.deleteOffsets({ ...request, topics })
      if (deleted.errorCode !== ErrorCode.NONE) return deleted
      log(
        deleted.topics.flatMap(({ name: topic, partitions }) =>
          partitions.flatMap(({ partitionIndex: partition, errorCode }) => (errorCode ? [] : { topic, partition })),
        ),
      )
      return { ...deleted, topics: [...deleted.topics, ...refused.map(forbidden)] }
    },
    refuse: (_, errorCode) => ({ errorCode, throttleTimeMs: 0, topics: [] }),
  })

const forbidden = ({ name, partitions }: OffsetDeleteRequest['topics'][number]) => ({
  name,
  partitions: partitions.map(({ partitionIndex }) => ({
    partitionIndex,
    errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  })),
})
