/**
 * AddRaftVoter: v0-1
 *
 * Behavior:
 * - Adds a voter to the metadata quorum (KIP-853).
 *
 * Version notes:
 * - v1 can request a response before the change is committed (KIP-1186).
 */
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../../protocol/api/80-add-raft-voter.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const addRaftVoter = (services: Services) =>
  quorumHandler(services, AddRaftVoterRequest, AddRaftVoterResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,
    refuse: (errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: errorMessage(errorCode) }),
  })
