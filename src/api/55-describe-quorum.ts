/**
 * DescribeQuorum: v0-2
 *
 * Behavior:
 * - The quorum leader returns voters and observers with their log end offsets (KIP-595, KIP-836).
 *
 * Version notes:
 * - v1 adds the times at which each replica last fetched and was last caught up.
 * - v2 adds directory ids and endpoints (KIP-853).
 */
import { DescribeQuorumRequest, DescribeQuorumResponse } from '../../protocol/api/55-describe-quorum.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { quorumHandler } from './quorum-handler.ts'
import type { Services } from './services.ts'

export const describeQuorum = (services: Services) =>
  quorumHandler(services, DescribeQuorumRequest, DescribeQuorumResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'DESCRIBE',
    listeners: ['broker', 'controller'],
    forwarded: true,
    refuse: (errorCode) => ({ errorCode, errorMessage: errorMessage(errorCode), topics: [], nodes: [] }),
  })
