/**
 * DescribeDelegationToken: v0-3
 *
 * Behavior:
 * - Refuses anonymous clients, and clients that have logged in with a token.
 * - Returns tokens with their HMACs. A client sees a token if it is the token's owner, requester or renewer, or if it
 *   has DESCRIBE on the token or DESCRIBE_TOKENS on the owner.
 * - `owners` narrows the result to the tokens that these principals own, have requested or may renew.
 *
 * Version notes:
 * - v2 uses the flexible encoding. v3 adds the requester of the token (KIP-373). Apache Kafka 4 serves v1 and later.
 */
import {
  DescribeDelegationTokenRequest,
  DescribeDelegationTokenResponse,
} from '../../protocol/api/41-describe-delegation-token.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { type DelegationToken, hmacOf, tokensOf } from '../metadata/delegation-tokens.ts'
import { principalText } from '../security/principal.ts'
import { rightTo } from './authorize.ts'
import { fieldsOf, ownerFields, requireOwnCredentials, textOf } from './delegation-tokens.ts'
import { handlerFor } from './handler.ts'
import type { Services } from './services.ts'

export const describeDelegationToken = (services: Services) =>
  handlerFor(DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, {
    versions: [0, 3],
    requiredClusterAccess: 'none',
    listeners: ['broker', 'controller'],

    handle({ owners }, context) {
      requireOwnCredentials(context)
      const secret = services.config['delegation.token.secret.key']
      if (!secret) throw new ProtocolError(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)
      const wanted = owners && new Set(owners.map(textOf))
      const client = principalText(context.connection.principal)
      const mayDescribe = rightTo(services, context, 'DESCRIBE', 'DELEGATION_TOKEN')
      const mayDescribeOf = rightTo(services, context, 'DESCRIBE_TOKENS', 'USER')
      const tokens = [...tokensOf(services.image()).values()]
        .filter((token) => wanted === null || principalsIn(token).some((principal) => wanted.has(principal)))
        .filter(
          (token) => principalsIn(token).includes(client) || mayDescribe(token.tokenId) || mayDescribeOf(token.owner),
        )
        .map((token) => ({
          ...ownerFields(token, context.apiVersion),
          issueTimestamp: token.issueTimestamp,
          expiryTimestamp: token.expirationTimestamp,
          maxTimestamp: token.maxTimestamp,
          tokenId: token.tokenId,
          hmac: hmacOf(token, secret),
          renewers: token.renewers.map(fieldsOf),
        }))
      return { errorCode: ErrorCode.NONE, tokens, throttleTimeMs: 0 }
    },

    refuse: (_request, errorCode) => ({ errorCode, tokens: [], throttleTimeMs: 0 }),
  })

const principalsIn = ({ owner, requester, renewers }: DelegationToken): string[] => [owner, requester, ...renewers]
