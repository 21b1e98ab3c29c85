/**
 * DescribeCluster: v0-2
 *
 * Behavior:
 * - A broker listener returns the brokers (endpoint type 1), and a controller listener returns the controllers (type
 *   2). Each node is listed with its address for the listener that received the request.
 * - Returns MISMATCHED_ENDPOINT_TYPE if a request asks a broker listener for controllers, or a controller listener for
 *   brokers. Returns UNSUPPORTED_ENDPOINT_TYPE for an unknown endpoint type.
 * - A broker returns the authorized operations only to a client that has DESCRIBE on the cluster. Any client gets the
 *   rest of the response.
 * - A controller describes the cluster only if the client has ALTER on the cluster and the cluster's metadata.version
 *   supports controller registration.
 *
 * Version notes:
 * - v1 adds the endpoint type (KIP-919). v2 can include fenced brokers (KIP-1073).
 */
import { DescribeClusterRequest, DescribeClusterResponse } from '../../protocol/api/60-describe-cluster.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorMessage, ProtocolError } from '../../protocol/errors.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import { authorizedOnCluster } from './authorize.ts'
import { handlerFor, type ListenerKind } from './handler.ts'
import { askOther, isReferred } from './referral.ts'
import type { Services } from './services.ts'
import { endpointFor, hostFor } from './topics.ts'

const ENDPOINT_TYPE = { broker: 1, controller: 2 } as const
const MISMATCH = {
  broker: 'This address is that of a broker, and the request is for a controller. Give it in bootstrap.servers.',
  controller:
    'This address is that of a controller, and the request is for a broker. Give it in bootstrap.controllers.',
}

export const describeCluster = (services: Services, kind: ListenerKind) =>
  handlerFor(DescribeClusterRequest, DescribeClusterResponse, {
    versions: [0, 2],
    requiredClusterAccess: kind === 'broker' ? 'per resource' : 'ALTER',
    listeners: ['broker', 'controller'],

    async handle({ endpointType, includeFencedBrokers, includeClusterAuthorizedOperations }, context) {
      if (endpointType !== ENDPOINT_TYPE[kind]) throw new ProtocolError(errorOfType(endpointType, context.apiVersion))
      const { nodes, controllerId } =
        kind === 'controller'
          ? controllersOf(services)
          : isReferred(services, context)
            ? await brokersOfOther(services)
            : brokersOf(services)
      const brokers = nodes
        .filter(({ fenced }) => includeFencedBrokers || !fenced)
        .flatMap(({ id, rack, fenced, endpoints }) => {
          const endpoint = endpointFor(endpoints, context.connection)
          if (endpoint === undefined) return []
          const host = hostFor(context.connection, endpoint.host)
          return [{ brokerId: id, host, port: endpoint.port, rack, isFenced: fenced }]
        })
      return {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        endpointType,
        clusterId: services.clusterId,
        controllerId,
        brokers,
        ...(includeClusterAuthorizedOperations
          ? { clusterAuthorizedOperations: authorizedOnCluster(services, context) }
          : {}),
      }
    },

    refuse: (request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      errorMessage: errorCode === ErrorCode.MISMATCHED_ENDPOINT_TYPE ? MISMATCH[kind] : errorMessage(errorCode),
      endpointType: request.endpointType,
      clusterId: '',
      controllerId: -1,
      brokers: [],
    }),
  })

/**
 * Returns the error for a request with the wrong endpoint type. A v0 request gets INVALID_REQUEST, because
 * MISMATCHED_ENDPOINT_TYPE and UNSUPPORTED_ENDPOINT_TYPE were introduced with v1.
 */
function errorOfType(endpointType: number, apiVersion: number): ErrorCode {
  if (apiVersion === 0) return ErrorCode.INVALID_REQUEST
  const isKnown = Object.values<number>(ENDPOINT_TYPE).includes(endpointType)
  return isKnown ? ErrorCode.MISMATCHED_ENDPOINT_TYPE : ErrorCode.UNSUPPORTED_ENDPOINT_TYPE
}

const brokersOf = (services: Services) => ({
  nodes: [...services.image().cluster.brokers.values()],
  controllerId: services.controllerId(),
})

/** Takes from another broker which brokers are live (ADR 36). */
async function brokersOfOther(services: Services) {
  const request = { topics: [], allowAutoTopicCreation: false }
  const { brokers, controllerId } = await askOther(services, API_KEY.METADATA, request)
  const isLive = (id: number) => brokers.some(({ nodeId }) => nodeId === id)
  return { nodes: brokersOf(services).nodes.map((node) => ({ ...node, fenced: !isLive(node.id) })), controllerId }
}

function controllersOf({ image, quorum }: Services) {
  const { features, cluster } = image()
  if (features.metadataVersion < METADATA_VERSION.CONTROLLER_REGISTRATION)
    throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
  return {
    nodes: [...cluster.controllers.values()].map(({ id, endpoints }) => ({ id, endpoints, rack: null, fenced: false })),
    // Report -1 if the quorum leader has not registered yet. The response lists only registered controllers, so the
    // client would be unable to look up the leader's address.
    controllerId: cluster.controllers.has(quorum.leader.id) ? quorum.leader.id : -1,
  }
}
