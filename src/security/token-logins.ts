import { type DelegationToken, hmacOf } from '../metadata/delegation-tokens.ts'
import { credentialOf, SCRAM_ITERATIONS, type ScramMechanism } from '../metadata/scram.ts'
import { parsePrincipal } from './principal.ts'
import { saltedPassword } from './scram.ts'
import type { ScramLogin } from './scram-server.ts'

/**
 * Returns a function that looks up the SCRAM login for a delegation token (KIP-48). The password is the token's HMAC in
 * Base64, and the client is authenticated as the token's owner. Each login is cached, because deriving a SCRAM
 * credential from the password is slow by design.
 */
export function tokenLogins(secret: string, tokenWith: (id: string) => DelegationToken | undefined) {
  const known = new WeakMap<DelegationToken, Partial<Record<ScramMechanism, ScramLogin>>>()
  return (mechanism: ScramMechanism, tokenId: string, salt: Buffer): ScramLogin | undefined => {
    const token = tokenWith(tokenId)
    const owner = token && parsePrincipal(token.owner)
    if (token === undefined || owner === undefined) return undefined
    const logins = known.getOrInsertComputed(token, () => ({}))
    if (logins[mechanism] === undefined) {
      const iterations = SCRAM_ITERATIONS.min
      const salted = saltedPassword(mechanism, hmacOf(token, secret).toString('base64'), salt, iterations)
      const as = { user: owner.name, expiresMs: token.expirationTimestamp, isDelegationToken: true }
      logins[mechanism] = { credential: credentialOf(mechanism, salted, salt, iterations), as }
    }
    return logins[mechanism]
  }
}
