/**
 * UnregisterController: v0
 *
 * Behavior:
 * - The active controller removes the registration of another controller (KIP-1312). The set of voters does not
 *   change. A controller that still runs registers again.
 */
import {
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from '../../protocol/api/94-unregister-controller.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const unregisterController = (services: Services) =>
  handlerFor(UnregisterControllerRequest, UnregisterControllerResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,
    handle: ({ controllerId }) => services.controller.unregisterController(controllerId),
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: errorMessage(errorCode) }),
  })
