/**
 * BeginQuorumEpoch: v0-1
 *
 * Behavior:
 * - A new quorum leader announces itself to the other voters.
 *
 * Version notes:
 * - v1 adds the leader's endpoints, and the id and directory id of the receiving voter (KIP-853).
 */
import { BeginQuorumEpochRequest, BeginQuorumEpochResponse } from '../../protocol/api/53-begin-quorum-epoch.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const beginQuorumEpoch = (services: Services) =>
  quorumHandler(services, BeginQuorumEpochRequest, BeginQuorumEpochResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    refuse: (errorCode) => ({ errorCode, topics: [] }),
  })
