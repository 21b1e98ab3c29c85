import { createHmac } from 'node:crypto'
import type { MetadataImage } from './image.ts'
import type { RecordValue } from './record.ts'

/** A delegation token (KIP-48). Its principals have the form `User:alice`. */
export type DelegationToken = RecordValue<'DelegationTokenRecord'>

/** Returns the tokens by id. */
export const tokensOf = ({ security }: MetadataImage) => security.tokens as ReadonlyMap<string, DelegationToken>

/**
 * Returns the HMAC of a delegation token, which clients use as the token's password. The HMAC is not stored: each node
 * computes it from the token id and delegation.token.secret.key.
 */
export const hmacOf = ({ tokenId }: DelegationToken, secret: string): Buffer =>
  createHmac('sha512', secret).update(tokenId).digest()

export const hasExpired = ({ expirationTimestamp, maxTimestamp }: DelegationToken, nowMs: number): boolean =>
  Math.min(expirationTimestamp, maxTimestamp) < nowMs
