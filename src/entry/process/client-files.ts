// Sets up the security that the flags --tls and --sasl ask for. This file is loaded only if one of these flags is
// given.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { loopbackHost } from '../../base/loopback.ts'
import { makeTemporaryDirectory } from '../../base/system/temporary-directory.ts'
import { formatHostPort } from '../../net/listener.ts'
import { ConfigError, resolveConfig } from '../../node/config/config.ts'
import { namesOtherControllers } from '../../node/config/topology.ts'
import { withContainerDefaults } from '../docker/container/defaults.ts'
import { NODE_LISTENER } from '../library/cluster-setup.ts'
import { isLocalCa, type LocalSecurity, localSecurity, loginModule, newCa, quoted } from '../library/local-security.ts'
import type { ProcessOptions } from './process.ts'

export interface SecurityFlags {
  readonly tls: boolean
  /** The values of --sasl, each in the form mechanism=user:password. */
  readonly sasl: readonly string[]
  /**
   * The directory for the files that clients need, by default a temporary directory. The certificate authority stored
   * in the directory is reused at the next start.
   */
  readonly clientDir: string | undefined
  /** Whether all nodes of a cluster run in this process. */
  readonly isLocalCluster: boolean
  readonly hasProcesses: boolean
}

interface Login {
  readonly mechanism: string
  readonly user: string
  readonly password: string
}

/**
 * Applies --tls and --sasl to the start options, and writes the files that clients need in order to connect.
 *
 * @throws ConfigError if the flags are invalid or conflict with the other options
 */
export function withLocalSecurity(options: ProcessOptions, flags: SecurityFlags): ProcessOptions {
  const { tls, clientDir, isLocalCluster, hasProcesses } = flags
  const ownListener = hasProcesses ? listenerForProcesses(options) : {}
  const logins = flags.sasl.map(parseLogin)
  const users = Object.fromEntries(logins.map(({ user, password }) => [user, password]))
  const twice = logins.find(({ user, password }) => users[user] !== password)
  if (twice !== undefined) throw new ConfigError(`--sasl gives ${twice.user} two passwords: keep one of them.`)
  const mechanisms = [...new Set(logins.map(({ mechanism }) => mechanism))]
  const dir = clientDir === undefined ? makeTemporaryDirectory() : resolve(clientDir)
  const ca = tls ? inDirectory(dir, () => keptCa(dir, { flush: clientDir !== undefined })) : undefined
  const sasl = logins.length === 0 ? undefined : { users, mechanisms }
  const security = localSecurity(
    { tls, sasl, isCluster: isLocalCluster || hasProcesses, ca },
    withContainerDefaults(options, isLocalCluster),
  )
  inDirectory(dir, () => writeClientFiles(dir, security, logins[0]))
  return { ...options, ...security.start, flags: { ...security.start.flags, ...ownListener }, clientDir: dir }
}

/**
 * Adds a loopback listener for traffic between the broker processes on this machine. Throws if the cluster spans
 * several machines, because --tls and --sasl would generate different secrets on each machine.
 */
function listenerForProcesses(options: ProcessOptions): { listeners: string } {
  const { values } = resolveConfig(withContainerDefaults(options, false))
  if (namesOtherControllers(values))
    throw new ConfigError(
      '--tls and --sasl make secrets for this machine alone, but the quorum has other nodes: set ssl.* and sasl.* in --config.',
    )
  const own = `${NODE_LISTENER}://${formatHostPort({ host: loopbackHost(), port: 0 })}`
  return { listeners: [...values.listeners, own].join() }
}

function parseLogin(text: string): Login {
  const [, mechanism, user, password] = /^([\w-]+)=([^:]+):(.+)$/.exec(text) ?? []
  if (mechanism === undefined || user === undefined || password === undefined)
    throw new ConfigError('--sasl: write it as mechanism=user:password, such as scram-sha-256=alice:secret.')
  return { mechanism: mechanism.toUpperCase(), user, password }
}

function inDirectory<T>(dir: string, use: () => T): T {
  try {
    mkdirSync(dir, { recursive: true })
    return use()
  } catch (cause) {
    throw new ConfigError(`--client-dir ${dir} cannot be used: ${(cause as Error).message}`, { cause })
  }
}

const writeSecret = (path: string, text: string) => writeFileSync(path, text, { mode: 0o600 })

function keptCa(dir: string, { flush }: { flush: boolean }): ReturnType<typeof newCa> {
  const [certPath, keyPath] = [join(dir, 'ca.pem'), join(dir, 'ca.key')]
  const kept = { cert: contentOf(certPath), key: contentOf(keyPath) }
  const isUnfinished = kept.cert === '' || kept.key === '' || (kept.cert ?? kept.key) === undefined
  if (!isUnfinished) {
    const { cert = '', key = '' } = kept
    if (isIntactCa({ cert, key })) return { cert, key }
    throw new Error(
      'its ca.pem and ca.key are not those that --tls has made; remove both to get new ones, or name another directory',
    )
  }
  // Without the other file, nothing shows that this one is ours.
  const single = kept.key ? keyPath : kept.cert && certPath
  if (single) renameSync(single, `${single}.${Date.now()}.old`)
  const ca = newCa()
  // An empty ca.pem tells the next start that this one has not finished, and that no client has the certificate.
  writeFileSync(certPath, '', { flush })
  writeFileSync(keyPath, ca.key, { mode: 0o600, flush })
  writeFileSync(certPath, ca.cert, { flush })
  return ca
}

function isIntactCa(kept: ReturnType<typeof newCa>): boolean {
  try {
    return isLocalCa(kept)
  } catch {
    // OpenSSL cannot parse one of the files, and its message names neither.
    return false
  }
}

/** A power failure leaves an unsynced file empty, or full of zeros. */
const contentOf = (path: string): string | undefined =>
  existsSync(path) ? readFileSync(path, 'utf8').replaceAll('\0', '') : undefined

function writeClientFiles(dir: string, { protocol, tls }: LocalSecurity, login: Login | undefined): void {
  const [ca, client] = [join(dir, 'ca.pem'), join(dir, 'client.pem')]
  if (tls !== undefined) writeSecret(client, tls.key + tls.cert)
  const java = {
    'security.protocol': protocol,
    ...(tls && {
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': ca,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': client,
    }),
    ...(login && {
      'sasl.mechanism': login.mechanism,
      'sasl.jaas.config': loginModule(
        login.mechanism,
        `username=${quoted(login.user)} password=${quoted(login.password)}`,
      ),
    }),
  }
  const kcat = {
    'security.protocol': protocol,
    ...(tls && { 'ssl.ca.location': ca, 'ssl.certificate.location': client, 'ssl.key.location': client }),
    ...(login && { 'sasl.mechanism': login.mechanism, 'sasl.username': login.user, 'sasl.password': login.password }),
  }
  const lines = (settings: object, escaped = (value: string) => value) =>
    Object.entries(settings).reduce((text, [key, value]) => `${text}${key}=${escaped(value)}\n`, '')
  writeSecret(join(dir, 'client.properties'), lines(java, inProperties))
  writeSecret(join(dir, 'kcat.conf'), lines(kcat))
}

/**
 * Escapes a value for a Java properties file. Java reads such files as Latin-1, and treats a backslash as the start of
 * an escape sequence.
 */
const inProperties = (value: string): string =>
  value.replaceAll('\\', '\\\\').replace(/[^ -~]/g, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`)
