/**
 * DeleteRecords: v0-2
 *
 * Behavior:
 * - Requires DELETE on each topic. Rejects internal topics, and unlike Apache Kafka `__remote_log_metadata` while a
 *   topic is tiered.
 * - Raises the log start offset of partitions that this broker leads. Responds when every live replica has done the
 *   same or the timeout expires (KIP-107).
 *
 * Version notes:
 * - v2 uses the flexible encoding.
 */

import { DeleteRecordsRequest, DeleteRecordsResponse } from '../../protocol/api/21-delete-records.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { tieredTopics } from '../metadata/tiered-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../metadata/topic-names.ts'
import type { DeleteRecordsEntry, DeleteRecordsResult } from '../replica/types.ts'
import { senderOf } from './audit.ts'
import { isAdminTool } from './audit-groups.ts'
import { rightTo } from './authorize.ts'
import { distinct } from './distinct.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import { isInternalTopic } from './internal-topics.ts'
import type { Services } from './services.ts'
import { groupByTopic } from './topics.ts'

/** The topics that Kafka Streams purges after its commits: repartition topics, and those of foreign-key joins. */
const REPARTITION_TOPIC = /-repartition$|-subscription-(registration|response)(-\d+)?-topic$/i

export const deleteRecords = (services: Services) =>
  handlerFor(DeleteRecordsRequest, DeleteRecordsResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const mayDelete = rightTo(services, context, 'DELETE', 'TOPIC')
      let isTiering: boolean | undefined
      const hasTieredTopic = () => (isTiering ??= tieredTopics(services.image()).length > 0)
      const refused: DeleteRecordsResult[] = []
      const entries: DeleteRecordsEntry[] = []
      for (const { name: topic, partitions } of request.topics) {
        const listsSegments = topic === REMOTE_METADATA_TOPIC && hasTieredTopic()
        for (const { partitionIndex: partition, offset } of partitions) {
          const refuse = (errorCode: ErrorCode) => refused.push({ topic, partition, errorCode, lowWatermark: -1 })
          if (!mayDelete(topic)) refuse(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
          else if (isInternalTopic(topic)) refuse(ErrorCode.INVALID_TOPIC_EXCEPTION)
          else if (listsSegments) refuse(ErrorCode.POLICY_VIOLATION)
          else entries.push({ topic, partition, offset })
        }
      }
      const wanted = distinct(entries, ({ topic, partition }) => `${topic}:${partition}`)
      const deleted = await deleteAndLog(services, context, request.timeoutMs, wanted)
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

/** Logs before it waits for the followers, since the records are gone even if that wait fails. */
function deleteAndLog(
  { replicas, logger }: Services,
  context: RequestContext,
  timeoutMs: number,
  entries: readonly DeleteRecordsEntry[],
): Promise<DeleteRecordsResult[]> {
  const startOf = ({ topic, partition }: DeleteRecordsEntry) => replicas.partition(topic, partition)?.log.logStartOffset
  const before = entries.map(startOf)
  const results = replicas.deleteRecords(timeoutMs, entries)
  for (const { topic, items } of groupByTopic(entries.filter((entry, index) => startOf(entry) !== before[index]))) {
    const startOffsets = items.map((entry) => `${entry.partition}:${startOf(entry)}`).join()
    const isPurge = REPARTITION_TOPIC.test(topic) && !isAdminTool(context.clientId)
    logger[isPurge ? 'debug' : 'info']('deleted records', { topic, startOffsets, ...senderOf(context) })
  }
  const tiered = entries.flatMap(({ topic, partition }) => {
    const replica = replicas.partition(topic, partition)
    return replica?.isLeader && replica.log.isTiered ? replica.log.tiering.noteStart() : []
  })
  return tiered.length === 0 ? results : Promise.all([results, ...tiered]).then(() => results)
}
