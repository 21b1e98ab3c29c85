/**
 * PushTelemetry: v0
 *
 * Behavior:
 * - A client sends this request to report its metrics (KIP-714). The node keeps the metrics that a subscription asks
 *   for, and shows them together with the node's own metrics.
 * - Returns UNKNOWN_SUBSCRIPTION_ID if the subscriptions have changed. Returns THROTTLING_QUOTA_EXCEEDED for a second
 *   report within the interval, unless the client is terminating. Returns INVALID_REQUEST for any report that follows a
 *   terminating client's final report.
 * - Returns TELEMETRY_TOO_LARGE for a report that exceeds `telemetry.max.bytes` before or after decompression, and
 *   INVALID_RECORD for a report that cannot be decoded.
 */
import { PushTelemetryRequest, PushTelemetryResponse } from '../../protocol/api/72-push-telemetry.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const pushTelemetry = (services: Services) =>
  handlerFor(PushTelemetryRequest, PushTelemetryResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'none',
    handle(request, context) {
      services.telemetry.push(request, context)
      return { throttleTimeMs: 0, errorCode: ErrorCode.NONE }
    },
    refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode }),
  })
