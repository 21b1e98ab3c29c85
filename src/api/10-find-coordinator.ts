/**
 * FindCoordinator: v0-6
 *
 * Behavior:
 * - For a group (key type 0), returns the leader of the group's `__consumer_offsets` partition. The first request
 *   creates this topic.
 * - For a transactional id (key type 1), does the same with the topic `__transaction_state`.
 * - For a share partition (key type 2), does the same with the topic `__share_group_state`. The key has the form
 *   `group:topicId:partition`.
 * - Requires DESCRIBE on the group or transactional id, or CLUSTER_ACTION for a share partition (only brokers request
 *   these).
 * - Returns INVALID_REQUEST for an unknown key type and for a malformed share partition key.
 * - A broker that knows its metadata to be outdated passes on another broker's answer (ADR 36).
 *
 * Version notes:
 * - v1 adds the key type. v4 accepts several keys (KIP-699). v6 adds the key type for share partitions (KIP-932). If
 *   there is no error, the error message is "NONE" in v1-3 and empty in v4 and later, as in Apache Kafka 4.
 */

import { FindCoordinatorRequest, FindCoordinatorResponse } from '../../protocol/api/10-find-coordinator.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorMessage, errorName } from '../../protocol/errors.ts'
import type { Leadership } from '../coordinator/runtime/ports.ts'
import { demand, rightTo } from './authorize.ts'
import { createMissingTopic } from './auto-create.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import { INTERNAL_TOPICS, KEY_TYPE } from './internal-topics.ts'
import { addressFor, askOther, isReferred } from './referral.ts'
import type { Services } from './services.ts'
import { brokerEndpoint } from './topics.ts'

type Found = ReturnType<typeof notFound>

const SHARE_GROUPS_SINCE = 6
/** Matches the coordinator key of a share partition, which has the form `group:topicId:partition`. */
const SHARE_KEY = /^.+:[\w-]{22}:\d+$/s

export const findCoordinator = (services: Services) =>
  handlerFor(FindCoordinatorRequest, FindCoordinatorResponse, {
    versions: [0, 6],
    requiredClusterAccess: 'per resource',

    async handle(request, context) {
      const keys = context.apiVersion >= 4 ? request.coordinatorKeys : [request.key]
      const coordinators = []
      for (const key of keys) {
        const refusal = refusalOf(services, request.keyType, key, context)
        const found = refusal ? notFound(refusal) : await find(services, key, request.keyType, context)
        coordinators.push({ key, ...found, ...(context.apiVersion >= 4 ? { errorMessage: '' } : {}) })
      }
      if (context.apiVersion >= 4) return { coordinators }
      const { key: _, ...only } = coordinators[0]!
      return only
    },

    refuse: (request, errorCode, { apiVersion }) => {
      const absent = notFound(errorCode)
      return apiVersion >= 4 ? { coordinators: request.coordinatorKeys.map((key) => ({ key, ...absent })) } : absent
    },
  })

/** Returns undefined if the client may look up the coordinator of `key`, and otherwise the authorization error. */
function refusalOf(services: Services, keyType: number, key: string, context: RequestContext): ErrorCode | undefined {
  const mayDescribe = (type: 'GROUP' | 'TRANSACTIONAL_ID') => rightTo(services, context, 'DESCRIBE', type)(key)
  if (keyType === KEY_TYPE.GROUP && !mayDescribe('GROUP')) return ErrorCode.GROUP_AUTHORIZATION_FAILED
  if (keyType === KEY_TYPE.TRANSACTION && !mayDescribe('TRANSACTIONAL_ID'))
    return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
  if (keyType === KEY_TYPE.SHARE && context.apiVersion >= SHARE_GROUPS_SINCE)
    demand(services, context, 'CLUSTER_ACTION', 'CLUSTER')
  return undefined
}

async function find(services: Services, key: string, keyType: number, context: RequestContext): Promise<Found> {
  const topic = INTERNAL_TOPICS.find((each) => each.keyType === keyType)
  const isValid = keyType !== KEY_TYPE.SHARE || (context.apiVersion >= SHARE_GROUPS_SINCE && SHARE_KEY.test(key))
  if (!topic || !isValid) return notFound(ErrorCode.INVALID_REQUEST)
  if (isReferred(services, context)) return ofOtherBroker(services, key, keyType, context)
  return leaderOf(services, topic.name, services[topic.coordinator], key, context)
}

async function ofOtherBroker(services: Services, key: string, keyType: number, context: RequestContext) {
  const request = { keyType, coordinatorKeys: [key] }
  const { coordinators } = await askOther(services, API_KEY.FIND_COORDINATOR, request)
  const [found] = coordinators
  const address = found?.errorCode === ErrorCode.NONE && addressFor(services, found.nodeId, found, context.connection)
  return address ? foundAt(found.nodeId, address) : notFound(ErrorCode.COORDINATOR_NOT_AVAILABLE)
}

interface Coordinator {
  partitionFor(key: string): number
  readonly leadership: Leadership
}

/**
 * Returns the coordinator for `key`. Each key maps to one partition of an internal topic, and that partition's leader
 * is the coordinator. Creates the topic if it is missing.
 */
async function leaderOf(
  services: Services,
  topic: string,
  coordinator: Coordinator,
  key: string,
  { connection }: RequestContext,
): Promise<Found> {
  if (!services.image().topics.byName.has(topic)) await createMissingTopic(services, topic)
  const partition = services.image().topics.byName.get(topic)?.partitions.get(coordinator.partitionFor(key))
  const endpoint = partition && brokerEndpoint(services.image(), partition.leader, connection)
  if (!partition || !endpoint) return notFound(ErrorCode.COORDINATOR_NOT_AVAILABLE)
  // The coordinator for the key is the leader of one partition of an internal topic. If this broker has only just
  // become that leader, it may not have taken up the coordinator role yet. Wait until it has, because the client will
  // send its next request here at once.
  if (partition.leader === services.nodeId && !coordinator.leadership.isElected(partition.index))
    await services.settled()
  return foundAt(partition.leader, endpoint)
}

function foundAt(nodeId: number, { host, port }: { host: string; port: number }): Found {
  return { errorCode: ErrorCode.NONE, errorMessage: errorName(ErrorCode.NONE), nodeId, host, port }
}

function notFound(errorCode: ErrorCode) {
  return { errorCode, errorMessage: errorMessage(errorCode), nodeId: -1, host: '', port: -1 }
}
