// This file handles unsigned OAuth tokens (KIP-255). Such tokens are for development only, because they let any client
// claim any user name.
import type { Clock } from '../../base/time.ts'
import { type Claims, partOf, userIn } from './claims.ts'
import { InsufficientScope } from './exchange.ts'
import type { TokenValidator } from './token-validator.ts'

type JaasOptions = ReadonlyMap<string, string>

const LOGIN_CLAIM = /^unsecuredLogin(String|Number|List)Claim_(.+)$/
const DEFAULT_LIFETIME_SECONDS = 3600

export function unsecuredValidator(options: JaasOptions, clock: Clock): TokenValidator {
  const option = (name: string) => options.get(`unsecuredValidator${name}`)?.trim() || undefined
  const skewMs = Number(option('AllowableClockSkewMs')) || 0
  const requiredScopes = option('RequiredScope')?.split(/\s+/) ?? []
  return (token) => {
    const claims = partOf(token, 1)
    if (claims === undefined || partOf(token, 0)?.alg !== 'none' || token.split('.')[2])
      throw new Error('it is not a JWT with the algorithm none')
    const user = userIn(claims, option('PrincipalClaimName') ?? 'sub')
    const expiresAt = expiryOf(claims, clock.wallMs(), skewMs)
    const scopes = [claims[option('ScopeClaimName') ?? 'scope']].flat()
    if (requiredScopes.some((scope) => !scopes.includes(scope)))
      throw new InsufficientScope(`[${requiredScopes.join(', ')}]`)
    return { user, expiresAt }
  }
}

function expiryOf({ exp, iat }: Claims, nowMs: number, skewMs: number): number {
  if (typeof exp !== 'number') throw new Error('it has no claim "exp"')
  if (exp * 1000 <= nowMs - skewMs) throw new Error('it has expired')
  const isIssued = iat === undefined || (typeof iat === 'number' && iat < exp && iat * 1000 <= nowMs + skewMs)
  if (!isIssued) throw new Error('its claim "iat" is not a time in the past')
  return exp * 1000
}

/**
 * Builds a token's claims from the JAAS options of OAuthBearerLoginModule. A list value starts with its own separator,
 * as in `|read|write`.
 */
export function unsecuredClaims(options: JaasOptions): Claims {
  const claims = [...options].flatMap(([option, text]) => {
    const [, type, name] = LOGIN_CLAIM.exec(option) ?? []
    if (name === undefined) return []
    return [[name, type === 'String' ? text : type === 'Number' ? Number(text) : text.slice(1).split(text.charAt(0))]]
  })
  return Object.fromEntries(claims)
}

export function unsecuredToken(options: JaasOptions, nowMs: number): string {
  const iat = Math.floor(nowMs / 1000)
  const exp = iat + (Number(options.get('unsecuredLoginLifetimeSeconds')) || DEFAULT_LIFETIME_SECONDS)
  const parts = [{ alg: 'none' }, { ...unsecuredClaims(options), iat, exp }]
  return `${parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')}.`
}
