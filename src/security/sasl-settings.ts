import { type ConfigTable, parseValue } from '../base/config.ts'
import { type SecurityConfig, securityConfig } from './config.ts'
import type { JaasEntry, JaasFile } from './jaas.ts'
import {
  CLIENT_SECTION,
  type Login,
  loginInFile,
  loginInKey,
  moduleOf,
  optionsInFile,
  ownLoginInFile,
  serverSections,
} from './login-modules.ts'
import {
  type AcceptedTokens,
  acceptedTokens,
  OAUTHBEARER,
  OAUTHBEARER_MODULE,
  type TokenCredentials,
  tokenCredentials,
} from './oauth/settings.ts'
import type { TokenValidator } from './oauth/token-validator.ts'
import { SaslConfigError } from './sasl-config-error.ts'

export { SaslConfigError }

const JAAS_CONFIG = 'sasl.jaas.config'
const CALLBACK_HANDLER = 'sasl.server.callback.handler.class'
const SUPPORTED = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', OAUTHBEARER]
/** Prefix of PlainLoginModule options that define users: user_alice="password". */
const USER_PREFIX = 'user_'

/** SASL settings of a listener. */
export interface SaslSettings {
  /** The enabled mechanisms, in the order in which they are listed to clients. */
  readonly mechanisms: readonly string[]
  /** Maps each user name to its password for the SASL mechanism PLAIN. */
  readonly passwords: ReadonlyMap<string, string>
  /** Which tokens the listener accepts. It is set only if OAUTHBEARER is enabled. */
  readonly tokens?: AcceptedTokens
  readonly maxTokenBytes: number
  /** The longest session lifetime for each SASL mechanism (connections.max.reauth.ms). */
  readonly maxReauthMs: ReadonlyMap<string, number>
  readonly failureDelayMs: number
}

/** Credentials with which a node or client authenticates. */
export type OwnCredentials = PasswordCredentials | TokenCredentials

export interface PasswordCredentials {
  readonly mechanism: string
  readonly user: string
  readonly password: string
  /** If true, the user and the password are the id and the HMAC of a delegation token. */
  readonly isDelegationToken?: boolean
}

export type MechanismKey = 'sasl.mechanism.inter.broker.protocol' | 'sasl.mechanism.controller.protocol'

/** Configuration that SASL settings are read from. */
export interface SaslSource {
  readonly values: SecurityConfig
  /** The unparsed values of the configuration keys that have the prefix `listener.name.<listener>.`. */
  readonly given: ReadonlyMap<string, string>
  /** The JAAS file named in KAFKA_OPTS. It is the fallback for SASL mechanisms that have no sasl.jaas.config. */
  readonly jaasFile?: JaasFile | undefined
  /** If set, this function validates the tokens of OAUTHBEARER, and the configured validator is not used. */
  readonly validateToken?: TokenValidator | undefined
}

/** Returns the SASL settings of a listener. Throws a SaslConfigError if they are incomplete or invalid. */
export function saslSettings(source: SaslSource, listener: string): SaslSettings {
  const enabled = settingOf(source, listener, 'sasl.enabled.mechanisms')
  if (enabled.length === 0) throw new SaslConfigError(`Listener ${listener}: sasl.enabled.mechanisms is empty.`)
  for (const mechanism of enabled) requireSupported(mechanism, 'sasl.enabled.mechanisms', listener)
  for (const mechanism of enabled) if (mechanism !== OAUTHBEARER) refuseCallbackHandler(source, listener, mechanism)
  // The setting is read only to validate it. Its value is not needed, since only one principal builder is supported.
  settingOf(source, listener, 'principal.builder.class')
  const passwords = enabled.includes('PLAIN') ? plainUsers(source, listener) : new Map()
  return {
    mechanisms: orderForClients(enabled),
    passwords,
    ...(enabled.includes(OAUTHBEARER) ? { tokens: tokensOf(source, listener) } : {}),
    maxTokenBytes: settingOf(source, listener, 'sasl.server.max.receive.size'),
    maxReauthMs: new Map(enabled.map((name) => [name, settingOf(source, listener, 'connections.max.reauth.ms', name)])),
    failureDelayMs: source.values['connection.failed.authentication.delay.ms'],
  }
}

function tokensOf(source: SaslSource, listener: string): AcceptedTokens {
  if (source.validateToken !== undefined) return { kind: 'custom', validate: source.validateToken }
  const key = settingKey(CALLBACK_HANDLER, listener, OAUTHBEARER)
  const validator = { key, name: source.given.get(key)?.trim() }
  return acceptedTokens(
    (name) => settingOf(source, listener, name, OAUTHBEARER),
    validator,
    oauthOptions(source, listener),
  )
}

/**
 * Returns the JAAS options of OAuthBearerLoginModule for a listener. The module need not be configured, since
 * OAUTHBEARER can also be set up with configuration keys alone.
 */
function oauthOptions(source: SaslSource, listener: string): JaasEntry['options'] {
  const isGiven =
    source.given.has(settingKey(JAAS_CONFIG, listener, OAUTHBEARER)) ||
    source.values[JAAS_CONFIG]?.includes(OAUTHBEARER_MODULE)
  if (isGiven) return jaasOf(source, listener, OAUTHBEARER).options
  return optionsInFile(source.jaasFile, serverSections(listener), OAUTHBEARER)
}

/**
 * Returns the credentials with which this node logs in to the given listener on other nodes. Throws a SaslConfigError
 * if they are missing or invalid.
 */
export function ownCredentials(source: SaslSource, listener: string, key: MechanismKey): OwnCredentials {
  const mechanism = settingOf(source, listener, key)
  requireSupported(mechanism, key, listener)
  if (mechanism === OAUTHBEARER)
    return tokenCredentials(
      (name) => settingOf(source, listener, name, mechanism)?.toString(),
      oauthOptions(source, listener),
    )
  return credentialsIn(jaasOf(source, listener, mechanism, ownLoginInFile), mechanism)
}

/**
 * Returns a client's credentials from its properties (KIP-85). If the properties have no sasl.jaas.config, the
 * credentials are taken from the KafkaClient section of the JAAS file.
 *
 * @throws SaslConfigError if the SASL properties are incomplete or invalid
 */
export function clientCredentials(properties: Readonly<Record<string, string>>, jaasFile?: JaasFile): OwnCredentials {
  const mechanism = properties['sasl.mechanism']?.trim()
  if (mechanism === undefined)
    throw new SaslConfigError(
      `sasl.mechanism is missing, and its default GSSAPI is not supported; use one of ${SUPPORTED.join(', ')}.`,
    )
  if (!SUPPORTED.includes(mechanism))
    throw new SaslConfigError(`sasl.mechanism=${mechanism} is not supported; use one of ${SUPPORTED.join(', ')}.`)
  const text = properties[JAAS_CONFIG]
  const login = text === undefined ? undefined : loginInKey(mechanism, JAAS_CONFIG, text)
  if (mechanism === OAUTHBEARER) {
    const options = login?.options ?? optionsInFile(jaasFile, [CLIENT_SECTION], mechanism)
    return tokenCredentials((name) => properties[name]?.trim(), options)
  }
  if (login !== undefined) return credentialsIn(login, mechanism)
  if (jaasFile !== undefined) return credentialsIn(loginInFile(jaasFile, [CLIENT_SECTION], mechanism), mechanism)
  throw new SaslConfigError(`${JAAS_CONFIG} is missing; it contains the username and password.`)
}

function credentialsIn({ options, place }: Login, mechanism: string): OwnCredentials {
  const user = options.get('username')
  const password = options.get('password')
  const isToken = options.get('tokenauth')?.toLowerCase() === 'true'
  if (user && password) return { mechanism, user, password, ...(isToken ? { isDelegationToken: true } : {}) }
  throw new SaslConfigError(`${place} needs the options username and password.`)
}

/**
 * Returns `listener.name.<listener>.<key>`, or `listener.name.<listener>.<mechanism>.<key>` if a SASL mechanism is
 * given.
 */
export const settingKey = (key: string, listener: string, mechanism?: string): string =>
  ['listener.name', listener.toLowerCase(), ...(mechanism === undefined ? [] : [mechanism.toLowerCase()]), key].join(
    '.',
  )

/**
 * Finds the JAAS login module for a listener's SASL mechanism. It tries
 * `listener.name.<listener>.<mechanism>.sasl.jaas.config`, then plain `sasl.jaas.config`, and then the JAAS file.
 */
function jaasOf(
  { values, given, jaasFile }: SaslSource,
  listener: string,
  mechanism: string,
  inFile = loginInFile,
): Login {
  const [own, general] = [settingKey(JAAS_CONFIG, listener, mechanism), values[JAAS_CONFIG]]
  if (given.has(own)) return loginInKey(mechanism, own, given.get(own)!)
  if (general !== null && (jaasFile === undefined || general.includes(moduleOf(mechanism))))
    return loginInKey(mechanism, JAAS_CONFIG, general)
  if (jaasFile !== undefined) return inFile(jaasFile, serverSections(listener), mechanism)
  throw new SaslConfigError(`Listener ${listener}: mechanism ${mechanism} needs ${own}, or a JAAS file in KAFKA_OPTS.`)
}

/** Apache Kafka ignores sasl.jaas.config without a prefix. So if that key names no users, those of the JAAS file count. */
function plainUsers(source: SaslSource, listener: string): ReadonlyMap<string, string> {
  const { options, place } = jaasOf(source, listener, 'PLAIN')
  const users = passwordsOf(options)
  if (users.size > 0 || place !== JAAS_CONFIG) return users
  return passwordsOf(optionsInFile(source.jaasFile, serverSections(listener), 'PLAIN'))
}

function passwordsOf(options: JaasEntry['options']): ReadonlyMap<string, string> {
  const users = [...options].filter(([name]) => name.startsWith(USER_PREFIX))
  return new Map(users.map(([name, password]) => [name.slice(USER_PREFIX.length), password]))
}

/**
 * Returns a listener's value for a setting. `listener.name.<listener>.<mechanism>.<key>` overrides
 * `listener.name.<listener>.<key>`, which overrides the plain key.
 */
function settingOf<Key extends keyof SecurityConfig>(
  { values, given }: SaslSource,
  listener: string,
  key: Key,
  mechanism?: string,
): SecurityConfig[Key] {
  const found = [settingKey(key, listener, mechanism), settingKey(key, listener)].find((own) => given.has(own))
  if (found === undefined) return values[key]
  const parsed = parseValue(securityConfig as ConfigTable, key, given.get(found)!)
  if (!parsed.ok) throw new SaslConfigError(`${found.slice(0, -key.length)}${parsed.error}.`)
  return parsed.value as SecurityConfig[Key]
}

function requireSupported(mechanism: string, key: string, listener: string): void {
  if (SUPPORTED.includes(mechanism)) return
  throw new SaslConfigError(
    `Listener ${listener}: ${key}=${mechanism} is not supported; use one of ${SUPPORTED.join(', ')}.`,
  )
}

/**
 * Throws if a SASL callback handler class is configured, since Odradek cannot run Java classes. Ignoring the setting
 * would be unsafe. The broker would check logins against sasl.jaas.config, and so could admit users whom the configured
 * handler would have rejected.
 */
function refuseCallbackHandler({ given }: SaslSource, listener: string, mechanism: string): void {
  const key = settingKey(CALLBACK_HANDLER, listener, mechanism)
  if (given.has(key))
    throw new SaslConfigError(`${key} is not supported; remove it and define users in ${JAAS_CONFIG}.`)
}

/**
 * Returns the SASL mechanisms in the order in which Apache Kafka lists them to clients. That order comes from a Java
 * HashSet, and has SCRAM-SHA-256 last.
 */
function orderForClients(enabled: readonly string[]): string[] {
  const last = 'SCRAM-SHA-256'
  return [...enabled.filter((name) => name !== last), ...enabled.filter((name) => name === last)]
}
