/**
 * AlterClientQuotas: v0-1
 *
 * Behavior:
 * - The controller sets and removes quotas of users, client ids and IP addresses. Each entity succeeds or fails
 *   separately. An entity whose name is null holds the default quota for its type (KIP-546).
 * - Each node enforces a quota as soon as it has read the quota from the metadata log (src/quota).
 *
 * Version notes:
 * - v1 uses the flexible encoding.
 */

import { AlterClientQuotasRequest, AlterClientQuotasResponse } from '../../protocol/api/49-alter-client-quotas.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { audited } from './audit.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const alterClientQuotas = (services: Services) =>
  handlerFor(AlterClientQuotasRequest, AlterClientQuotasResponse, {
    versions: [0, 1],
    requiredClusterAccess: 'ALTER_CONFIGS',
    listeners: ['broker', 'controller'],
    forwarded: true,
    handle: (request, context) => audited(services, context, ({ settings }) => settings.alterClientQuotas(request)),
    refuse: ({ entries }, errorCode) => ({
      throttleTimeMs: 0,
      entries: entries.map(({ entity }) => ({ errorCode, errorMessage: errorMessage(errorCode), entity })),
    }),
  })
