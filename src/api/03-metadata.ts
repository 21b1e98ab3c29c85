/**
 * Metadata: v0-13
 *
 * Behavior:
 * - Returns the brokers and partitions that this node knows, with each broker's address for the request's listener.
 * - Requires DESCRIBE on each topic; a request for all topics returns only those the client may describe. Creating a
 *   topic requires CREATE on the cluster or on the topic.
 * - Creates a requested topic that is missing, if both `auto.create.topics.enable` and the request allow auto-creation.
 *   The same response names the new topic's leaders. Apache Kafka instead returns UNKNOWN_TOPIC_OR_PARTITION until the
 *   topic exists, and some clients do not retry after that error. `odradek.auto.create.topics.answer` chooses.
 * - If all brokers are fenced, as when a whole cluster stops, librdkafka gets this broker in place of an empty list.
 * - A broker that knows its metadata to be outdated passes on another broker's answer (ADR 36).
 *
 * Version notes:
 * - v0 leaves out the replicas that are down, and then has REPLICA_NOT_AVAILABLE.
 * - v0 requests all topics with an empty list, v1 and later with null. v4 can disable auto-creation. v8-10 include
 *   authorized operations of the cluster.
 * - v10 adds topic ids (KIP-516); v12 requests topics by id; v13 adds a top-level error (KIP-1102), always NONE here.
 */

import { MetadataRequest, MetadataResponse } from '../../protocol/api/03-metadata.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { AllTopics } from './all-topics.ts'
import { authorizedOnCluster, authorizedOperations, type Right, rightTo } from './authorize.ts'
import { createMissingTopics, errorOfMissing, withheldTopics } from './auto-create.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import { isReferred } from './referral.ts'
import { referredMetadata } from './referred-metadata.ts'
import type { Services } from './services.ts'
import { describe, failed, forbidden, type ResponseTopic } from './topic-metadata.ts'
import { liveBrokers, registeredEndpoint } from './topics.ts'

type Brokers = MetadataResponse['brokers']
type RequestTopic = NonNullable<MetadataRequest['topics']>[number]

/** The first API version that can request topics by id. v10 and v11 have the field, but reject requests that set it. */
const TOPICS_BY_ID_SINCE = 12

export const metadata = (services: Services) => {
  const allTopics = new AllTopics((topic, context) => describe(services, topic, context))
  const withheldOf = withheldTopics(services)
  return handlerFor(MetadataRequest, MetadataResponse, {
    versions: [0, 13],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const { topics: wanted, includeTopicAuthorizedOperations, includeClusterAuthorizedOperations } = request
      const byId = wanted?.some(({ name, topicId }) => name === null || topicId !== ZERO_UUID) === true
      if (byId && context.apiVersion < TOPICS_BY_ID_SINCE) throw new ProtocolError(ErrorCode.INVALID_REQUEST)
      const all = request.topics === null || (context.apiVersion === 0 && request.topics.length === 0)
      const maySee = rightTo(services, context, 'DESCRIBE', 'TOPIC')
      const named = unique(wanted ?? [])
      const mayCreate = request.allowAutoTopicCreation && services.config['auto.create.topics.enable']
      const names = named.flatMap(({ name, topicId }) =>
        mayCreate && name !== null && topicId === ZERO_UUID ? name : [],
      )
      const referred =
        isReferred(services, context) && (await referredMetadata(services, all ? null : named, names, context))
      const outcomes = await createMissingTopics(services, referred ? [] : names, maySee, context)
      const withheld = withheldOf(names, outcomes)
      // Nothing is awaited from here on, so that the topics and the brokers come from the same version of the metadata.
      const describeNamed = ({ name, topicId }: RequestTopic) => {
        if (name === null || topicId !== ZERO_UUID) return describeById(services, topicId, maySee, context)
        if (!maySee(name)) return forbidden(name, ZERO_UUID)
        if (withheld?.has(name)) return failed(name, ZERO_UUID, errorOfMissing(name))
        return describeByName(services, name, outcomes.get(name), context)
      }
      const { brokers, controllerId, topics } = referred || {
        brokers: liveBrokers(services.image(), context.connection),
        controllerId: services.controllerId(),
        topics: all ? allTopics.list(services.image(), maySee, context) : named.map(describeNamed),
      }
      return {
        ...(includeClusterAuthorizedOperations
          ? { clusterAuthorizedOperations: authorizedOnCluster(services, context) }
          : {}),
        brokers: brokersFor(services, brokers, context),
        clusterId: services.clusterId,
        controllerId,
        topics: includeTopicAuthorizedOperations
          ? topics.map((topic) => withOperations(services, topic, context))
          : topics,
      }
    },

    refuse: (request, errorCode) => ({
      brokers: [],
      clusterId: null,
      controllerId: -1,
      topics: (request.topics ?? []).map(({ name, topicId }) => failed(name ?? '', topicId, errorCode)),
      errorCode,
    }),
  })
}

/**
 * librdkafka forgets each broker that a response lacks, and after an empty list it may never connect again (its issue
 * 5301). The Java client ignores an empty list, and so keeps the addresses that it knows.
 */
function brokersFor({ image, nodeId }: Services, live: Brokers, { connection }: RequestContext): Brokers {
  if (live.length > 0 || connection.library !== 'librdkafka') return live
  const own = image().cluster.brokers.get(nodeId)
  const endpoint = own && registeredEndpoint(own, connection)
  return endpoint ? [{ nodeId, ...endpoint }] : []
}

/** Drops repeated topics. */
function unique(topics: readonly RequestTopic[]): RequestTopic[] {
  return [...new Map(topics.map((topic) => [`${topic.topicId}/${topic.name}`, topic])).values()]
}

/**
 * Returns the metadata of the named topic, or an error if it does not exist. `outcome` is the result of the attempt to
 * create the topic automatically, if there was an attempt.
 */
function describeByName(
  services: Services,
  name: string,
  outcome: ErrorCode | undefined,
  context: RequestContext,
): ResponseTopic {
  const known = services.image().topics.byName.get(name)
  return known ? describe(services, known, context) : failed(name, ZERO_UUID, outcome || errorOfMissing(name))
}

function describeById(services: Services, topicId: string, maySee: Right, context: RequestContext): ResponseTopic {
  const topic = services.image().topics.byId.get(topicId)
  if (topic === undefined) return failed(null, topicId, ErrorCode.UNKNOWN_TOPIC_ID)
  return maySee(topic.name) ? describe(services, topic, context) : forbidden(null, topicId)
}

function withOperations(services: Services, topic: ResponseTopic, context: RequestContext): ResponseTopic {
  if (topic.name === null || topic.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return topic
  return { ...topic, topicAuthorizedOperations: authorizedOperations(services, context, 'TOPIC', topic.name) }
}
