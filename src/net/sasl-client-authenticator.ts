import { API_KEY, type ApiKey, type ApiOf } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'

/** The maximum number of tokens that the client sends in one SASL exchange. SCRAM needs only two. */
const MAX_TOKENS = 10

/** The client side of one SASL mechanism. Each call of `begin` starts a new login with this client's credentials. */
export interface SaslClientAuthenticator {
  readonly mechanism: string
  begin(): SaslClientExchange
  /**
   * The advice to show the user if the listener turns out not to use SASL. The default advice assumes that the client
   * is configured with Kafka client properties.
   */
  readonly adviceWithoutSasl?: string
}

interface SaslClientExchange {
  /**
   * Returns the token that answers a challenge, or undefined when the exchange is complete. The first call has no
   * challenge.
   *
   * @throws Error if the server's challenge is invalid
   */
  answer(challenge: Buffer | undefined): Buffer | undefined | Promise<Buffer | undefined>
}

export type SendRequest = <Key extends ApiKey>(
  key: Key,
  body: ApiOf<Key>['request']['Input'],
) => Promise<ApiOf<Key>['response']['T']>

/** Authenticates this client. Returns the session lifetime in milliseconds, or 0 if the session does not expire. */
export async function authenticate(send: SendRequest, login: SaslClientAuthenticator): Promise<number> {
  const { mechanism } = login
  const handshake = await send(API_KEY.SASL_HANDSHAKE, { mechanism })
  if (handshake.errorCode !== ErrorCode.NONE) throw new Error(refusal(login, handshake))
  const exchange = login.begin()
  let lifetimeMs = 0
  let token = await exchange.answer(undefined)
  for (let tokens = 1; token !== undefined; tokens++) {
    if (tokens > MAX_TOKENS) throw new Error(`${mechanism} did not complete within ${MAX_TOKENS} tokens`)
    const { errorCode, errorMessage, authBytes, sessionLifetimeMs } = await send(API_KEY.SASL_AUTHENTICATE, {
      authBytes: token,
    })
    if (errorCode !== ErrorCode.NONE) throw new Error(errorMessage ?? errorName(errorCode))
    lifetimeMs = sessionLifetimeMs
    token = await exchange.answer(authBytes)
  }
  return lifetimeMs
}

function refusal(
  {
    mechanism,
    adviceWithoutSasl = 'remove security.protocol=SASL_PLAINTEXT, or use SSL in place of SASL_SSL',
  }: SaslClientAuthenticator,
  { errorCode, mechanisms }: { errorCode: number; mechanisms: string[] },
): string {
  if (errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM)
    return `SASL mechanism ${mechanism} is not enabled; use ${mechanisms.join(' or ')}`
  if (errorCode === ErrorCode.ILLEGAL_SASL_STATE) return `this listener does not use SASL; ${adviceWithoutSasl}`
  return errorName(errorCode)
}
