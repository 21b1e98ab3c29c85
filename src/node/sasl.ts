import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import type { Random } from '../base/random.ts'
import { readUrl } from '../base/system/read-url.ts'
import { systemClock } from '../base/system/time.ts'
import type { Clock } from '../base/time.ts'
import { tokensOf } from '../metadata/delegation-tokens.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { RecordValue } from '../metadata/record.ts'
import { credentialOf, SCRAM_ITERATIONS, SCRAM_NUMBER, type ScramMechanism } from '../metadata/scram.ts'
import { scramKey } from '../metadata/security-delta.ts'
import { securityProtocolOf, usesSasl } from '../net/listener.ts'
import type { SaslClientAuthenticator } from '../net/sasl-client-authenticator.ts'
import { OAuthBearerClient } from '../security/oauth/client.ts'
import { validatorOf } from '../security/oauth/validators.ts'
import { saslClient } from '../security/sasl-client.ts'
import { SaslServer } from '../security/sasl-server.ts'
import {
  clientCredentials,
  type MechanismKey,
  type OwnCredentials,
  ownCredentials,
  SaslConfigError,
  type SaslSettings,
  type SaslSource,
  saslSettings,
  settingKey,
} from '../security/sasl-settings.ts'
import { randomText, saltedPassword } from '../security/scram.ts'
import { tokenLogins } from '../security/token-logins.ts'
import { ConfigError } from './config/config.ts'
import { jaasFileIn } from './config/jaas-file.ts'
import type { NodeListeners } from './config/listeners.ts'
import type { NodeSetup } from './config/options.ts'

/** The SASL settings of a node: for its listeners, and for its own connections to other nodes. */
export interface NodeSasl {
  /** SASL settings by listener name. Listeners without SASL are left out. */
  readonly listeners: ReadonlyMap<string, SaslSettings>
  /**
   * The credentials with which this node connects to other brokers, or undefined if the inter-broker listener does not
   * use SASL. The value may also be undefined in a one-node cluster, which has no other broker to connect to.
   */
  readonly toBrokers: OwnCredentials | undefined
  readonly toControllers: OwnCredentials | undefined
  /** Maps user names to passwords, for SCRAM users that are not stored in the cluster's metadata. */
  readonly scramUsers?: Readonly<Record<string, string>> | undefined
  /** The value of delegation.token.secret.key. */
  readonly tokenSecret?: string | null
}

/**
 * Reads the SASL settings from the node's configuration. Throws a ConfigError if they are invalid.
 * @param alone true if this is the only configured node, which makes inter-node credentials optional
 */
export function nodeSasl(
  { values, given, ofListeners, jaasFile, validateToken, scramUsers }: NodeSetup['config'],
  listeners: NodeListeners,
  alone: boolean,
): NodeSasl {
  const source: SaslSource = { values, given: ofListeners, jaasFile, validateToken }
  const hasSasl = (name: string) =>
    name !== '' && usesSasl(securityProtocolOf(values['listener.security.protocol.map'], name))
  const credentialsFor = (listener: string | undefined, key: MechanismKey, isNeeded: boolean) => {
    if (listener === undefined || !hasSasl(listener)) return undefined
    let credentials: OwnCredentials
    try {
      credentials = ownCredentials(source, listener, key)
    } catch (error) {
      if (error instanceof SaslConfigError && !isNeeded) return undefined
      throw error
    }
    if (isNeeded || given.has(key)) requireEnabled(credentials, key, listener, settings.get(listener))
    return credentials
  }
  const { interBroker, controller, clients, controllers } = listeners
  const isChosen = given.has('inter.broker.listener.name') || given.has('security.inter.broker.protocol')
  const settings = new Map<string, SaslSettings>()
  try {
    for (const { name, securityProtocol } of [...clients, ...controllers])
      if (usesSasl(securityProtocol)) settings.set(name, saslSettings(source, name))
    return {
      listeners: settings,
      scramUsers,
      tokenSecret: values['delegation.token.secret.key'],
      toBrokers: credentialsFor(interBroker, 'sasl.mechanism.inter.broker.protocol', isChosen || !alone),
      toControllers: credentialsFor(controller, 'sasl.mechanism.controller.protocol', !alone),
    }
  } catch (cause) {
    if (!(cause instanceof SaslConfigError)) throw cause
    throw new ConfigError(cause.message, { cause })
  }
}

/**
 * Throws if the SASL mechanism configured for connections between nodes is not enabled on `listener`. Without this
 * check, the nodes would reject each other and retry forever.
 */
function requireEnabled(
  { mechanism }: OwnCredentials,
  key: MechanismKey,
  listener: string,
  settings: SaslSettings | undefined,
): void {
  if (settings === undefined || settings.mechanisms.includes(mechanism)) return
  throw new SaslConfigError(
    `Listener ${listener}: ${key}=${mechanism} is not among its sasl.enabled.mechanisms (${settings.mechanisms}), ` +
      `so nodes would reject each other. Add it to ${settingKey('sasl.enabled.mechanisms', listener)}.`,
  )
}

/**
 * Creates the SASL server of this node, or returns undefined if no listener uses SASL.
 *
 * @param image the newest metadata image; undefined before the quorum is open
 */
export function saslServer(
  system: System,
  { listeners, tokenSecret, scramUsers = {} }: NodeSasl,
  image: () => MetadataImage | undefined,
  logger: Logger,
): SaslServer | undefined {
  if (listeners.size === 0) return undefined
  const ports = keySourcePorts(system, logger)
  const tokenWith = (id: string) => {
    const current = image()
    return current && tokensOf(current).get(id)
  }
  const given = credentialsOf(scramUsers, system.random)
  return new SaslServer({
    system,
    listeners,
    validators: new Map(
      [...listeners].flatMap(([name, { tokens }]) => (tokens ? [[name, validatorOf(tokens, ports)]] : [])),
    ),
    tokenLogin: tokenSecret ? tokenLogins(tokenSecret, tokenWith) : undefined,
    credential: (mechanism, name) =>
      (image()?.security.scram.get(scramKey({ name, mechanism: SCRAM_NUMBER[mechanism] })) as
        | ScramRecord
        | undefined) ?? given(mechanism, name),
  })
}

const keySourcePorts = ({ clock, timers }: System, logger: Logger) => ({ clock, timers, logger, readUrl })

/**
 * Loads the OAuth key set (JWKS) of each listener once and warns if that fails, so that a wrong URL is noticed at
 * startup and not at the first login.
 */
export async function warnOfKeySets(system: System, { listeners }: NodeSasl, logger: Logger): Promise<void> {
  const signed = [...listeners.values()].flatMap(({ tokens }) => (tokens?.kind === 'signed' ? tokens.keys : []))
  if (signed.length === 0) return
  const { problemOfKeySet } = await import('../security/oauth/signed.ts')
  const distinct = [...new Map(signed.map((keys) => [keys.url.href, keys])).values()]
  for (const problem of await Promise.all(
    distinct.map((keys) => problemOfKeySet(keys, keySourcePorts(system, logger))),
  ))
    if (problem !== undefined)
      logger.warn(`${problem}; logins with OAUTHBEARER fail until sasl.oauthbearer.jwks.endpoint.url serves keys`)
}

type ScramRecord = RecordValue<'UserScramCredentialRecord'>

/**
 * Returns a function that derives a user's SCRAM credential from the user's entry in `passwords`. The result is cached
 * per user and SCRAM mechanism.
 */
function credentialsOf(passwords: Readonly<Record<string, string>>, random: Random) {
  const derived = new Map<string, ScramRecord>()
  return (mechanism: ScramMechanism, name: string): ScramRecord | undefined => {
    if (!Object.hasOwn(passwords, name)) return undefined
    const key = `${mechanism} ${name}`
    if (!derived.has(key)) {
      const [salt, iterations] = [Buffer.from(randomText(random)), SCRAM_ITERATIONS.min]
      const salted = saltedPassword(mechanism, passwords[name]!, salt, iterations)
      derived.set(key, {
        name,
        mechanism: SCRAM_NUMBER[mechanism],
        ...credentialOf(mechanism, salted, salt, iterations),
      })
    }
    return derived.get(key)
  }
}

/** Returns the SASL client with which this node authenticates to other nodes. */
export function nodeLogin({ random, clock }: System, credentials: OwnCredentials): SaslClientAuthenticator {
  return Object.assign(clientOf(credentials, random, clock), {
    adviceWithoutSasl: 'check listener.security.protocol.map on both nodes',
  })
}

const clientOf = (credentials: OwnCredentials, random: Random, clock: Clock): SaslClientAuthenticator =>
  'origin' in credentials ? new OAuthBearerClient(credentials, clock, readUrl) : saslClient(credentials, random)

/** Returns the SASL login that these Kafka client properties configure. Throws ConfigError if they are invalid. */
export function clientLogin(properties: Readonly<Record<string, string>>, random: Random): SaslClientAuthenticator {
  try {
    return clientOf(clientCredentials(properties, jaasFileIn(process.env.KAFKA_OPTS)), random, systemClock)
  } catch (cause) {
    if (!(cause instanceof SaslConfigError)) throw cause
    throw new ConfigError(cause.message, { cause })
  }
}
