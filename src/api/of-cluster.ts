import type { FetchRequest } from '../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { isFromNode } from '../base/request.ts'
import { mayOnCluster } from './authorize.ts'
import type { Handler, ListenerKind, RequestContext } from './handler.ts'
import type { DecodedRequest } from './respond.ts'
import type { Services } from './services.ts'

/**
 * The APIs that both clients and other nodes send to brokers. Requests of nodes are exempt from quotas, and a client
 * could pose as a node to get that exemption. For these APIs the risk is acceptable, because none of them carries
 * records or changes a topic.
 */
const ALSO_OF_NODES: readonly number[] = [
  API_KEY.API_VERSIONS,
  API_KEY.LIST_OFFSETS,
  API_KEY.ADD_PARTITIONS_TO_TXN,
  API_KEY.DESCRIBE_LOG_DIRS,
]

type Rights = Pick<Services, 'authorizer'>

/**
 * Returns whether a request comes from another node of the cluster, without reading the request body. For an API that
 * only nodes use, the API itself shows this. Otherwise the sender must have reported the client software name of a
 * node. Any client can imitate that name, so it counts only on a controller listener and for the APIs in
 * `ALSO_OF_NODES`. If there is an authorizer, the sender also needs the CLUSTER_ACTION permission in all cases.
 */
export function isOfCluster(services: Rights, handler: Handler, context: RequestContext, kind: ListenerKind): boolean {
  const isForNodes =
    handler.requiredClusterAccess === 'CLUSTER_ACTION' ||
    handler.key === API_KEY.WRITE_TXN_MARKERS ||
    (isFromNode(context.connection) && (kind === 'controller' || ALSO_OF_NODES.includes(handler.key)))
  return isForNodes && mayOnCluster(services, context, 'CLUSTER_ACTION')
}

/** Returns whether the request is a Fetch from a follower, which may be an Odradek or an Apache Kafka broker. */
export function isOfFollower(
  services: Rights,
  { handler, request, context }: Omit<DecodedRequest, 'incoming'>,
): boolean {
  if (handler.key !== API_KEY.FETCH) return false
  const { replicaId, replicaState } = request as FetchRequest
  return Math.max(replicaId, replicaState.replicaId) >= 0 && mayOnCluster(services, context, 'CLUSTER_ACTION')
}
