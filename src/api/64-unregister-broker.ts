/**
 * UnregisterBroker: v0
 *
 * Behavior:
 * - The controller removes the registration of a broker (KIP-631).
 */
import { UnregisterBrokerRequest, UnregisterBrokerResponse } from '../../protocol/api/64-unregister-broker.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const unregisterBroker = (services: Services) =>
  handlerFor(UnregisterBrokerRequest, UnregisterBrokerResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,
    handle: (request) => services.controller.unregisterBroker(request),
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: errorMessage(errorCode) }),
  })
