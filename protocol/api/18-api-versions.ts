import { message } from '../schema/message.ts'
import { array, boolean, int16, int32, int53, int64, string } from '../schema/types.ts'

/**
 * ApiVersions returns the APIs and versions that a node serves (KIP-35). v1 adds the throttle time. v3 is flexible, and
 * adds the client's name and version (KIP-511) and the features (KIP-584). v4 allows 0 as the minimum version of a
 * feature. v5 names the cluster and the node that the client expects (KIP-1242). The response header always has version
 * 0, so that a client can read it before it knows the broker's versions. A request of an unknown version gets a
 * response of version 0.
 */

export const ApiVersionsRequest = message(
  'ApiVersionsRequest',
  { key: 18, versions: [0, 5], flexible: 3 },
  {
    clientSoftwareName: string.since(3).ignorable(),
    clientSoftwareVersion: string.since(3).ignorable(),
    clusterId: string.since(5).nullable().default(null).ignorable(),
    nodeId: int32.since(5).default(-1).ignorable(),
    // Odradek's own field, which only nodes send: the port of the connection's own end.
    clientPort: int32.default(-1).tag(10_000, 3).ignorable(),
  },
)
export type ApiVersionsRequest = typeof ApiVersionsRequest.T

export const ApiVersionsResponse = message(
  'ApiVersionsResponse',
  { key: 18, versions: [0, 5], flexible: 3 },
  {
    errorCode: int16,
    apiKeys: array({ apiKey: int16, minVersion: int16, maxVersion: int16 }),
    throttleTimeMs: int32.since(1).ignorable(),
    supportedFeatures: array({ name: string, minVersion: int16, maxVersion: int16 }).tag(0, 3).ignorable(),
    finalizedFeaturesEpoch: int64.default(-1n).tag(1, 3).ignorable(),
    finalizedFeatures: array({ name: string, maxVersionLevel: int16, minVersionLevel: int16 }).tag(2, 3).ignorable(),
    zkMigrationReady: boolean.default(false).tag(3, 3).ignorable(),
    // Odradek's own fields, which only other nodes get: the id of the node that answers, and the offset of the last
    // metadata record that its broker has applied.
    nodeId: int32.default(-1).tag(10_000, 3).ignorable(),
    appliedOffset: int53.default(-1).tag(10_001, 3).ignorable(),
    // The port from which the connection has arrived. A proxy makes it differ from that in the request.
    clientPort: int32.default(-1).tag(10_002, 3).ignorable(),
  },
)
export type ApiVersionsResponse = typeof ApiVersionsResponse.T
