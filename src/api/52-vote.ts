/**
 * Vote: v0-2
 *
 * Behavior:
 * - A candidate requests this voter's vote. In a pre-vote, the sender is a node that is considering becoming a
 *   candidate.
 *
 * Version notes:
 * - v1 adds directory ids (KIP-853). v2 adds the pre-vote (KIP-996).
 */
import { VoteRequest, VoteResponse } from '../../protocol/api/52-vote.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const vote = (services: Services) =>
  quorumHandler(services, VoteRequest, VoteResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    refuse: (errorCode) => ({ errorCode, topics: [] }),
  })
