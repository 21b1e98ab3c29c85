/**
 * ApiVersions: v0-5
 *
 * Behavior:
 * - Returns the API versions that this node serves, the features this software supports, and the finalized feature
 *   levels.
 * - The APIs of client telemetry are listed only while a client metrics subscription exists, so that clients do not
 *   poll these APIs needlessly. Apache Kafka lists these APIs only if a plugin receives the metrics.
 * - If `odradek.as.version` names a release of Apache Kafka, the response lists only what that release supports.
 * - A request of an unknown version cannot be decoded, so the dispatcher responds with UNSUPPORTED_VERSION in the v0
 *   format. That response lists only the versions of ApiVersions itself, so that the client can retry with one of them.
 * - v3 and later carry the client's software name and version. If either is malformed, the response has
 *   INVALID_REQUEST.
 * - v5 may carry the cluster id and the node id that the client expects. A broker responds with REBOOTSTRAP_REQUIRED if
 *   its own ids differ. A controller does not compare the ids. A request that has only one of the two ids gets
 *   INVALID_REQUEST.
 * - Another Odradek node gets this node's id on every listener, or INCONSISTENT_CLUSTER_ID if it expects another cluster.
 *   The two compare the client's port, which shows a proxy between them (ADR 11).
 *
 * Version notes:
 * - v3 uses the flexible encoding, but its response header stays at v0 (KIP-511).
 * - v4 also lists the supported features (KIP-584) whose minimum level is 0.
 * - v5 detects misrouted connections (KIP-1242).
 */
import { ApiVersionsRequest, ApiVersionsResponse } from '../../protocol/api/18-api-versions.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { isSameClusterId } from '../../protocol/wire/uuid.ts'
import { type ClientConnection, isFromNode } from '../base/request.ts'
import { FEATURE } from '../metadata/features.ts'
import { handlerFor } from './handler.ts'
import type { HandlerDispatcher } from './handlers.ts'
import type { Services } from './services.ts'

export interface ServedApi {
  apiKey: number
  minVersion: number
  maxVersion: number
}

const SOFTWARE_NAME = /^[a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?$/
const MAX_SOFTWARE_NAME = 256
const TELEMETRY: readonly number[] = [API_KEY.GET_TELEMETRY_SUBSCRIPTIONS, API_KEY.PUSH_TELEMETRY]

export const apiVersions = (services: Services, dispatcher: HandlerDispatcher) =>
  handlerFor(ApiVersionsRequest, ApiVersionsResponse, {
    versions: [0, 5],
    requiredClusterAccess: 'none',
    listeners: ['broker', 'controller'],

    handle(request, { apiVersion, connection }) {
      const { clientSoftwareName, clientSoftwareVersion, clusterId = null, nodeId = -1, clientPort = -1 } = request
      if (apiVersion >= 3) {
        if (!isSoftwareName(clientSoftwareName) || !isSoftwareName(clientSoftwareVersion))
          throw new ProtocolError(ErrorCode.INVALID_REQUEST)
        connection.softwareName = clientSoftwareName
        connection.softwareVersion = clientSoftwareVersion
      }
      if ((clusterId === null) !== (nodeId === -1)) throw new ProtocolError(ErrorCode.INVALID_REQUEST)
      const isNode = isFromNode(connection)
      const isOtherCluster = clusterId !== null && !isSameClusterId(clusterId, services.clusterId)
      if (isOtherCluster && isNode) throw new ProtocolError(ErrorCode.INCONSISTENT_CLUSTER_ID)
      const isMisrouted = isOtherCluster || (clusterId !== null && nodeId !== services.nodeId)
      if (isMisrouted && !isNode && dispatcher.kind === 'broker')
        throw new ProtocolError(ErrorCode.REBOOTSTRAP_REQUIRED)
      const { features, offset } = services.image()
      const answer = {
        errorCode: ErrorCode.NONE,
        ...(isNode ? { nodeId: services.nodeId, appliedOffset: services.appliedOffset() } : undefined),
        ...comparePorts(clientPort, connection),
        apiKeys: dispatcher.served.filter(
          ({ apiKey }) => !TELEMETRY.includes(apiKey) || services.telemetry.hasSubscriptions,
        ),
        supportedFeatures: services.supportedFeatures.filter(({ minVersion }) => apiVersion >= 4 || minVersion > 0),
        finalizedFeaturesEpoch: BigInt(offset),
        // `features.levels` does not include kraft.version, because the Raft quorum stores that feature's level.
        finalizedFeatures: [...features.levels, [FEATURE.KRAFT_VERSION, services.kraftVersion()] as const].flatMap(
          ([name, level]) => (level > 0 ? [{ name, maxVersionLevel: level, minVersionLevel: level }] : []),
        ),
      }
      return dispatcher.limitsOf(connection)?.apply(answer) ?? answer
    },

    refuse: (_request, errorCode) => ({ errorCode, apiKeys: [] }),
  })

function comparePorts(sent: number, connection: ClientConnection): { clientPort: number } | undefined {
  if (sent < 0) return undefined
  connection.isProxied = sent !== connection.remote.port
  return { clientPort: connection.remote.port }
}

const isSoftwareName = (name: string): boolean => name.length <= MAX_SOFTWARE_NAME && SOFTWARE_NAME.test(name)
