import type { MetadataRequest } from '../../protocol/api/03-metadata.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { RequestContext } from './handler.ts'
import { addressFor, askOther } from './referral.ts'
import type { Services } from './services.ts'
import type { ResponseTopic } from './topic-metadata.ts'

/** Returns another broker's answer, with the client's listener. `creatable` may be created if they are missing. */
export async function referredMetadata(
  services: Services,
  wanted: MetadataRequest['topics'],
  creatable: readonly string[],
  context: RequestContext,
) {
  // The other broker would create a topic without the client's quotas.
  const allowAutoTopicCreation = creatable.length > 0 && context.usage === undefined
  const answer = await askOther(services, API_KEY.METADATA, { topics: wanted, allowAutoTopicCreation })
  const brokers = answer.brokers.flatMap((broker) => {
    const address = addressFor(services, broker.nodeId, broker, context.connection)
    return address ? [{ ...broker, ...address }] : []
  })
  const reachable = new Set(brokers.map(({ nodeId }) => nodeId))
  const topics = answer.topics.map((topic): ResponseTopic => {
    const partitions = topic.partitions.map((partition) =>
      reachable.has(partition.leaderId)
        ? partition
        : { ...partition, leaderId: -1, errorCode: ErrorCode.LEADER_NOT_AVAILABLE },
    )
    return { ...topic, partitions }
  })
  return { brokers, controllerId: answer.controllerId, topics }
}
