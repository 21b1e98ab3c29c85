/**
 * DeleteShareGroupOffsets: v0
 *
 * Behavior:
 * - Deletes a share group's state for the given topics (KIP-932). The group then consumes these topics as a new group
 *   would. Returns NON_EMPTY_GROUP while the group has members.
 * - Requires DELETE on the group and READ on each topic.
 */

import {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from '../../protocol/api/92-delete-share-group-offsets.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { senderOf } from './audit.ts'
import { demand, rightTo } from './authorize.ts'
import { removeGoneMembers } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { demandShareGroups, errorFields, offsetsFailed } from './share-requests.ts'

export const deleteShareGroupOffsets = (services: Services) =>
  handlerFor(DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'per resource',
    async handle({ groupId, topics }, context) {
      demandShareGroups(services)
      demand(services, context, 'DELETE', 'GROUP', groupId)
      const mayRead = rightTo(services, context, 'READ', 'TOPIC')
      const { byName } = services.image().topics
      const names = [...new Set(topics.map(({ topicName }) => topicName))]
      const topicIds = names.filter(mayRead).flatMap((name) => byName.get(name)?.id ?? [])
      await removeGoneMembers(services, context, 'change', [groupId])
      const deleted = await services.groups.shares.offsets.delete(groupId, topicIds)
      if (!(deleted instanceof Map)) return offsetsFailed(deleted.errorCode, deleted.errorMessage)
      const responses = names.map((topicName) => {
        const unknown = { topicName, topicId: ZERO_UUID }
        if (!mayRead(topicName)) return { ...unknown, ...errorFields(ErrorCode.TOPIC_AUTHORIZATION_FAILED) }
        const topicId = byName.get(topicName)?.id
        const code = topicId && deleted.get(topicId)
        if (topicId && typeof code === 'number') return { topicName, topicId, ...errorFields(code) }
        const message = topicId ? 'There is no offset information to delete.' : null
        return { ...unknown, ...errorFields(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message) }
      })
      for (const { topicName: topic, errorCode } of responses)
        if (errorCode === ErrorCode.NONE)
          services.logger.info('deleted offsets of a group', { group: groupId, topic, ...senderOf(context) })
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, responses }
    },
    refuse: (_request, errorCode) => offsetsFailed(errorCode),
  })
