/**
 * EndQuorumEpoch: v0-1
 *
 * Behavior:
 * - A resigning quorum leader names its preferred successors.
 *
 * Version notes:
 * - v1 adds the directory ids of the preferred successors (KIP-853).
 */
import { EndQuorumEpochRequest, EndQuorumEpochResponse } from '../../protocol/api/54-end-quorum-epoch.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const endQuorumEpoch = (services: Services) =>
  quorumHandler(services, EndQuorumEpochRequest, EndQuorumEpochResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    refuse: (errorCode) => ({ errorCode, topics: [] }),
  })
