/**
 * IncrementalAlterConfigs: v0-1
 *
 * Behavior:
 * - Changes individual configuration keys: it sets or deletes a value, or adds items to or removes items from a list
 *   value. The resource may be a topic, a group, a client metrics subscription or a broker. The broker name '' selects
 *   the defaults of all brokers. Each resource succeeds or fails separately. A request that changes the configuration
 *   of a single broker must be sent to that broker.
 * - Requires ALTER_CONFIGS on each topic or group, or on the cluster for other resources.
 * - The broker rejects invalid resources itself (alter-configs.ts), and forwards the others to the controller.
 * - The broker applies changes to its log levels (resource type 8, KIP-412) without the controller. The new levels last
 *   until the broker stops. A controller that is asked directly changes its own levels.
 *
 * Version notes:
 * - v1 uses the flexible encoding.
 */

import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../protocol/api/44-incremental-alter-configs.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { checkedByBroker, checkedByController, refusedConfigs, whereAllowed } from './alter-configs.ts'
import { audited } from './audit.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const incrementalAlterConfigs = (services: Services) =>
  handlerFor(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'per resource',
    listeners: ['broker', 'controller'],
    forwarded: true,
    splitRequest: (request, context) => checkedByBroker(services, context, request, API_KEY.INCREMENTAL_ALTER_CONFIGS),
    splitUnforwarded: (request, context) =>
      checkedByController(services, context, request, API_KEY.INCREMENTAL_ALTER_CONFIGS),
    handle: (request, context) =>
      whereAllowed(services, context, request, (allowed) =>
        audited(services, context, (controller) => controller.incrementalAlterConfigs(allowed)),
      ),
    refuse: ({ resources }, errorCode) => refusedConfigs(resources, errorCode, errorMessage(errorCode)),
  })
