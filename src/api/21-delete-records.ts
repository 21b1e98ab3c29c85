/**
 * DeleteRecords: v0-2
 *
 * Behavior:
 * - Requires DELETE on each topic. Rejects internal topics.
 * - Raises the log start offset of partitions that this broker leads. Responds when every live replica has done the
 *   same or the timeout expires (KIP-107).
 *
 * Version notes:
 * - v2 uses the flexible encoding.
 */
import { DeleteRecordsRequest, DeleteRecordsResponse } from '../../protocol/api/21-delete-records.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { DeleteRecordsEntry, DeleteRecordsResult } from '../replica/types.ts'
import { rightTo } from './authorize.ts'
import { distinct } from './distinct.ts'
import { handlerFor } from './handler.ts'
import { isInternalTopic } from './internal-topics.ts'
import type { Services } from './services.ts'
import { groupByTopic } from './topics.ts'

export const deleteRecords = (services: Services) =>
  handlerFor(DeleteRecordsRequest, DeleteRecordsResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const mayDelete = rightTo(services, context, 'DELETE', 'TOPIC')
      const refused: DeleteRecordsResult[] = []
      const entries: DeleteRecordsEntry[] = []
      for (const { name: topic, partitions } of request.topics) {
        for (const { partitionIndex: partition, offset } of partitions) {
          const refuse = (errorCode: ErrorCode) => refused.push({ topic, partition, errorCode, lowWatermark: -1 })
          if (!mayDelete(topic)) refuse(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
          else if (isInternalTopic(topic)) refuse(ErrorCode.INVALID_TOPIC_EXCEPTION)
          else entries.push({ topic, partition, offset })
        }
      }
      const wanted = distinct(entries, ({ topic, partition }) => `${topic}:${partition}`)
      const deleted = await services.replicas.deleteRecords(request.timeoutMs, wanted)
      return {
        throttleTimeMs: 0,
        topics: groupByTopic([...refused, ...deleted]).map(({ topic, items }) => ({
          name: topic,
          partitions: items.map(({ partition, lowWatermark, errorCode }) => ({
            partitionIndex: partition,
            lowWatermark,
            errorCode,
          })),
        })),
      }
    },

    refuse: (request, errorCode) => ({
      throttleTimeMs: 0,
      topics: request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, lowWatermark: -1, errorCode })),
      })),
    }),
  })
