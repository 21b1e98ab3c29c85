import type { MetadataRequest } from '../../protocol/api/03-metadata.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { ANONYMOUS } from '../security/principal.ts'
import { rightTo } from './authorize.ts'
import type { RequestContext } from './handler.ts'
import { addressFor, askOther, outdated } from './referral.ts'
import type { Services } from './services.ts'
import { forbidden, type ResponseTopic } from './topic-metadata.ts'

/** Returns another broker's answer, with the client's listener and rights. `creatable` may be created if they are missing. */
export async function referredMetadata(
  services: Services,
  wanted: MetadataRequest['topics'],
  creatable: readonly string[],
  context: RequestContext,
) {
  // The other broker would create a topic with this node's rights and quotas, and the client's may have been revoked.
  const isOpen = services.authorizer === undefined && context.connection.principal.name === ANONYMOUS.name
  const allowAutoTopicCreation = creatable.length > 0 && context.usage === undefined && isOpen
  const answer = await askOther(services, API_KEY.METADATA, { topics: wanted, allowAutoTopicCreation }, ({ topics }) =>
    topics.map(({ errorCode }) => errorCode),
  )
  // A list of all topics is empty if this node's principal may describe none.
  if (wanted === null && answer.topics.length === 0 && services.image().topics.byName.size > 0) throw outdated()
  const brokers = answer.brokers.flatMap((broker) => {
    const address = addressFor(services, broker.nodeId, broker, context.connection)
    return address ? [{ ...broker, ...address }] : []
  })
  const reachable = new Set(brokers.map(({ nodeId }) => nodeId))
  const maySee = rightTo(services, context, 'DESCRIBE', 'TOPIC')
  const byId = new Set(wanted?.map(({ topicId }) => topicId).filter((topicId) => topicId !== ZERO_UUID))
  const topics = answer.topics.flatMap((topic): ResponseTopic | [] => {
    if (topic.name !== null && !maySee(topic.name)) {
      if (wanted === null) return []
      return byId.has(topic.topicId) ? forbidden(null, topic.topicId) : forbidden(topic.name, ZERO_UUID)
    }
    const partitions = topic.partitions.map((partition) =>
      reachable.has(partition.leaderId)
        ? partition
        : { ...partition, leaderId: -1, errorCode: ErrorCode.LEADER_NOT_AVAILABLE },
    )
    return { ...topic, partitions }
  })
  return { brokers, controllerId: answer.controllerId, topics }
}
