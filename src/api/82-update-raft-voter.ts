/**
 * UpdateRaftVoter: v0
 *
 * Behavior:
 * - A voter reports its current endpoints and supported kraft.version levels (KIP-853).
 */
import { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from '../../protocol/api/82-update-raft-voter.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const updateRaftVoter = (services: Services) =>
  quorumHandler(services, UpdateRaftVoterRequest, UpdateRaftVoterResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    refuse: (errorCode) => ({ throttleTimeMs: 0, errorCode }),
  })
