import type { Random } from '../base/random.ts'
import {
  clientKey,
  digest,
  isScram,
  keyed,
  SCRAM_ITERATIONS,
  type ScramMechanism,
  serverKey,
} from '../metadata/scram.ts'
import type { PasswordCredentials } from './sasl-settings.ts'
import { randomText, saltedPassword, saslName, xor } from './scram.ts'
import { isSameSecret } from './secrets.ts'

/**
 * The fewest SCRAM iterations that the client accepts, as in Apache Kafka. With fewer iterations, a captured exchange
 * would be cheap to brute-force.
 */
const MIN_ITERATIONS = SCRAM_ITERATIONS.min
/**
 * The most SCRAM iterations that the client accepts. This limits the CPU time that a malicious server can make the
 * client spend.
 */
const MAX_ITERATIONS = 1_000_000

/** The client side of a SASL mechanism that uses a password, which is PLAIN or SCRAM. */
export interface SaslClient {
  readonly mechanism: string
  /**
   * Starts a login. Call `answer(undefined)` to get the first token to send, and then pass each challenge from the
   * server to `answer`, which returns undefined when the exchange is complete.
   */
  begin(): { answer(challenge: Buffer | undefined): Buffer | undefined }
}

export function saslClient(credentials: PasswordCredentials, random: Random): SaslClient {
  const { mechanism, user, password } = credentials
  if (isScram(mechanism)) return new ScramClient(mechanism, credentials, random)
  const answer = (challenge: Buffer | undefined) =>
    challenge === undefined ? Buffer.from(`\0${user}\0${password}`) : undefined
  return { mechanism, begin: () => ({ answer }) }
}

/**
 * The client side of SCRAM (RFC 5802). The salted password is slow to compute, so the client caches it. One cached
 * value is enough, because all nodes of a cluster send the same salt and iteration count for a user.
 */
class ScramClient implements SaslClient {
  readonly mechanism: ScramMechanism
  readonly #user: string
  readonly #password: string
  readonly #extensions: string
  readonly #random: Random
  #salted: { readonly of: string; readonly bytes: Buffer } | undefined

  constructor(mechanism: ScramMechanism, { user, password, isDelegationToken }: PasswordCredentials, random: Random) {
    this.mechanism = mechanism
    this.#user = user
    this.#password = password
    this.#extensions = isDelegationToken ? ',tokenauth=true' : ''
    this.#random = random
  }

  begin() {
    const nonce = randomText(this.#random)
    const bare = `n=${saslName(this.#user)},r=${nonce}${this.#extensions}`
    let proof: { readonly signature: string } | undefined
    const answer = (challenge: Buffer | undefined): Buffer | undefined => {
      if (challenge === undefined) return Buffer.from(`n,,${bare}`)
      const text = challenge.toString('utf8')
      if (proof !== undefined) {
        if (!isSameSecret(text.split(',')[0]!, `v=${proof.signature}`))
          throw new Error('the server did not prove that it knows the password')
        return undefined
      }
      const final = this.#final(bare, nonce, text)
      proof = final
      return Buffer.from(final.message)
    }
    return { answer }
  }

  #final(bare: string, ownNonce: string, challenge: string): { message: string; signature: string } {
    const { mechanism } = this
    const [, nonce = '', salt = '', count = ''] = /^r=([^,]+),s=([^,]+),i=(\d{1,9})(?:,.*)?$/.exec(challenge) ?? []
    const iterations = Number(count)
    if (!nonce.startsWith(ownNonce) || nonce.length === ownNonce.length)
      throw new Error('the server sent an invalid SCRAM challenge')
    if (iterations < MIN_ITERATIONS || iterations > MAX_ITERATIONS)
      throw new Error(
        `the server requires ${iterations} iterations; supported are ${MIN_ITERATIONS} to ${MAX_ITERATIONS}`,
      )
    const salted = this.#saltedPassword(salt, iterations)
    const key = clientKey(mechanism, salted)
    const withoutProof = `c=${Buffer.from('n,,').toString('base64')},r=${nonce}`
    const exchanged = `${bare},${challenge},${withoutProof}`
    const proof = xor(key, keyed(mechanism, digest(mechanism, key), exchanged))
    return {
      message: `${withoutProof},p=${proof.toString('base64')}`,
      signature: keyed(mechanism, serverKey(mechanism, salted), exchanged).toString('base64'),
    }
  }

  #saltedPassword(salt: string, iterations: number): Buffer {
    const of = `${iterations}:${salt}`
    if (this.#salted?.of !== of) {
      const bytes = saltedPassword(this.mechanism, this.#password, Buffer.from(salt, 'base64'), iterations)
      this.#salted = { of, bytes }
    }
    return this.#salted!.bytes
  }
}
