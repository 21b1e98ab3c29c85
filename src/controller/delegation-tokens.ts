import { timingSafeEqual } from 'node:crypto'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { randomUuid } from '../base/random.ts'
import { type DelegationToken, hasExpired, hmacOf, tokensOf } from '../metadata/delegation-tokens.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import type { Decision, DecisionContext } from './ports.ts'

/**
 * The context that the operations on delegation tokens (KIP-48) need: the config, a source of randomness and the
 * current time.
 */

export type TokenContext = Pick<DecisionContext, 'config' | 'random'> & { readonly nowMs: number }

export interface NewToken extends Pick<DelegationToken, 'owner' | 'requester' | 'renewers'> {
  /** The requested maximum lifetime of the token. Zero or a negative value asks for the longest allowed lifetime. */
  readonly maxLifetimeMs: number
}

export interface TokenChange {
  readonly hmac: Buffer
  readonly principal: string
  readonly periodMs: number
}

/** The maximum number of expired tokens that one batch of metadata records removes. */
const MAX_REMOVALS = 1000
/** Java's Long.MAX_VALUE. It replaces any timestamp that is too large for a JavaScript number to hold exactly. */
const NEVER = 2 ** 63

export function createToken(
  image: MetadataImage,
  { maxLifetimeMs, ...principals }: NewToken,
  context: TokenContext,
): Decision<{ token: DelegationToken; hmac: Buffer }> {
  const { config, nowMs, random } = context
  const secret = secretOf(image, context)
  const maxTimestamp = after(nowMs, within(maxLifetimeMs, config['delegation.token.max.lifetime.ms']))
  const expirationTimestamp = Math.min(maxTimestamp, after(nowMs, config['delegation.token.expiry.time.ms']))
  const token = { ...principals, tokenId: randomUuid(random), issueTimestamp: nowMs, maxTimestamp, expirationTimestamp }
  return { records: [record('DelegationTokenRecord', 0, token)], response: { token, hmac: hmacOf(token, secret) } }
}

/** Renews a token, and responds with its new expiry time. */
export function renewToken(image: MetadataImage, change: TokenChange, context: TokenContext): Decision<number> {
  const token = tokenWith(image, change.hmac, context)
  requireValid(token, context)
  requireRenewer(token, change.principal)
  return expireAfter(token, within(change.periodMs, context.config['delegation.token.expiry.time.ms']), context)
}

/** Sets a new expiry time for a token, and responds with that time. A negative `periodMs` removes the token. */
export function expireToken(image: MetadataImage, change: TokenChange, context: TokenContext): Decision<number> {
  const token = tokenWith(image, change.hmac, context)
  requireRenewer(token, change.principal)
  if (change.periodMs < 0) return { records: [removal(token)], response: context.nowMs }
  requireValid(token, context)
  return expireAfter(token, change.periodMs, context)
}

/** Removes a batch of expired tokens, and responds with true if more remain. */
export function removeExpiredTokens(image: MetadataImage, { nowMs }: TokenContext): Decision<boolean> {
  const expired = [...tokensOf(image).values()].filter((token) => hasExpired(token, nowMs))
  return { records: expired.slice(0, MAX_REMOVALS).map(removal), response: expired.length > MAX_REMOVALS }
}

const removal = ({ tokenId }: DelegationToken) => record('RemoveDelegationTokenRecord', 0, { tokenId })

const within = (wantedMs: number, maxMs: number): number => (wantedMs > 0 ? Math.min(wantedMs, maxMs) : maxMs)

const after = (nowMs: number, periodMs: number): number =>
  nowMs + periodMs > Number.MAX_SAFE_INTEGER ? NEVER : nowMs + periodMs

function expireAfter(token: DelegationToken, periodMs: number, { nowMs }: TokenContext): Decision<number> {
  const expirationTimestamp = Math.min(token.maxTimestamp, after(nowMs, periodMs))
  return {
    records: [record('DelegationTokenRecord', 0, { ...token, expirationTimestamp })],
    response: expirationTimestamp,
  }
}

function secretOf({ features }: MetadataImage, { config }: TokenContext): string {
  const secret = config['delegation.token.secret.key']
  if (!secret) throw new ProtocolError(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)
  if (features.metadataVersion < METADATA_VERSION.DELEGATION_TOKENS)
    throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
  return secret
}

/** Caches the HMAC of each token. A token's HMAC never changes, because a controller has only one secret. */
const hmacs = new WeakMap<DelegationToken, Buffer>()

function tokenWith(image: MetadataImage, hmac: Buffer, context: TokenContext): DelegationToken {
  const secret = secretOf(image, context)
  for (const token of tokensOf(image).values()) {
    const own = hmacs.getOrInsertComputed(token, () => hmacOf(token, secret))
    if (own.length === hmac.length && timingSafeEqual(own, hmac)) return token
  }
  throw new ProtocolError(ErrorCode.DELEGATION_TOKEN_NOT_FOUND)
}

function requireValid(token: DelegationToken, { nowMs }: TokenContext): void {
  if (hasExpired(token, nowMs)) throw new ProtocolError(ErrorCode.DELEGATION_TOKEN_EXPIRED)
}

function requireRenewer({ owner, renewers }: DelegationToken, principal: string): void {
  if (principal !== owner && !renewers.includes(principal))
    throw new ProtocolError(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH)
}
