/**
 * RemoveRaftVoter: v0
 *
 * Behavior:
 * - Removes a voter from the metadata quorum (KIP-853).
 */
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from '../../protocol/api/81-remove-raft-voter.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const removeRaftVoter = (services: Services) =>
  quorumHandler(services, RemoveRaftVoterRequest, RemoveRaftVoterResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,
    refuse: (errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: errorMessage(errorCode) }),
  })
