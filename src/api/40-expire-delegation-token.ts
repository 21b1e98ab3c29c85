/**
 * ExpireDelegationToken: v0-2
 *
 * Behavior:
 * - Refuses anonymous clients, and clients that have logged in with a token.
 * - The token's owner or one of its renewers sends the number of milliseconds after which the token should expire. If
 *   that number is negative, the token is removed at once.
 *
 * Version notes:
 * - v2 uses the flexible encoding. Apache Kafka 4 serves v1 and later.
 */

import {
  ExpireDelegationTokenRequest,
  ExpireDelegationTokenResponse,
} from '../../protocol/api/40-expire-delegation-token.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { principalText } from '../security/principal.ts'
import { audited } from './audit.ts'
import { tokenChangeHandler } from './delegation-tokens.ts'
import type { Services } from './services.ts'

export const expireDelegationToken = (services: Services) =>
  tokenChangeHandler(ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, {
    versions: [0, 2],
    async handle({ hmac, expiryTimePeriodMs }, context) {
      const change = { hmac, principal: principalText(context.connection.principal), periodMs: expiryTimePeriodMs }
      const expiryTimestampMs = await audited(services, context, ({ settings }) =>
        settings.expireToken(change, services.clock.wallMs()),
      )
      return { errorCode: ErrorCode.NONE, expiryTimestampMs, throttleTimeMs: 0 }
    },
    refuse: (_request, errorCode) => ({ errorCode, expiryTimestampMs: -1, throttleTimeMs: 0 }),
  })
