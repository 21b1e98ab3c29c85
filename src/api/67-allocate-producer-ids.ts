/**
 * AllocateProducerIds: v0
 *
 * Behavior:
 * - The controller allocates a block of producer ids to a broker. No id is allocated twice (KIP-730).
 */
import { AllocateProducerIdsRequest, AllocateProducerIdsResponse } from '../../protocol/api/67-allocate-producer-ids.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const allocateProducerIds = (services: Services) =>
  handlerFor(AllocateProducerIdsRequest, AllocateProducerIdsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    handle: (request) => services.controller.allocateProducerIds(request),
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, producerIdStart: -1n, producerIdLen: 0 }),
  })
