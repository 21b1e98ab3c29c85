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
   * The server sends a challenge to the client. If `refusal` is set, that challenge reports a failed login, and
   * `refusal` holds the reason, which the broker logs.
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
}

export const OTHER_AUTHORIZATION_ID =
  'Authentication failed: Client requested an authorization id that is different from username'

export const failed = (message?: string): SaslStep =>
  message === undefined ? { kind: 'failed' } : { kind: 'failed', message }
