/**
 * UpdateFeatures: v0-2
 *
 * Behavior:
 * - The controller applies either all of the requested feature levels or none of them. If it rejects any of them, the
 *   response has the top-level error INVALID_UPDATE_VERSION.
 * - Raising kraft.version to 1 moves the static voters into the metadata log (KIP-853).
 *
 * Version notes:
 * - v0 has the flag allow_downgrade. v1 replaces it with upgrade types, and adds validate_only (KIP-778).
 * - v2 no longer returns a result for each feature.
 */
import { UpdateFeaturesRequest, UpdateFeaturesResponse } from '../../protocol/api/57-update-features.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const updateFeatures = (services: Services) =>
  handlerFor(UpdateFeaturesRequest, UpdateFeaturesResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,
    handle: (request, { apiVersion }) => services.controller.settings.updateFeatures(request, apiVersion),
    refuse: (_request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      errorMessage: errorMessage(errorCode),
      results: [],
    }),
  })
