/**
 * DescribeCluster: v0-2
 *
 * Behavior
 * - Returns brokers from the metadata image, with the addresses of the request's listener.
 * - Authorized operations require DESCRIBE on the cluster; the rest of the response requires nothing.
 * - Serves endpoint type 1, brokers. Returns MISMATCHED_ENDPOINT_TYPE for type 2, controllers, and
 *   UNSUPPORTED_ENDPOINT_TYPE for others.
 *
 * Version notes
 * - v1 endpoint type (KIP-919); v2 can include fenced brokers (KIP-1073).
 */
import { DescribeClusterRequest, DescribeClusterResponse } from '../../protocol/api/60-describe-cluster.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { authorizedOnCluster } from './authorize.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'
import { hostFor } from './topics.ts'

const ENDPOINT_TYPE = { BROKER: 1, CONTROLLER: 2 } as const

export const describeCluster = (services: Services) =>
  handlerFor(DescribeClusterRequest, DescribeClusterResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'per resource',

    handle(request, context) {
      if (request.endpointType !== ENDPOINT_TYPE.BROKER) {
        const controllers = request.endpointType === ENDPOINT_TYPE.CONTROLLER
        throw new ProtocolError(controllers ? ErrorCode.MISMATCHED_ENDPOINT_TYPE : ErrorCode.UNSUPPORTED_ENDPOINT_TYPE)
      }
      const brokers = [...services.image().cluster.brokers.values()]
        .filter(({ fenced }) => request.includeFencedBrokers || !fenced)
        .flatMap(({ id, rack, fenced, endpoints }) => {
          const endpoint = endpoints.find(({ name }) => name === context.connection.listener)
          if (endpoint === undefined) return []
          const host = hostFor(context.connection, endpoint.host)
          return [{ brokerId: id, host, port: endpoint.port, rack, isFenced: fenced }]
        })
      return {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        endpointType: request.endpointType,
        clusterId: services.clusterId,
        controllerId: services.controllerId(),
        brokers,
        ...(request.includeClusterAuthorizedOperations
          ? { clusterAuthorizedOperations: authorizedOnCluster(services, context) }
          : {}),
      }
    },

    refuse: (request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      endpointType: request.endpointType,
      clusterId: '',
      controllerId: -1,
      brokers: [],
    }),
  })
