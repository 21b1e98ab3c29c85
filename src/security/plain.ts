import { failed, OTHER_AUTHORIZATION_ID, type SaslExchange, type SaslStep } from './sasl-exchange.ts'
import { isSameSecret } from './secrets.ts'

/**
 * Creates the server side of SASL PLAIN (RFC 4616). The client sends one message with three fields, separated by NUL
 * bytes: an optional authorization id, the user name and the password. The server takes the same time to refuse an
 * unknown user as to refuse a wrong password.
 */
export const plainExchange = (passwords: ReadonlyMap<string, string>): SaslExchange<SaslStep> => {
  const exchange = {
    claimedUser: undefined as string | undefined,
    step(token: Buffer) {
      const parts = token.toString('utf8').split('\0')
      // In a malformed message, the password may be anywhere.
      if (parts.length === 3) exchange.claimedUser = parts[1]
      return check(parts, passwords)
    },
  }
  return exchange
}

function check(parts: readonly string[], passwords: ReadonlyMap<string, string>): SaslStep {
  if (parts.length !== 3)
    return failed(`Invalid SASL/PLAIN response: expected 3 tokens, got ${Math.min(parts.length, 4)}`)
  const [authorizationId, user, password] = parts as [string, string, string]
  if (user === '') return failed('Authentication failed: username not specified')
  if (password === '') return failed('Authentication failed: password not specified')
  const expected = passwords.get(user)
  const isCorrect = isSameSecret(password, expected ?? '')
  if (!isCorrect || expected === undefined) return failed('Authentication failed: Invalid username or password')
  if (authorizationId !== '' && authorizationId !== user) return failed(OTHER_AUTHORIZATION_ID)
  return { kind: 'done', token: Buffer.alloc(0), user }
}
