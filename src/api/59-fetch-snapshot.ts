/**
 * FetchSnapshot: v0-1
 *
 * Behavior:
 * - Returns a part of a metadata snapshot (KIP-630).
 *
 * Version notes:
 * - v1 adds directory ids (KIP-853).
 */
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../../protocol/api/59-fetch-snapshot.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const fetchSnapshot = (services: Services) =>
  quorumHandler(services, FetchSnapshotRequest, FetchSnapshotResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    refuse: (errorCode) => ({ throttleTimeMs: 0, errorCode, topics: [] }),
  })
