/**
 * GetTelemetrySubscriptions: v0
 *
 * Behavior:
 * - Tells a client which metrics to report and how often (KIP-714). If several client metrics subscriptions match the
 *   client, the shortest of their intervals applies. A client without an instance id is assigned an id.
 * - A second request within the interval gets THROTTLING_QUOTA_EXCEEDED. This limit does not apply after the
 *   subscriptions change, or after PushTelemetry has returned UNKNOWN_SUBSCRIPTION_ID or UNSUPPORTED_COMPRESSION_TYPE.
 * - ApiVersions lists this API and PushTelemetry only while a subscription exists.
 */
import {
  GetTelemetrySubscriptionsRequest,
  GetTelemetrySubscriptionsResponse,
} from '../../protocol/api/71-get-telemetry-subscriptions.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const getTelemetrySubscriptions = (services: Services) =>
  handlerFor(GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'none',
    handle: ({ clientInstanceId }, context) => services.telemetry.subscribe(clientInstanceId, context),
    refuse: (_request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      clientInstanceId: ZERO_UUID,
      subscriptionId: 0,
      acceptedCompressionTypes: [],
      pushIntervalMs: 0,
      telemetryMaxBytes: 0,
      deltaTemporality: false,
      requestedMetrics: [],
    }),
  })
