/** Describes the user that a successful SASL exchange has authenticated. */
export interface Authenticated {
  readonly user: string
  /** The wall-clock time at which the credential expires. The session ends at that time. */
  readonly expiresMs?: number | undefined
  readonly isDelegationToken?: boolean
}

/** The server's result after it has processed one SASL token from a client. */
export type SaslStep =
  /**
   * The server sends `token` to the client as the next challenge. A mechanism may also use a challenge to report a
   * failed login. In that case, `refusal` holds the reason for the broker to log.
   */
  | { readonly kind: 'challenge'; readonly token: Buffer; readonly refusal?: string }
  | ({ readonly kind: 'done'; readonly token: Buffer } & Authenticated)
  /**
   * The login has failed. The client gets `message`. If `message` is undefined, the client gets a general message about
   * invalid credentials.
   */
  | { readonly kind: 'failed'; readonly message?: string }

/** Server side of one SASL exchange. `step` handles the client's tokens in order. */
export interface SaslExchange<Step = SaslStep | Promise<SaslStep>> {
  step(token: Buffer): Step
  /** The user that the client has named so far. It is not verified, and serves only to report a failure. */
  readonly claimedUser?: string | undefined
}

export const OTHER_AUTHORIZATION_ID =
  'Authentication failed: Client requested an authorization id that is different from username'

export const failed = (message?: string): SaslStep =>
  message === undefined ? { kind: 'failed' } : { kind: 'failed', message }
