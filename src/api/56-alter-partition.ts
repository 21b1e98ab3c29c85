/**
 * AlterPartition: v2-3
 *
 * Behavior:
 * - A partition leader proposes in-sync replicas; the controller accepts or rejects each partition (KIP-497).
 *
 * Version notes:
 * - v2 identifies topics by id. v3 adds the broker epochs of the ISR members (KIP-903).
 */
import { AlterPartitionRequest, AlterPartitionResponse } from '../../protocol/api/56-alter-partition.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const alterPartition = (services: Services) =>
  handlerFor(AlterPartitionRequest, AlterPartitionResponse, {
    versions: [2, 3],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    handle: (request, { apiVersion }) => services.controller.alterPartition(request, apiVersion),
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, topics: [] }),
  })
