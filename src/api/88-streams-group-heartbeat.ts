/**
 * StreamsGroupHeartbeat: v0-1
 *
 * Behavior:
 * - A member sends this request to join a streams group with its topology (epoch 0), or to leave it (epoch -1, or -2
 *   for a static member that will return). While it is in the group, the member sends this request to renew its
 *   session, to report the tasks that it owns and to fetch its assignment. The coordinator assigns the tasks
 *   (KIP-1071).
 * - Creates the missing repartition and changelog topics. Until all topics exist, the status field of the response says
 *   which topics are missing.
 * - Requires READ on the group, DESCRIBE on each topic of the topology, and CREATE for the topics that are missing.
 * - Returns UNSUPPORTED_VERSION if this group protocol is disabled.
 *
 * Version notes:
 * - v1 widens the acceptable recovery lag to an int64, and adds a status code for missing client tags. This broker
 *   never asks clients for a description of the topology (KIP-1331).
 */
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../protocol/api/88-streams-group-heartbeat.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { demand, rightTo } from './authorize.ts'
import { groupContext, whyNoGroups } from './group-context.ts'
import { handlerFor } from './handler.ts'
import { isInternalTopic } from './internal-topics.ts'
import type { Services } from './services.ts'
import { StreamsTopics, topicsOfTopology } from './streams-topics.ts'
import { isLegalTopicName } from './topics.ts'

const MISSING_INTERNAL_TOPICS = 3
/**
 * The response's `statusDetail` text is cut to this length. The text can list any number of topics, and could otherwise
 * exceed the protocol's size limit for strings.
 */
const MAX_DETAIL_CHARACTERS = 8000

export const streamsGroupHeartbeat = (services: Services) => {
  const internalTopics = new StreamsTopics(services)
  const failed = (errorCode: ErrorCode, message?: string) => services.groups.streams.failure(errorCode, message)
  let hasWarned = false
  return handlerFor(StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      const why = whyNoGroups(services, 'streams')
      if (why !== undefined) {
        // Kafka Streams hides the broker's error message from the user, so write the reason to the broker's log as
        // well.
        if (!hasWarned) services.logger.warn(`refused an application with group.protocol=streams. ${why}`)
        hasWarned = true
        return failed(ErrorCode.UNSUPPORTED_VERSION, why)
      }
      demand(services, context, 'READ', 'GROUP', request.groupId)
      const named = topicsOfTopology(request.topology)
      const problem = problemOfNames(named)
      if (problem) return failed(ErrorCode.STREAMS_INVALID_TOPOLOGY, problem)
      if (!named.every(rightTo(services, context, 'DESCRIBE', 'TOPIC'))) {
        return failed(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      }
      const { response, missingTopics } = await services.groups.streams.heartbeat(
        request,
        groupContext(services, context),
      )
      const obstacle =
        missingTopics.length > 0 &&
        internalTopics.create(request.groupId, missingTopics, context, 2 * response.heartbeatIntervalMs)
      const status = (response.status ?? []).map(({ statusCode, statusDetail }) => {
        const detail =
          obstacle && statusCode === MISSING_INTERNAL_TOPICS ? `${statusDetail}; ${obstacle}` : statusDetail
        return { statusCode, statusDetail: detail.slice(0, MAX_DETAIL_CHARACTERS) }
      })
      return { ...response, status }
    },
    refuse: (_request, errorCode) => failed(errorCode),
  })
}

function problemOfNames(topics: readonly string[]): string | undefined {
  const internal = topics.filter(isInternalTopic)
  if (internal.length > 0) return `Use of Kafka internal topics ${internal} in a Kafka Streams topology is prohibited.`
  const illegal = topics.filter((name) => !isLegalTopicName(name))
  return illegal.length > 0 ? `Topic names ${illegal} are not valid topic names.` : undefined
}
