import { fromTemporal } from '../../base/temporal.ts'
import { failed, OTHER_AUTHORIZATION_ID, type SaslExchange, type SaslStep } from '../sasl-exchange.ts'
import type { AcceptedToken, TokenValidator } from './token-validator.ts'

export const SEPARATOR = '\x01'
const HEADER = /^n,(?:a=([^,]+))?,$/
const PAIR = /^([A-Za-z]+)=([\x21-\x7e \t\r\n]+)$/
const BEARER = /^bearer +([-_~+/.a-z0-9]+=*)$/i

/** Thrown for a valid token that lacks a scope which the listener requires. */
export class InsufficientScope extends Error {
  readonly scope: string

  constructor(scope: string) {
    super(`it lacks the scope ${scope}`)
    this.scope = scope
  }
}

/**
 * The server side of OAUTHBEARER (RFC 7628). A refusal takes two steps: the server sends the error as a challenge in
 * JSON, and fails the exchange when the client has acknowledged that challenge.
 */
export class OAuthBearerServer implements SaslExchange {
  readonly #validate: TokenValidator
  #error: string | undefined

  constructor(validate: TokenValidator) {
    this.#validate = validate
  }

  async step(message: Buffer): Promise<SaslStep> {
    if (this.#error !== undefined) return failed(this.#error)
    const login = parse(message.toString('utf8'))
    if (login === undefined) return failed()
    const { authorizationId, token, extensions } = login
    let expiresAt: Date | number | undefined
    let accepted: AcceptedToken
    try {
      const verdict = await this.#validate(token, { extensions })
      accepted = (typeof verdict === 'string' ? { user: verdict } : verdict) || { user: '' }
      if (typeof accepted.user !== 'string' || accepted.user === '') throw new Error('it names no user')
      expiresAt = fromTemporal('expiresAt', 'time', accepted.expiresAt)
    } catch (error) {
      return this.#refuse(error, token)
    }
    const { user } = accepted
    if (authorizationId !== undefined && authorizationId !== user) return failed(OTHER_AUTHORIZATION_ID)
    const expiresMs = expiresAt === undefined ? undefined : Number(expiresAt) || 0
    return { kind: 'done', token: Buffer.alloc(0), user, expiresMs }
  }

  #refuse(error: unknown, token: string): SaslStep {
    this.#error =
      error instanceof InsufficientScope
        ? `{"status":"insufficient_scope", "scope":${JSON.stringify(error.scope)}}`
        : '{"status":"invalid_token"}'
    const reason = String((error as Error | undefined)?.message ?? error).replaceAll(token, '<token>')
    return { kind: 'challenge', token: Buffer.from(this.#error), refusal: `OAUTHBEARER token refused: ${reason}` }
  }
}

/** Parses the client's first message. Returns undefined if it is invalid. */
function parse(message: string) {
  if (!message.endsWith(SEPARATOR + SEPARATOR)) return undefined
  const [first = '', ...parts] = message.slice(0, -2).split(SEPARATOR)
  const header = HEADER.exec(first)
  const pairs = parts.map((part) => PAIR.exec(part))
  if (header === null || pairs.includes(null)) return undefined
  const { auth = '', ...extensions } = Object.fromEntries(pairs.map((pair) => [pair![1]!, pair![2]!]))
  const token = BEARER.exec(auth)?.[1]
  return token === undefined ? undefined : { authorizationId: header[1], token, extensions }
}
