/**
 * CreateDelegationToken: v0-3
 *
 * Behavior:
 * - Refuses anonymous clients, and clients that have logged in with a token.
 * - A token for another owner requires CREATE_TOKENS on that user. Renewers must be of the type User.
 *
 * Version notes:
 * - v2 uses the flexible encoding. v3 can create tokens for other principals (KIP-373). Apache Kafka 4 serves v1 and
 *   later.
 */

import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../protocol/api/38-create-delegation-token.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { principalText } from '../security/principal.ts'
import { audited } from './audit.ts'
import { rightTo } from './authorize.ts'
import { ownerFields, textOf, tokenChangeHandler } from './delegation-tokens.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

export const createDelegationToken = (services: Services) =>
  tokenChangeHandler(CreateDelegationTokenRequest, CreateDelegationTokenResponse, {
    versions: [0, 3],

    async handle(request, context) {
      const { owner, requester } = principalsOf(request, context)
      if (owner !== requester && !rightTo(services, context, 'CREATE_TOKENS', 'USER')(owner))
        throw new ProtocolError(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
      const renewers = request.renewers.map(textOf)
      // Only principals of the type User may own or renew a token. A token login always acts as `User:<owner's name>`,
      // so a token for `Group:admin` would let a client impersonate `User:admin`.
      if ([owner, ...renewers].some((principal) => !principal.startsWith('User:')))
        throw new ProtocolError(ErrorCode.INVALID_PRINCIPAL_TYPE)
      const wanted = { owner, requester, renewers, maxLifetimeMs: request.maxLifetimeMs }
      const { token, hmac } = await audited(services, context, ({ settings }) =>
        settings.createToken(wanted, services.clock.wallMs()),
      )
      return {
        errorCode: ErrorCode.NONE,
        ...ownerFields(token, context.apiVersion),
        issueTimestampMs: token.issueTimestamp,
        expiryTimestampMs: token.expirationTimestamp,
        maxTimestampMs: token.maxTimestamp,
        tokenId: token.tokenId,
        hmac,
        throttleTimeMs: 0,
      }
    },

    refuse: (request, errorCode, context) => ({
      errorCode,
      ...ownerFields(principalsOf(request, context), context.apiVersion),
      issueTimestampMs: -1,
      expiryTimestampMs: -1,
      maxTimestampMs: -1,
      tokenId: '',
      hmac: Buffer.alloc(0),
      throttleTimeMs: 0,
    }),
  })

function principalsOf(
  { ownerPrincipalType, ownerPrincipalName }: CreateDelegationTokenRequest,
  context: RequestContext,
) {
  const requester = principalText(context.connection.principal)
  return { owner: ownerPrincipalName ? `${ownerPrincipalType}:${ownerPrincipalName}` : requester, requester }
}
