import type { System } from '../base/ports.ts'
import { isScram, type ScramCredential, type ScramMechanism } from '../metadata/scram.ts'
import { OAuthBearerServer } from './oauth/exchange.ts'
import { OAUTHBEARER } from './oauth/settings.ts'
import type { TokenValidator } from './oauth/token-validator.ts'
import { plainExchange } from './plain.ts'
import type { SaslExchange } from './sasl-exchange.ts'
import { SaslServerAuthenticator } from './sasl-server-authenticator.ts'
import type { SaslSettings } from './sasl-settings.ts'
import { randomText } from './scram.ts'
import { type ScramLogin, ScramServer } from './scram-server.ts'

const SALT_SECRET_BYTES = 32

export interface SaslServerOptions {
  readonly system: Pick<System, 'clock' | 'timers' | 'random'>
  /** The settings of each SASL listener, by listener name. */
  readonly listeners: ReadonlyMap<string, SaslSettings>
  /** Returns a user's SCRAM credential from the current cluster metadata. */
  credential(mechanism: ScramMechanism, user: string): ScramCredential | undefined
  /**
   * Returns the SCRAM credential of a delegation token, and the identity of a client that logs in with the token. This
   * property is undefined if delegation tokens are disabled.
   */
  readonly tokenLogin?:
    | ((mechanism: ScramMechanism, tokenId: string, salt: Buffer) => ScramLogin | undefined)
    | undefined
  /** The token validator of each listener with OAUTHBEARER, by the listener's name. */
  readonly validators?: ReadonlyMap<string, TokenValidator>
}

/** Creates the authenticators for clients of this node's listeners. */
export class SaslServer {
  readonly #options: SaslServerOptions
  readonly #saltSecret: Buffer

  constructor(options: SaslServerOptions) {
    this.#options = options
    this.#saltSecret = options.system.random.bytes(SALT_SECRET_BYTES)
  }

  /** Creates the authenticator for one connection. Returns undefined if the listener does not use SASL. */
  authenticator(listener: string): SaslServerAuthenticator | undefined {
    const { system, listeners } = this.#options
    const settings = listeners.get(listener)
    if (settings === undefined) return undefined
    const { clock, timers } = system
    return new SaslServerAuthenticator({
      ...settings,
      clock,
      timers,
      exchange: (mechanism) => this.#exchange(listener, settings, mechanism),
    })
  }

  #exchange(listener: string, { passwords }: SaslSettings, mechanism: string): SaslExchange {
    const { system, credential, tokenLogin, validators } = this.#options
    if (mechanism === OAUTHBEARER) return new OAuthBearerServer(validators!.get(listener)!)
    if (!isScram(mechanism)) return plainExchange(passwords)
    return new ScramServer({
      mechanism,
      nonce: () => randomText(system.random),
      saltSecret: this.#saltSecret,
      credential: (user) => credential(mechanism, user),
      tokenLogin: (tokenId, salt) => tokenLogin?.(mechanism, tokenId, salt),
    })
  }
}
