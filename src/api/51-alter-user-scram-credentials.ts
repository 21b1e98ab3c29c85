/**
 * AlterUserScramCredentials: v0
 *
 * Behavior:
 * - The controller sets and removes SCRAM credentials (KIP-554). Each user succeeds or fails separately. The client
 *   sends a salted password; the controller stores the two keys derived from it.
 * - SASL_PLAINTEXT and SASL_SSL listeners authenticate clients by these credentials (src/security/scram-server.ts).
 */

import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../protocol/api/51-alter-user-scram-credentials.ts'
import { errorMessage } from '../../protocol/errors.ts'
import { audited } from './audit.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const alterUserScramCredentials = (services: Services) =>
  handlerFor(AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, {
    versions: [0, 0],
    requiredClusterAccess: 'ALTER',
    listeners: ['broker', 'controller'],
    forwarded: true,
    handle: (request, context) =>
      audited(services, context, ({ settings }) => settings.alterUserScramCredentials(request)),
    refuse({ deletions, upsertions }, errorCode) {
      const users = new Set([...deletions, ...upsertions].map(({ name }) => name))
      const results = [...users].map((user) => ({ user, errorCode, errorMessage: errorMessage(errorCode) }))
      return { throttleTimeMs: 0, results }
    },
  })
