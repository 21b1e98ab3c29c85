import { createHmac } from 'node:crypto'
import type { MetadataImage } from './image.ts'
import type { RecordValue } from './record.ts'

/** A delegation token (KIP-48). Its principals have the form `User:alice`. */
export type DelegationToken = RecordValue<'DelegationTokenRecord'>

/** Returns the tokens by id. */
export const tokensOf = ({ security }: MetadataImage) => security.tokens as ReadonlyMap<string, DelegationToken>

/** Returns the password of a token. It is not stored: each node derives it from delegation.token.secret.key. */
export const hmacOf = ({ tokenId }: DelegationToken, secret: string): Buffer =>
  createHmac('sha512', secret).update(tokenId).digest()

export const hasExpired = ({ expirationTimestamp, maxTimestamp }: DelegationToken, nowMs: number): boolean =>
  Math.min(expirationTimestamp, maxTimestamp) < nowMs
