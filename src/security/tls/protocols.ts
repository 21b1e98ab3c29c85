import type { TlsContext, TlsVersion } from '../../base/network.ts'
import type { TlsConfig } from './config.ts'
import { TlsConfigError } from './tls-config-error.ts'

const VERSIONS: readonly TlsVersion[] = ['TLSv1.2', 'TLSv1.3']
/** Obsolete protocol versions. Java tolerates them in ssl.enabled.protocols, but never uses them. */
const DISABLED_VERSIONS = ['TLSv1.1', 'TLSv1', 'SSLv3', 'SSLv2Hello']

/** The cipher suites of TLS 1.3, which have the same names in Java and in OpenSSL. */
const SUITES_OF_1_3 = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256']
const SUITE_OF_1_2 =
  /^TLS_(ECDHE_ECDSA|ECDHE_RSA|DHE_RSA|RSA)_WITH_(AES_128_GCM_SHA256|AES_256_GCM_SHA384|AES_(?:128|256)_CBC_SHA(?:256|384)?|CHACHA20_POLY1305_SHA256)$/
/**
 * Matches the Java cipher suites that OpenSSL does not offer. Users often copy Java's default list into their
 * configuration, so these names are ignored rather than reported as errors.
 */
const UNUSED_SUITE =
  /^(SSL_|TLS_(ECDH_|DHE_DSS_|DH_anon_|EMPTY_RENEGOTIATION_INFO_SCSV$)|TLS_\w+_WITH_(3DES|RC4|NULL)_)/

/**
 * Returns the TLS versions and cipher suites to pass to OpenSSL. As in Java, a TLS version is disabled if
 * ssl.cipher.suites is set and lists no suite of that version.
 */
export function protocolsOf(config: TlsConfig, side: 'client' | 'server'): Pick<TlsContext, 'versions' | 'ciphers'> {
  const enabled = config['ssl.enabled.protocols']
  const strange = enabled.find((name) => ![...VERSIONS, ...DISABLED_VERSIONS].includes(name))
  if (strange !== undefined) throw new TlsConfigError(`ssl.enabled.protocols: ${strange} is not TLSv1.2 or TLSv1.3`)
  const suites = config['ssl.cipher.suites']
  const ciphers = suites.flatMap(openSslName)
  const hasSuite = (version: TlsVersion) =>
    suites.length === 0 || ciphers.some((name) => SUITES_OF_1_3.includes(name) === (version === 'TLSv1.3'))
  const usable = VERSIONS.filter((version) => (enabled.length === 0 || enabled.includes(version)) && hasSuite(version))
  if (usable.length === 0)
    throw new TlsConfigError('ssl.enabled.protocols and ssl.cipher.suites allow neither TLSv1.2 nor TLSv1.3')
  const isLimited = side === 'client' && config['ssl.protocol'] === 'TLSv1.2'
  return { versions: [usable[0]!, usable.at(isLimited ? 0 : -1)!], ciphers }
}

function openSslName(suite: string): string[] {
  if (SUITES_OF_1_3.includes(suite)) return [suite]
  if (UNUSED_SUITE.test(suite)) return []
  const [, exchange, cipher] = SUITE_OF_1_2.exec(suite) ?? []
  if (exchange === undefined || cipher === undefined)
    throw new TlsConfigError(`ssl.cipher.suites: ${suite} is unknown; use Java's names, such as ${SUITES_OF_1_3[0]}`)
  const short = cipher.replace('AES_', 'AES').replace('_CBC', '').replace('1305_SHA256', '1305')
  return [(exchange === 'RSA' ? short : `${exchange}_${short}`).replaceAll('_', '-')]
}
