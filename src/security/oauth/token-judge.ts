/** A token that is accepted. */
export interface AcceptedToken {
  /** Name of the user: `alice` has the principal `User:alice`. */
  readonly user: string
  /** When the client must authenticate again, as a date or in milliseconds since 1970. Default: never. */
  readonly expiresAt?: Date | number
}

type Verdict = string | AcceptedToken | false | null | undefined

/**
 * Judges the token of a client that logs in with OAUTHBEARER. Returns the name of the user to accept the token. Returns
 * nothing, or throws, to refuse it.
 */
export type TokenJudge = (
  token: string,
  login: { readonly extensions: Readonly<Record<string, string>> },
) => Verdict | Promise<Verdict>
