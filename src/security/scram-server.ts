import { digest, keyed, SCRAM_ITERATIONS, type ScramCredential, type ScramMechanism } from '../metadata/scram.ts'
import {
  type Authenticated,
  failed,
  OTHER_AUTHORIZATION_ID,
  type SaslExchange,
  type SaslStep,
} from './sasl-exchange.ts'
import { digestBytes, nameOf, printable, xor } from './scram.ts'
import { isSameSecret } from './secrets.ts'

/**
 * The SCRAM iteration count to send for an unknown user. The count matches the default of Kafka's tools, so that the
 * response does not reveal that the user is unknown.
 */
const UNKNOWN_ITERATIONS = SCRAM_ITERATIONS.min

// These patterns match the subset of SCRAM messages (RFC 5802) that Apache Kafka accepts, except that names may also
// contain non-ASCII characters. Channel binding is not supported. All extensions are ignored except `tokenauth=true`,
// which marks a login with a delegation token.
const VALUE = '[\\x01-\\x2b\\x2d-\\x7f]+'
const NAME = '(?:[\\x01-\\x2b\\x2d-\\x3c\\x3e-\\x7f\\u0080-\\uffff]|=2C|=3D)+'
const PRINTABLE = '[\\x21-\\x2b\\x2d-\\x7e]+'
const BASE64 = '(?:[a-zA-Z0-9/+]{4})*(?:[a-zA-Z0-9/+]{3}=|[a-zA-Z0-9/+]{2}==)?'
const EXTENSIONS = `(?:,[A-Za-z]+=${VALUE})*`
const CLIENT_FIRST = new RegExp(`^n,(?:a=(${NAME}))?,(n=(${NAME}),r=(${PRINTABLE})(${EXTENSIONS}))$`)
const CLIENT_FINAL = new RegExp(`^(c=${BASE64},r=(${PRINTABLE})${EXTENSIONS}),p=(${BASE64})$`)

export interface ScramServerOptions {
  readonly mechanism: ScramMechanism
  /** A random per-process secret, used to derive fake salts for unknown users. */
  readonly saltSecret: Buffer
  /** Returns the server's part of the nonce. */
  nonce(): string
  credential(user: string): ScramCredential | undefined
  /**
   * Looks up a delegation token (KIP-48) by its id, which the client sends as its user name. If this function is not
   * provided, no token is accepted.
   */
  tokenLogin?(tokenId: string, salt: Buffer): ScramLogin | undefined
}

export interface ScramLogin {
  readonly credential: ScramCredential
  readonly as: Authenticated
}

/**
 * Implements the server side of a SCRAM exchange (RFC 5802). An unknown user gets the same responses as a user with a
 * wrong password, so that the exchange does not reveal which users exist.
 */
export class ScramServer implements SaslExchange {
  readonly #options: ScramServerOptions
  /** State after the client's first message. */
  #started:
    | {
        /** The identity that the client will have if the exchange succeeds. Undefined if the user is unknown. */
        readonly as: Authenticated | undefined
        readonly credential: ScramCredential
        readonly nonce: string
        /**
         * The client-first and server-first messages. They are part of the text from which both sides compute their
         * proofs.
         */
        readonly messages: string
      }
    | undefined
  #isOver = false
  claimedUser: string | undefined

  constructor(options: ScramServerOptions) {
    this.#options = options
  }

  step(token: Buffer): SaslStep {
    if (this.#isOver) return failed()
    const step = this.#started === undefined ? this.#first(token.toString('utf8')) : this.#final(token.toString('utf8'))
    this.#isOver = step.kind !== 'challenge'
    return step
  }

  #first(message: string): SaslStep {
    const [, authorizationName, bare, name, clientNonce, extensions = ''] = CLIENT_FIRST.exec(message) ?? []
    const user = name === undefined ? undefined : nameOf(name)
    const authorizationId = nameOf(authorizationName ?? '')
    this.claimedUser = user
    if (user === undefined || authorizationId === undefined) return failed()
    if (authorizationId !== '' && authorizationId !== user) return failed(OTHER_AUTHORIZATION_ID)
    const isToken = /(?:^|,)tokenauth=true(?:,|$)/i.test(extensions)
    const fake = this.#fakeCredential(user)
    const found = isToken ? this.#options.tokenLogin?.(user, fake.salt) : this.#userLogin(user)
    const used = found?.credential ?? fake
    const nonce = `${clientNonce}${this.#options.nonce()}`
    const answer = `r=${nonce},s=${used.salt.toString('base64')},i=${used.iterations}`
    this.#started = {
      as: found?.as,
      credential: used,
      nonce,
      messages: `${bare},${answer}`,
    }
    return { kind: 'challenge', token: Buffer.from(answer) }
  }

  #final(message: string): SaslStep {
    const { mechanism } = this.#options
    const { as, credential, nonce, messages } = this.#started!
    const [, withoutProof, echoed, proof] = CLIENT_FINAL.exec(message) ?? []
    // The client must echo the nonce: client part + server part. librdkafka before 2.6.1 repeats the client part, so
    // this broker accepts extra text at the front (Apache Kafka 4 does not). This is safe, because the protection
    // against replays comes from the server part.
    if (withoutProof === undefined || !echoed!.endsWith(nonce)) return failed()
    const bytes = Buffer.from(proof!, 'base64')
    if (bytes.length !== digestBytes(mechanism)) return failed()
    const exchanged = `${messages},${withoutProof}`
    const key = xor(keyed(mechanism, credential.storedKey, exchanged), bytes)
    const isCorrect = isSameSecret(digest(mechanism, key), credential.storedKey)
    if (!isCorrect || as === undefined) return failed()
    const signature = keyed(mechanism, credential.serverKey, exchanged).toString('base64')
    return { kind: 'done', token: Buffer.from(`v=${signature}`), ...as }
  }

  #userLogin(user: string): ScramLogin | undefined {
    const credential = this.#options.credential(user)
    return credential && { credential, as: { user } }
  }

  /**
   * Makes up a credential for an unknown user. The same name always gets the same salt, because a changing salt would
   * reveal that the user does not exist.
   */
  #fakeCredential(user: string): ScramCredential {
    const { mechanism, saltSecret } = this.#options
    const key = keyed(mechanism, saltSecret, user)
    const salt = Buffer.from(printable(key))
    return { salt, storedKey: key, serverKey: key, iterations: UNKNOWN_ITERATIONS }
  }
}
