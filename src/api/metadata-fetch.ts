/**
 * Fetch on a controller listener: v4-18
 *
 * Behavior:
 * - Followers and observers of the quorum fetch the metadata log (KIP-595). Returns INVALID_REQUEST below v13, because
 *   those versions cannot identify the topic by id.
 *
 * Version notes:
 * - v15 adds the replica state (KIP-903). v17 adds directory ids (KIP-853).
 * - v18 adds the replica's high watermark (KIP-1166).
 */
import { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const fetchMetadata = (services: Services) =>
  quorumHandler(services, FetchRequest, FetchResponse, {
    versions: [4, 18],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    refuse: (errorCode) => ({ throttleTimeMs: 0, errorCode, sessionId: 0, responses: [] }),
  })
