/**
 * AlterConfigs: v0-2
 *
 * Behavior:
 * - Replaces the whole configuration of a resource, such as a topic or a broker. Keys that are missing from the request
 *   are reset. The broker name '' selects the defaults of all brokers. Each resource succeeds or fails separately.
 * - Requires ALTER_CONFIGS on each topic or group, or on the cluster for other resources.
 * - The broker rejects invalid resources itself (alter-configs.ts), and forwards the others to the controller.
 *
 * Version notes:
 * - v2 uses the flexible encoding. IncrementalAlterConfigs supersedes this API (KIP-339).
 */

import { AlterConfigsRequest, AlterConfigsResponse } from '../../protocol/api/33-alter-configs.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { checkedByBroker, checkedByController, refusedConfigs, whereAllowed } from './alter-configs.ts'
import { audited } from './audit.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const alterConfigs = (services: Services) =>
  handlerFor(AlterConfigsRequest, AlterConfigsResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'per resource',
    listeners: ['broker', 'controller'],
    forwarded: true,
    splitRequest: (request, context) => checkedByBroker(services, context, request),
    splitUnforwarded: (request, context) => checkedByController(services, context, request),
    handle: (request, context) =>
      whereAllowed(services, context, request, (allowed) =>
        audited(services, context, (controller) => controller.alterConfigs(allowed)),
      ),
    refuse: ({ resources }, errorCode) => refusedConfigs(resources, errorCode, errorMessage(errorCode)),
  })
