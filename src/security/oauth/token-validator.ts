import type { Time } from '../../base/temporal.ts'

/** What a validator returns for a token that it accepts. */
export interface AcceptedToken {
  /** The user name without a principal type, such as `alice` for the principal `User:alice`. */
  readonly user: string
  /**
   * The time at which the client must authenticate again, as a Date or in milliseconds since 1970. If it is not set,
   * only connections.max.reauth.ms limits the session.
   */
  readonly expiresAt?: Time
}

type Verdict = string | AcceptedToken | false | null | undefined

/**
 * Validates the token of a client that logs in with OAUTHBEARER. To accept the token, return the name of the user. To
 * refuse the token, return nothing or throw.
 */
export type TokenValidator = (
  token: string,
  login: { readonly extensions: Readonly<Record<string, string>> },
) => Verdict | Promise<Verdict>
