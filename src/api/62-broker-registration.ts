/**
 * BrokerRegistration: v0-4
 *
 * Behavior:
 * - A broker registers with the controller (KIP-631).
 *
 * Version notes:
 * - v2 adds log directories (KIP-858). v3 adds the previous broker epoch (KIP-966).
 * - v4 includes features whose minimum level is 0.
 */
import { BrokerRegistrationRequest, BrokerRegistrationResponse } from '../../protocol/api/62-broker-registration.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const brokerRegistration = (services: Services) =>
  handlerFor(BrokerRegistrationRequest, BrokerRegistrationResponse, {
    versions: [0, 4],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    handle: (request, { apiVersion }) => services.controller.registerBroker(request, apiVersion),
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode }),
  })
