/**
 * AlterPartitionReassignments: v0-1
 *
 * Behavior:
 * - The controller starts reassignments of replicas, or cancels them (KIP-455).
 *
 * Version notes:
 * - v1 can disallow changes of the replication factor (KIP-860).
 */
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../../protocol/api/45-alter-partition-reassignments.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const alterPartitionReassignments = (services: Services) =>
  handlerFor(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,
    handle: (request) => services.controller.alterPartitionReassignments(request),
    refuse: (_request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      errorMessage: errorMessage(errorCode),
      responses: [],
    }),
  })
