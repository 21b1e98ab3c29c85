import { type ReadUrl, urlForLog } from '../../base/read-url.ts'
import { decodeTextFile } from '../../base/text-file.ts'
import { type Clock, stopwatch } from '../../base/time.ts'
import { partOf } from './claims.ts'
import { SEPARATOR } from './exchange.ts'
import { OAUTHBEARER, type TokenCredentials, type TokenOrigin } from './settings.ts'
import { unsecuredToken } from './unsecured.ts'

/**
 * A cached token is reused for logins until this fraction of its lifetime has passed. A connection that
 * re-authenticates near the token's expiry therefore gets a new token.
 */
const REUSED_PART = 0.5
/**
 * The minimum time between two attempts to get a token. After a failed attempt, logins fail with the same error for
 * this long. A token without a known expiry is reused for this long.
 */
const MIN_REUSE_MS = 1000

/** Client side of OAUTHBEARER. All connections share one token. */
export class OAuthBearerClient {
  readonly mechanism = OAUTHBEARER
  readonly #credentials: TokenCredentials
  readonly #clock: Clock
  readonly #readUrl: ReadUrl
  #token: Promise<string> | undefined
  #isReusable = (): boolean => false

  constructor(credentials: TokenCredentials, clock: Clock, readUrl: ReadUrl) {
    this.#credentials = credentials
    this.#clock = clock
    this.#readUrl = readUrl
  }

  begin() {
    const answer = async (challenge: Buffer | undefined): Promise<Buffer | undefined> => {
      if (challenge === undefined) {
        const parts = ['n,,', `auth=Bearer ${await this.#currentToken()}`, ...this.#credentials.extensions, '', '']
        return Buffer.from(parts.join(SEPARATOR))
      }
      // In OAUTHBEARER the server reports an error by sending a non-empty challenge. The client acknowledges it, and
      // the server then fails the login.
      return challenge.length === 0 ? undefined : Buffer.from(SEPARATOR)
    }
    return { answer }
  }

  #currentToken(): Promise<string> {
    const { origin } = this.#credentials
    if (origin.kind === 'unsecured') return Promise.resolve(unsecuredToken(origin.options, this.#clock.wallMs()))
    if (!this.#isReusable()) this.#token = this.#retrieve(origin)
    return this.#token!
  }

  async #retrieve(origin: Exclude<TokenOrigin, { kind: 'unsecured' }>): Promise<string> {
    this.#isReusable = () => true
    let lifetimeMs = 0
    try {
      if (origin.kind === 'file') return decodeTextFile(await this.#readUrl(origin.url)).trim()
      const token = await this.#request(origin)
      lifetimeMs = Number(partOf(token, 1)?.exp) * 1000 - this.#clock.wallMs() || 0
      return token
    } catch (cause) {
      throw new Error(`no token from ${urlForLog(origin.url)}: ${(cause as Error).message}`, { cause })
    } finally {
      const ageMs = stopwatch(this.#clock)
      this.#isReusable = () => ageMs() < Math.max(MIN_REUSE_MS, lifetimeMs * REUSED_PART)
    }
  }

  /** Requests a token with the client credentials grant of RFC 6749. */
  async #request({
    url,
    id,
    secret,
    scope,
    encodesHeader,
  }: Extract<TokenOrigin, { kind: 'endpoint' }>): Promise<string> {
    const credentials = (encodesHeader ? [id, secret].map(formEncoded) : [id, secret]).join(':')
    const headers = {
      authorization: `Basic ${Buffer.from(credentials).toString('base64')}`,
      'content-type': 'application/x-www-form-urlencoded',
    }
    const body = new URLSearchParams({ grant_type: 'client_credentials', ...(scope ? { scope } : {}) }).toString()
    const token = accessTokenIn(await this.#readUrl(url, { headers, body }))
    if (typeof token !== 'string') throw new Error('the answer is not JSON with an access_token')
    return token
  }
}

const formEncoded = (text: string): string => new URLSearchParams({ '': text }).toString().slice('='.length)

/**
 * Returns the access token from a response of the token endpoint. An error from JSON.parse is discarded, because its
 * message quotes the response and could leak a token.
 */
function accessTokenIn(answer: Buffer): unknown {
  try {
    return JSON.parse(answer.toString('utf8')).access_token
  } catch {
    return undefined
  }
}
