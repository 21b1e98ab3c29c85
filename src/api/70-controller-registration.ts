/**
 * ControllerRegistration: v0
 *
 * Behavior:
 * - A controller registers with the active controller (KIP-919).
 */
import {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../protocol/api/70-controller-registration.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const controllerRegistration = (services: Services) =>
  handlerFor(ControllerRegistrationRequest, ControllerRegistrationResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'CLUSTER_ACTION',
    listeners: ['controller'],
    handle: (request) => services.controller.registerController(request),
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: errorMessage(errorCode) }),
  })
