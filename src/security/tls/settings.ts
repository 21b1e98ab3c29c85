import { type ConfigTable, parseValue } from '../../base/config.ts'
import type { TlsContext } from '../../base/network.ts'
import { type TlsConfig, tlsConfig } from './config.ts'
import { protocolsOf } from './protocols.ts'
import type { Stores } from './stores.ts'
import { TlsConfigError } from './tls-config-error.ts'

/**
 * Parses the TLS settings. A key with `prefix` overrides the same key without it. For keys that have no default, an
 * empty value means unset.
 * @param texts the unparsed settings, which may contain passwords
 * @throws TlsConfigError if a setting is invalid
 */
export function tlsSettings(texts: ReadonlyMap<string, string>, prefix = ''): TlsConfig {
  const values: Record<string, unknown> = {}
  for (const [name, key] of Object.entries(tlsConfig as ConfigTable)) {
    const text = texts.get(prefix + name) ?? texts.get(name)
    values[name] = key.default
    if (text === undefined || (text.trim() === '' && key.default === null)) continue
    const parsed = parseValue(tlsConfig as ConfigTable, name, text)
    if (!parsed.ok) throw new TlsConfigError(parsed.error)
    values[name] = parsed.value
  }
  return values as TlsConfig
}

/**
 * Returns the keys, certificates and protocols with which a client or a server makes TLS connections.
 *
 * @throws TlsConfigError if a setting is invalid, or if a server has no certificate
 */
export function tlsContext(config: TlsConfig, { identities, trusted }: Stores, side: 'client' | 'server'): TlsContext {
  const [identity] = identities
  if (identity === undefined && side === 'server')
    throw new TlsConfigError('TLS needs a certificate: set ssl.keystore.location, or ssl.keystore.key')
  return {
    ...protocolsOf(config, side),
    key: identity?.key.export({ type: 'pkcs8', format: 'pem' }).toString(),
    chain: identity?.chain.join(''),
    trusted: trusted?.map(String),
    allowsWeakCertificates: config['odradek.ssl.allow.weak.certificates'],
  }
}

const HOST_NAME_CHECK = 'ssl.endpoint.identification.algorithm'

export const problemOfHostNameCheck = (config: TlsConfig): string | undefined =>
  /^(https|ldaps|)$/i.test(config[HOST_NAME_CHECK])
    ? undefined
    : `${HOST_NAME_CHECK}=${config[HOST_NAME_CHECK]}: expected https, or nothing`

/**
 * Returns whether a client must check that the server's certificate matches its host name.
 *
 * @throws TlsConfigError if ssl.endpoint.identification.algorithm is invalid
 */
export function checksHostName(config: TlsConfig): boolean {
  const problem = problemOfHostNameCheck(config)
  if (problem !== undefined) throw new TlsConfigError(problem)
  return config[HOST_NAME_CHECK] !== ''
}
