import type { ConfigOf } from '../../base/config.ts'
import { SaslConfigError } from '../sasl-config-error.ts'
import type { oauthConfig } from './config.ts'
import type { KeySourceSettings } from './key-source.ts'
import type { TokenValidator } from './token-validator.ts'
import { unsecuredClaims } from './unsecured.ts'

export const OAUTHBEARER = 'OAUTHBEARER'
const PACKAGE = 'org.apache.kafka.common.security.oauthbearer'
export const OAUTHBEARER_MODULE = `${PACKAGE}.OAuthBearerLoginModule`
const UNSECURED_VALIDATOR = `${PACKAGE}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler`
/**
 * The class names of the validator for signed tokens. There are two, because Apache Kafka 3 has a second copy of the
 * class in the subpackage `secured`.
 */
const SIGNED_VALIDATORS = ['', '.secured'].map((part) => `${PACKAGE}${part}.OAuthBearerValidatorCallbackHandler`)
const JWKS_URL = 'sasl.oauthbearer.jwks.endpoint.url'
const TOKEN_URL = 'sasl.oauthbearer.token.endpoint.url'
const URLENCODE = 'sasl.oauthbearer.header.urlencode'

type Config = ConfigOf<typeof oauthConfig>
type JaasOptions = ReadonlyMap<string, string>
/** Returns the value that a configuration key has for one listener. */
type Setting = <Key extends keyof Config>(key: Key) => Config[Key]

export interface SignedTokens {
  readonly kind: 'signed'
  readonly keys: KeySourceSettings
  /** The accepted audiences. If the list is empty, tokens for any audience are accepted. */
  readonly audience: readonly string[]
  readonly issuer: string | null
  readonly skewSeconds: number
  readonly userClaim: string
}

/** Which tokens a listener accepts. */
export type AcceptedTokens =
  | SignedTokens
  | { readonly kind: 'unsecured'; readonly options: JaasOptions }
  | { readonly kind: 'custom'; readonly validate: TokenValidator }

/**
 * Returns which OAuth tokens a listener accepts. Unsigned tokens must be enabled explicitly, by configuring the
 * unsecured validator class. Apache Kafka is less strict: it uses that validator by default, even when a JWKS URL is
 * set.
 * @throws SaslConfigError if the OAuth settings are incomplete or invalid
 */
export function acceptedTokens(
  setting: Setting,
  validator: { readonly key: string; readonly name: string | undefined },
  options: JaasOptions,
): AcceptedTokens {
  if (validator.name === UNSECURED_VALIDATOR) return { kind: 'unsecured', options }
  if (validator.name !== undefined && !SIGNED_VALIDATORS.includes(validator.name))
    throw new SaslConfigError(`${validator.key}=${validator.name} is not supported; use ${SIGNED_VALIDATORS[0]}.`)
  const url = setting(JWKS_URL)
  if (!url)
    throw new SaslConfigError(
      `OAUTHBEARER needs ${JWKS_URL}. To accept unsigned tokens, with which any client can claim any name, set ` +
        `${validator.key}=${UNSECURED_VALIDATOR}.`,
    )
  const audience = setting('sasl.oauthbearer.expected.audience')
  const issuer = setting('sasl.oauthbearer.expected.issuer') || null
  for (const [claim, isSet] of [
    ['audience', audience.length > 0],
    ['issuer', issuer !== null],
  ] as const) {
    if (isSet || setting(`sasl.oauthbearer.allow.unverified.${claim}`)) continue
    throw new SaslConfigError(
      `OAUTHBEARER needs sasl.oauthbearer.expected.${claim}, or sasl.oauthbearer.allow.unverified.${claim}=true.`,
    )
  }
  const keys = {
    url: urlIn(JWKS_URL, url),
    refreshMs: setting('sasl.oauthbearer.jwks.endpoint.refresh.ms'),
    backoffMs: setting('sasl.oauthbearer.jwks.endpoint.retry.backoff.ms'),
    maxBackoffMs: setting('sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms'),
  }
  const skewSeconds = setting('sasl.oauthbearer.clock.skew.seconds')
  return { kind: 'signed', keys, audience, issuer, skewSeconds, userClaim: setting('sasl.oauthbearer.sub.claim.name') }
}

/** Describes where a node or a CLI command gets the OAuth token with which it logs in. */
export type TokenOrigin =
  | { readonly kind: 'unsecured'; readonly options: JaasOptions }
  | { readonly kind: 'file'; readonly url: URL }
  | {
      readonly kind: 'endpoint'
      readonly url: URL
      readonly id: string
      readonly secret: string
      readonly scope: string
      /** Whether the client id and the client secret are form-encoded in the Authorization header (KIP-1025). */
      readonly encodesHeader: boolean
    }

export interface TokenCredentials {
  readonly mechanism: typeof OAUTHBEARER
  /** OAuth credentials have no configured user name, because the name comes from the token. */
  readonly user?: undefined
  readonly origin: TokenOrigin
  readonly extensions: readonly string[]
}

type ClientKey = Extract<
  keyof Config,
  `${string}.${'token.endpoint.url' | 'client.id' | 'client.secret' | 'scope' | 'urlencode'}`
>
/** Returns the value of a client's configuration key as text. */
type ClientSetting = (key: ClientKey) => string | undefined

/**
 * Returns the settings with which a node or a CLI command obtains the OAuth token for its own login.
 *
 * @param options the JAAS options of OAuthBearerLoginModule
 * @throws SaslConfigError if the OAuth settings are incomplete or invalid
 */
export function tokenCredentials(setting: ClientSetting, options: JaasOptions): TokenCredentials {
  const extensions = [...options].flatMap(([option, value]) => {
    const name = /^(?:extension|unsecuredLoginExtension)_(.+)$/.exec(option)?.[1]
    return name === undefined ? [] : `${name}=${value}`
  })
  return { mechanism: OAUTHBEARER, origin: originOf(setting, options), extensions }
}

function originOf(setting: ClientSetting, options: JaasOptions): TokenOrigin {
  const text = setting(TOKEN_URL)
  if (!text) {
    if (Object.keys(unsecuredClaims(options)).length > 0) return { kind: 'unsecured', options }
    throw new SaslConfigError(
      `A login with OAUTHBEARER needs ${TOKEN_URL}, or the option unsecuredLoginStringClaim_sub in sasl.jaas.config.`,
    )
  }
  const url = urlIn(TOKEN_URL, text)
  if (url.protocol === 'file:') return { kind: 'file', url }
  const id = setting('sasl.oauthbearer.client.credentials.client.id') || options.get('clientId')
  const secret = setting('sasl.oauthbearer.client.credentials.client.secret') || options.get('clientSecret')
  const scope = setting('sasl.oauthbearer.scope') || options.get('scope') || ''
  const encoding = setting(URLENCODE)?.toLowerCase() ?? 'false'
  if (encoding !== 'true' && encoding !== 'false') throw new SaslConfigError(`${URLENCODE} must be true or false.`)
  if (id && secret) return { kind: 'endpoint', url, id, secret, scope, encodesHeader: encoding === 'true' }
  throw new SaslConfigError(`${TOKEN_URL} needs sasl.oauthbearer.client.credentials.client.id and .client.secret.`)
}

function urlIn(key: string, text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url !== undefined && ['https:', 'http:', 'file:'].includes(url.protocol)) return url
  throw new SaslConfigError(`${key} must be a URL that begins with https:, http: or file:.`)
}
