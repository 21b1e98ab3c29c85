/**
 * AssignReplicasToDirs: v0
 *
 * Behavior:
 * - A broker tells the controller which log directory holds each of the broker's replicas (KIP-858).
 */
import {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '../../protocol/api/73-assign-replicas-to-dirs.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const assignReplicasToDirs = (services: Services) =>
  handlerFor(AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    handle: (request) => services.controller.assignReplicasToDirs(request),
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, directories: [] }),
  })
