/**
 * ListPartitionReassignments: v0
 *
 * Behavior:
 * - The controller returns the reassignments in progress (KIP-455).
 */
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '../../protocol/api/46-list-partition-reassignments.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const listPartitionReassignments = (services: Services) =>
  handlerFor(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'DESCRIBE',
    listeners: ['broker', 'controller'],
    forwarded: true,
    handle: (request) => services.controller.listPartitionReassignments(request),
    refuse: (_request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      errorMessage: errorMessage(errorCode),
      topics: [],
    }),
  })
