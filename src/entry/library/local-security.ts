// This module sets up TLS and SASL for a local broker or cluster. It is loaded only for the options `tls` and `sasl`,
// or the flags --tls and --sasl.
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { hostname } from 'node:os'
import { ownAddresses } from '../../base/loopback.ts'
import { systemRandom } from '../../base/system/random.ts'
import { isWildcard } from '../../net/listener.ts'
import { type BrokerConfig, ConfigError, resolveConfig } from '../../node/config/config.ts'
import type { StartOptions } from '../../node/config/options.ts'
import { type KeyAndCertificate, makeCertificate } from '../../security/tls/local-ca.ts'
import { CLIENT_LISTENER, CONTROLLER_LISTENER, NODE_LISTENER } from './cluster-setup.ts'
import { checkOptions } from './option-checks.ts'
import type { ClientCertificates, SaslOptions, TlsOptions } from './option-types.ts'

const MAP = 'listener.security.protocol.map'
const CA_NAME = 'Odradek local CA'
const LOOPBACK = ['localhost', '127.0.0.1', '::1']
const CERTIFICATES = ['valid', 'expired', 'wrong-host']
const MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512', 'PLAIN']
/** The user name with which the nodes of a cluster authenticate to each other. */
const NODE_USER = 'odradek-node'

export interface LocalSecurityOptions {
  readonly tls?: boolean | TlsOptions | undefined
  readonly sasl?: SaslOptions | undefined
  readonly isCluster: boolean
  /** The CA that signs the certificates. Default: a new CA. */
  readonly ca?: KeyAndCertificate | undefined
}

type Sources = Pick<StartOptions, 'flags' | 'environment' | 'file' | 'host'>
type Texts = Record<string, string>

export interface LocalSecurity {
  /** The options for starting a broker with TLS or SASL. Callers must let these options override the user's options. */
  readonly start: Required<Pick<StartOptions, 'flags'>> & Pick<StartOptions, 'validateToken' | 'scramUsers'>
  /** The value that clients must use for `security.protocol`. */
  readonly protocol: string
  readonly tls: ClientCertificates | undefined
}

export const newCa = (): KeyAndCertificate => makeCertificate({ name: CA_NAME, isCa: true })

export function isLocalCa({ key, cert }: KeyAndCertificate): boolean {
  const certificate = new X509Certificate(cert)
  return certificate.subject === `CN=${CA_NAME}` && certificate.checkPrivateKey(createPrivateKey(key))
}

/**
 * Returns the settings that turn on TLS, SASL or both for the client listener. In a cluster, traffic between nodes uses
 * a separate listener. That keeps the cluster working when a test gives the client listener an expired certificate.
 * @throws ConfigError
 */
export function localSecurity({ tls, sasl, isCluster, ca }: LocalSecurityOptions, sources: Sources): LocalSecurity {
  const { values, given } = resolveConfig(sources)
  if (given.has(MAP)) throw new ConfigError(`tls and sasl choose the protocol of the listener: leave out ${MAP}.`)
  const protocol = tls ? (sasl ? 'SASL_SSL' : 'SSL') : 'SASL_PLAINTEXT'
  const issuer = tls ? (ca ?? newCa()) : undefined
  const hosts = [sources.host ?? 'localhost', ...hostsIn(values)]
  const flags = {
    [MAP]: `${CLIENT_LISTENER}:${protocol}`,
    ...(issuer && tlsSettings(tls === true ? {} : (tls as TlsOptions), issuer, hosts, sasl !== undefined)),
    ...(sasl && saslSettings(sasl)),
    ...(isCluster && nodeSettings(protocol, issuer, hosts)),
    ...sources.flags,
    ...(isCluster && {
      'super.users': `User:${issuer ? 'CN=' : ''}${NODE_USER};${values['super.users']}`,
    }),
  }
  return {
    start: { flags, validateToken: sasl?.oauthbearer, scramUsers: sasl?.users },
    protocol,
    tls: issuer && { ca: issuer.cert, ...makeCertificate({ name: 'client' }, issuer) },
  }
}

function tlsSettings(options: TlsOptions, ca: KeyAndCertificate, hosts: readonly string[], hasSasl: boolean): Texts {
  if (typeof options !== 'object') throw new ConfigError('tls must be true, or an object with its options')
  checkOptions('tls', options, ['certificate', 'clientAuth'])
  const { certificate = 'valid', clientAuth = hasSasl ? 'none' : 'requested' } = options
  if (!CERTIFICATES.includes(certificate))
    throw new ConfigError(`tls.certificate ${certificate}: choose one of ${CERTIFICATES.join(', ')}`)
  const request = {
    name: 'broker',
    hosts: certificate === 'wrong-host' ? ['wrong-host.invalid'] : namesOf(hosts),
    isExpired: certificate === 'expired',
  }
  return {
    ...keyStore('', makeCertificate(request, ca)),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': ca.cert,
    [`${prefixOf(CLIENT_LISTENER)}ssl.client.auth`]: clientAuth,
  }
}

function saslSettings(sasl: SaslOptions): Texts {
  checkOptions('sasl', sasl, ['users', 'mechanisms', 'oauthbearer'])
  const { users = {}, oauthbearer } = sasl
  const hasUsers = Object.keys(users).length > 0
  if (oauthbearer !== undefined && typeof oauthbearer !== 'function')
    throw new ConfigError('sasl.oauthbearer must be a function that returns the user of a token.')
  if (!hasUsers && oauthbearer === undefined)
    throw new ConfigError("sasl needs users, such as { users: { alice: 'secret' } }, or oauthbearer.")
  const empty = Object.entries(users).find(([, password]) => typeof password !== 'string' || password === '')
  if (empty !== undefined) throw new ConfigError(`sasl.users: ${empty[0]} needs a password.`)
  const mechanisms = (sasl.mechanisms ?? (hasUsers ? MECHANISMS : [])).map((name) => name.toUpperCase())
  const strange = mechanisms.find((name) => !MECHANISMS.includes(name))
  if (strange !== undefined) throw new ConfigError(`sasl: ${strange} is not one of ${MECHANISMS.join(', ')}.`)
  const plainUsers = mechanisms.includes('PLAIN') ? Object.entries(users) : []
  const odd = plainUsers.find(([name]) => !/^[\w.$-]+$/.test(name))
  if (odd !== undefined) throw new ConfigError(`sasl: PLAIN cannot have the user ${odd[0]}; choose a SCRAM mechanism.`)
  const options = plainUsers.map(([name, password]) => `user_${name}=${quoted(password)}`)
  return {
    'sasl.enabled.mechanisms': [...mechanisms, ...(oauthbearer ? ['OAUTHBEARER'] : [])].join(),
    [`${prefixOf(CLIENT_LISTENER)}plain.sasl.jaas.config`]: loginModule('PLAIN', options.join(' ')),
  }
}

/**
 * Returns the settings with which the nodes authenticate to each other. With TLS they use a certificate. Otherwise they
 * use SASL/PLAIN with a random password that clients do not know.
 */
function nodeSettings(clientProtocol: string, ca: KeyAndCertificate | undefined, hosts: readonly string[]): Texts {
  const protocol = ca === undefined ? 'SASL_PLAINTEXT' : 'SSL'
  const password = systemRandom.bytes(16).toString('hex')
  const login = loginModule('PLAIN', `username="${NODE_USER}" password="${password}" user_${NODE_USER}="${password}"`)
  const own = ca && makeCertificate({ name: NODE_USER, hosts: namesOf(hosts) }, ca)
  const ofListener = (prefix: string): Texts =>
    own === undefined
      ? { [`${prefix}sasl.enabled.mechanisms`]: 'PLAIN', [`${prefix}plain.sasl.jaas.config`]: login }
      : {
          ...keyStore(prefix, own),
          [`${prefix}ssl.client.auth`]: 'required',
          [`${prefix}ssl.principal.mapping.rules`]: 'DEFAULT',
        }
  return {
    [MAP]: `${CLIENT_LISTENER}:${clientProtocol},${NODE_LISTENER}:${protocol},${CONTROLLER_LISTENER}:${protocol}`,
    'inter.broker.listener.name': NODE_LISTENER,
    ...(own === undefined && {
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'sasl.mechanism.controller.protocol': 'PLAIN',
    }),
    ...ofListener(prefixOf(NODE_LISTENER)),
    ...ofListener(prefixOf(CONTROLLER_LISTENER)),
  }
}

const prefixOf = (listener: string): string => `listener.name.${listener.toLowerCase()}.`

/** Returns the host part of every listener, advertised listener and controller quorum address in the configuration. */
function hostsIn(config: BrokerConfig): string[] {
  const quorum = [...config['controller.quorum.voters'], ...config['controller.quorum.bootstrap.servers']]
  const addresses = [...config.listeners, ...(config['advertised.listeners'] ?? []), ...quorum]
  return addresses.map((address) => address.replace(/^.*(:\/\/|@)|:\d+$|[[\]]/g, ''))
}

/**
 * Returns the host names and IP addresses that a certificate must list to be valid for these hosts. For a listener on
 * all interfaces, these are the machine's name and all its addresses.
 */
function namesOf(hosts: readonly string[]): string[] {
  const ofMachine = () => [hostname(), ...ownAddresses()]
  return [...new Set([...LOOPBACK, ...hosts.flatMap((host) => (isWildcard(host) ? ofMachine() : host))])]
}

const keyStore = (prefix: string, { key, cert }: KeyAndCertificate): Texts => ({
  [`${prefix}ssl.keystore.type`]: 'PEM',
  [`${prefix}ssl.keystore.key`]: key,
  [`${prefix}ssl.keystore.certificate.chain`]: cert,
})

/** Quotes a value for sasl.jaas.config. */
export const quoted = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`

export function loginModule(mechanism: string, options: string): string {
  const name = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule'
  return `org.apache.kafka.common.security.${name} required ${options};`
}
