/**
 * RenewDelegationToken: v0-2
 *
 * Behavior:
 * - Refuses anonymous clients, and clients that have logged in with a token.
 * - The owner or a renewer extends a token that has not expired, up to its maximum lifetime.
 *
 * Version notes:
 * - v2 uses the flexible encoding. Apache Kafka 4 serves v1 and later.
 */

import {
  RenewDelegationTokenRequest,
  RenewDelegationTokenResponse,
} from '../../protocol/api/39-renew-delegation-token.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { principalText } from '../security/principal.ts'
import { audited } from './audit.ts'
import { tokenChangeHandler } from './delegation-tokens.ts'
import type { Services } from './services.ts'

export const renewDelegationToken = (services: Services) =>
  tokenChangeHandler(RenewDelegationTokenRequest, RenewDelegationTokenResponse, {
    versions: [0, 2],
    async handle({ hmac, renewPeriodMs }, context) {
      const change = { hmac, principal: principalText(context.connection.principal), periodMs: renewPeriodMs }
      const expiryTimestampMs = await audited(services, context, ({ settings }) =>
        settings.renewToken(change, services.clock.wallMs()),
      )
      return { errorCode: ErrorCode.NONE, expiryTimestampMs, throttleTimeMs: 0 }
    },
    refuse: (_request, errorCode) => ({ errorCode, expiryTimestampMs: -1, throttleTimeMs: 0 }),
  })
