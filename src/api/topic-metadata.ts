import type { MetadataResponse } from '../../protocol/api/03-metadata.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import type { RequestContext } from './handler.ts'
import { isInternalTopic } from './internal-topics.ts'
import type { Services } from './services.ts'
import { brokerEndpoint, offlineReplicas } from './topics.ts'

export type ResponseTopic = (typeof MetadataResponse.Input)['topics'][number]

/**
 * The first API version that returns LISTENER_NOT_FOUND if the leader is alive but lacks the request's listener.
 * Earlier versions return LEADER_NOT_AVAILABLE.
 */
const LISTENER_NOT_FOUND_SINCE = 6

/** Returns a topic's entry in a Metadata response. */
export function describe(services: Services, topic: TopicImage, context: RequestContext): ResponseTopic {
  return {
    errorCode: ErrorCode.NONE,
    name: topic.name,
    topicId: topic.id,
    isInternal: isInternalTopic(topic.name),
    partitions: [...topic.partitions.values()].map((partition) => describePartition(services, partition, context)),
  }
}

/** Reports the leader as -1, with an error code, if the leader is down or lacks the client's listener. */
function describePartition(
  services: Services,
  partition: PartitionImage,
  { apiVersion, connection }: RequestContext,
): ResponseTopic['partitions'][number] {
  const { brokers } = services.image().cluster
  const alive = (id: number) => brokers.get(id)?.fenced === false
  const reachable = brokerEndpoint(services.image(), partition.leader, connection) !== undefined
  const unreachable =
    alive(partition.leader) && apiVersion >= LISTENER_NOT_FOUND_SINCE
      ? ErrorCode.LISTENER_NOT_FOUND
      : ErrorCode.LEADER_NOT_AVAILABLE
  const shown = (ids: readonly number[]) =>
    apiVersion > 0 ? ids : ids.filter((id) => brokerEndpoint(services.image(), id, connection) !== undefined)
  const replicaNodes = shown(partition.replicas)
  const ofReplicas = replicaNodes.length < partition.replicas.length ? ErrorCode.REPLICA_NOT_AVAILABLE : ErrorCode.NONE
  return {
    errorCode: reachable ? ofReplicas : unreachable,
    partitionIndex: partition.index,
    leaderId: reachable ? partition.leader : -1,
    leaderEpoch: partition.leaderEpoch,
    replicaNodes,
    isrNodes: shown(partition.isr),
    offlineReplicas: offlineReplicas(services.image(), partition),
  }
}

/** Returns the entry for a topic that the client may not describe. It does not reveal whether the topic exists. */
export const forbidden = (name: string | null, topicId: string): ResponseTopic =>
  failed(name, topicId, ErrorCode.TOPIC_AUTHORIZATION_FAILED)

export function failed(name: string | null, topicId: string, errorCode: ErrorCode): ResponseTopic {
  return { errorCode, name, topicId, isInternal: name !== null && isInternalTopic(name), partitions: [] }
}
