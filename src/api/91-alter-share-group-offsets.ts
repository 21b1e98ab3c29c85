/**
 * AlterShareGroupOffsets: v0
 *
 * Behavior:
 * - Sets the start offsets of a share group, and clears the delivery states of the records in the affected partitions
 *   (KIP-932). Creates the group if it does not exist. Returns NON_EMPTY_GROUP if the group has members.
 * - Requires READ on the group and on each topic.
 */

import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from '../../protocol/api/91-alter-share-group-offsets.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { idOf } from '../../protocol/share/state.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { senderOf } from './audit.ts'
import { demand, rightTo } from './authorize.ts'
import { distinct } from './distinct.ts'
import { removeGoneMembers } from './group-context.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { demandShareGroups, errorFields, offsetsFailed } from './share-requests.ts'

export const alterShareGroupOffsets = (services: Services) =>
  handlerFor(AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'per resource',
    async handle({ groupId, topics }, context) {
      demandShareGroups(services)
      demand(services, context, 'READ', 'GROUP', groupId)
      const mayRead = rightTo(services, context, 'READ', 'TOPIC')
      const { byName } = services.image().topics
      const asked = topics.map(({ topicName, partitions }) => {
        const isAllowed = mayRead(topicName)
        const topic = isAllowed ? byName.get(topicName) : undefined
        const topicId = topic?.id ?? ZERO_UUID
        const starts = partitions.map(({ partitionIndex: partition, startOffset }) => ({
          topicId,
          partition,
          startOffset,
        }))
        const ifNone = isAllowed ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.TOPIC_AUTHORIZATION_FAILED
        return {
          topicName,
          topicId,
          starts,
          ifNone,
          valid: starts.filter((one) => topic?.partitions.has(one.partition)),
        }
      })
      const valid = distinct(
        asked.flatMap((topic) => topic.valid),
        idOf,
      ).map((start) => ({ groupId, ...start }))
      const client = { clientId: context.clientId, host: context.connection.remote.host }
      await removeGoneMembers(services, context, 'change', [groupId])
      const altered = await services.groups.shares.offsets.alter(groupId, valid, client)
      if (!Array.isArray(altered)) return offsetsFailed(altered.errorCode, altered.errorMessage)
      const codes = new Map(altered.map((result) => [idOf(result), result.errorCode]))
      for (const { topicName: topic, valid } of asked) {
        const set = valid.filter((one) => codes.get(idOf(one)) === ErrorCode.NONE)
        const offsets = set.map(({ partition, startOffset }) => `${partition}:${startOffset}`).join()
        if (set.length > 0)
          services.logger.info('set offsets of a share group', { group: groupId, topic, offsets, ...senderOf(context) })
      }
      const responses = asked.map(({ topicName, topicId, starts, ifNone }) => ({
        topicName,
        topicId,
        partitions: starts.map((one) => ({
          partitionIndex: one.partition,
          ...errorFields(codes.get(idOf(one)) ?? ifNone),
        })),
      }))
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, responses }
    },
    refuse: (_request, errorCode) => offsetsFailed(errorCode),
  })
