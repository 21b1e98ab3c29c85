import { ANY_REPLICA_ID, type FetchRequest } from '../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import { type ClientConnection, isFromNode } from '../base/request.ts'
import { type Authorizing, mayOnCluster } from './authorize.ts'
import type { DecodedRequest } from './dispatch/respond.ts'
import type { Handler, ListenerKind, RequestContext } from './handler.ts'

/**
 * APIs that both clients and cluster nodes call. A caller can become exempt from quotas by saying that it is a node. A
 * client gains little by posing as a node, since these APIs neither carry records nor change topics.
 */
const ALSO_OF_NODES: readonly number[] = [
  API_KEY.API_VERSIONS,
  API_KEY.LIST_OFFSETS,
  API_KEY.ADD_PARTITIONS_TO_TXN,
  API_KEY.DESCRIBE_LOG_DIRS,
]
const OF_FETCHERS: readonly number[] = [API_KEY.FETCH, API_KEY.OFFSET_FOR_LEADER_EPOCH]
/** What a broker sends to the controller on behalf of clients. */
const OF_CLIENTS: readonly number[] = [API_KEY.ENVELOPE, API_KEY.CREATE_TOPICS]

/** Until its ACLs are loaded, the authorizer throws for all but super users, as for a node that has yet to log in. */
function mayActAsNode(services: Authorizing, context: RequestContext): boolean {
  try {
    return mayOnCluster(services, context, 'CLUSTER_ACTION')
  } catch (error) {
    if (error instanceof ProtocolError) return false
    throw error
  }
}

/**
 * Returns whether a request comes from another node of the cluster, without decoding the request's body. With ACLs
 * enabled, only a sender with the CLUSTER_ACTION permission is recognized as a node.
 */
export function isOfCluster(
  services: Authorizing,
  handler: Handler,
  context: RequestContext,
  kind: ListenerKind,
): boolean {
  const isForNodes =
    handler.requiredClusterAccess === 'CLUSTER_ACTION' ||
    handler.key === API_KEY.WRITE_TXN_MARKERS ||
    // An Odradek node identifies itself by the software name in its ApiVersions request. A client could fake that name
    // to escape its quotas. So the name is trusted in just two cases: on a controller listener, and for a few APIs that
    // carry no records.
    (isFromNode(context.connection) && (kind === 'controller' || ALSO_OF_NODES.includes(handler.key)))
  return isForNodes && mayActAsNode(services, context)
}

/**
 * Returns whether a request that has not been read yet may be one with which another node replicates or commits.
 * Requests that carry a client's data never are. The fetchers of Apache Kafka send no software name.
 */
export function mayBeOfNode(
  services: Authorizing,
  handler: Handler,
  connection: ClientConnection,
  kind: ListenerKind,
): boolean {
  const context = { apiVersion: 0, clientId: '', connection }
  if (!OF_FETCHERS.includes(handler.key))
    return !OF_CLIENTS.includes(handler.key) && isOfCluster(services, handler, context, kind)
  const isNamedClient = kind === 'broker' && connection.softwareName !== undefined && !isFromNode(connection)
  return !isNamedClient && mayActAsNode(services, context)
}

/** Tells who a Fetch says that it is from. Its version has only one of the two replica ids. */
export function fetcherOf({ replicaId: ofOldVersions, replicaState }: FetchRequest) {
  const replicaId = ofOldVersions === -1 ? replicaState.replicaId : ofOldVersions
  const isRepair = replicaId === ANY_REPLICA_ID && replicaState.replicaEpoch >= 0
  return { replicaId, isRepair, isBroker: replicaId >= 0 || isRepair }
}

/** Returns whether the request is a Fetch from a follower, which may be an Odradek or an Apache Kafka broker. */
export function isOfFollower(
  services: Authorizing,
  { handler, request, context }: Omit<DecodedRequest, 'incoming'>,
): boolean {
  if (handler.key !== API_KEY.FETCH) return false
  const { replicaId, replicaState } = request as FetchRequest
  return Math.max(replicaId, replicaState.replicaId) >= 0 && mayActAsNode(services, context)
}

/** Returns whether a decoded request comes from another node. */
export const isOfNode = (services: Authorizing, decoded: DecodedRequest, kind: ListenerKind): boolean =>
  isOfCluster(services, decoded.handler, decoded.context, kind) || isOfFollower(services, decoded)
