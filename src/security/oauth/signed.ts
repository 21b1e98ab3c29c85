import { createLocalJWKSet } from 'jose/jwks/local'
import { type JWTVerifyOptions, jwtVerify } from 'jose/jwt/verify'
import { urlForLog } from '../../base/read-url.ts'
import { quoted } from '../claimed.ts'
import { type Claims, userIn } from './claims.ts'
import { KeySource, type KeySourcePorts, type KeySourceSettings } from './key-source.ts'
import type { SignedTokens } from './settings.ts'
import type { TokenValidator } from './token-validator.ts'

type Keys = ReturnType<typeof createLocalJWKSet>

/** The fields of a JSON Web Key that hold the private part of an RSA, EC or EdDSA key (RFC 7518, section 6). */
const PRIVATE_MEMBERS = ['d', 'p', 'q', 'dp', 'dq', 'qi', 'oth']

/**
 * Parses a JSON Web Key Set into verify-only public keys, as Web Crypto requires. Real key sets sometimes include
 * private key fields or the `sign` operation. Apache Kafka tolerates both, so this function strips them instead of
 * failing.
 */
function keysIn(json: unknown): Keys {
  const keys = (json as { keys: Record<string, unknown>[] }).keys.map(({ key_ops: operations, ...key }) => ({
    ...Object.fromEntries(Object.entries(key).filter(([member]) => !PRIVATE_MEMBERS.includes(member))),
    ...(Array.isArray(operations) && { key_ops: operations.includes('verify') ? ['verify'] : [] }),
  }))
  return createLocalJWKSet({ keys })
}

/**
 * Checks a JSON Web Key Set by loading it once. Returns an error message if the key set cannot be loaded or is empty,
 * since logins would then fail. Otherwise returns undefined.
 */
export function problemOfKeySet(settings: KeySourceSettings, ports: KeySourcePorts): Promise<string | undefined> {
  return new KeySource(settings, ports, keysIn).current().then(
    (keys) => (keys.jwks().keys.length > 0 ? undefined : `the key set at ${urlForLog(settings.url)} is empty`),
    (error: Error) => error.message,
  )
}

/** Returns a validator that accepts JWTs signed with one of the issuer's keys (KIP-768). */
export function signedValidator(settings: SignedTokens, ports: KeySourcePorts): TokenValidator {
  const { audience, issuer, skewSeconds, userClaim } = settings
  const source = new KeySource(settings.keys, ports, keysIn)
  return async (token) => {
    const keys = await source.current()
    const options: JWTVerifyOptions = {
      ...(audience.length === 0 ? {} : { audience: [...audience] }),
      ...(issuer === null ? {} : { issuer }),
      requiredClaims: ['exp', 'iat'],
      clockTolerance: skewSeconds,
      currentDate: new Date(ports.clock.wallMs()),
    }
    const { payload } = await verify(token, keys, options)
      .catch(async (error) => {
        if (error.code !== 'ERR_JWKS_NO_MATCHING_KEY') throw error
        return verify(token, await source.afterUnknownKey(), options)
      })
      .catch((error) => Promise.reject(withClaims(error, settings, options.currentDate!)))
    return { user: userIn(payload, userClaim), expiresAt: payload.exp! * 1000 }
  }
}

/** jose names only the claim that has failed. It checks the claims after the signature, so they are the issuer's. */
function withClaims(error: Error & { claim?: string; payload?: Claims }, settings: SignedTokens, now: Date): Error {
  const { claim, payload } = error
  if (claim === undefined || payload === undefined) return error
  const found = `its claim "${claim}" is ${payload[claim] === undefined ? 'missing' : quoted(payload[claim])}`
  const clock = `the broker's clock is at ${Math.floor(now.getTime() / 1000)}`
  const expected = {
    aud: `expected.audience is ${quoted(settings.audience)}`,
    iss: `expected.issuer is ${quoted(settings.issuer)}`,
  }[claim]
  const user = payload[settings.userClaim]
  const claimed = user === undefined ? '' : ` (claimed user: ${quoted(user)})`
  const against = expected ? `, but sasl.oauthbearer.${expected}` : payload[claim] === undefined ? '' : `, and ${clock}`
  return new Error(found + against + claimed, { cause: error })
}

/** Verifies a token. A token without a key id can match several keys, and each of them is tried. */
async function verify(token: string, keys: Keys, options: JWTVerifyOptions) {
  try {
    return await jwtVerify(token, keys, options)
  } catch (error) {
    if ((error as { code?: string }).code !== 'ERR_JWKS_MULTIPLE_MATCHING_KEYS') throw error
    for await (const key of error as AsyncIterable<Awaited<ReturnType<Keys>>>) {
      const verified = await jwtVerify(token, key, options).catch((failure) => {
        if (failure.code !== 'ERR_JWS_SIGNATURE_VERIFICATION_FAILED') throw failure
      })
      if (verified !== undefined) return verified
    }
    throw new Error('signature verification failed')
  }
}
