import type { X509Certificate } from 'node:crypto'
import { join, resolve } from 'node:path'
import type { Disk } from '../../base/disk.ts'
import { readLimited } from '../../base/read-limited.ts'
import { decodeTextFile } from '../../base/text-file.ts'
import type { TlsConfig } from './config.ts'
import { readPem } from './pem.ts'
import type { Identity, StoreAccess, StoreContent } from './store-content.ts'
import { readStore } from './store-formats.ts'
import { TlsConfigError } from './tls-config-error.ts'

/**
 * The size limit of a key store or trust store. The limit is generous: even a bundle of all public CA certificates
 * takes only 0.3 MB.
 */
const MAX_STORE_BYTES = 8 * 1024 * 1024
/** The files of a mounted Kubernetes Secret of the type kubernetes.io/tls. */
const TLS_SECRET_FILES = ['tls.key', 'tls.crt']
/**
 * The maximum number of store files whose content is cached. The cache helps because listeners often use the same
 * files, and decrypting PKCS12 is slow by design.
 */
const MAX_KEPT = 16
const STORE_TYPES = ['JKS', 'PKCS12', 'PEM']
/** Matches the key types that serve only for key exchange, and so cannot sign a TLS handshake. */
const CANNOT_SIGN = /^(x25519|x448|dh|ml-kem.*)$/
/**
 * Matches the content of a key store or trust store (PEM, raw bytes or Base64). A user may mistakenly put that content
 * into a setting that expects a path. Error messages must not quote such a value, because it may contain a private key.
 */
const STORE_CONTENT = /-----BEGIN |\0|^(MI|\/u3\+7Q)[A-Za-z\d+/]{100}/

export interface Stores {
  /**
   * The key store's signing keys, each with its certificates. TLS uses the first key. The list is empty if there is no
   * key store.
   */
  readonly identities: readonly Identity[]
  /** The certificates of the trust store, or undefined if there is no trust store. */
  readonly trusted: readonly X509Certificate[] | undefined
}

/**
 * Reads the key store and trust store that are named in a configuration, and rejects the same combinations of settings
 * as Apache Kafka does.
 */
export class StoreReader {
  readonly #disk: Pick<Disk, 'stat' | 'readFile'>
  readonly #kept = new Map<string, { readonly bytes: Buffer; readonly content: StoreContent }>()

  constructor(disk: Pick<Disk, 'stat' | 'readFile'>) {
    this.#disk = disk
  }

  /**
   * Reads the key store and the trust store that the configuration names. Throws a TlsConfigError if they are invalid.
   */
  read(config: TlsConfig): Stores {
    return { identities: this.#identities(config), trusted: this.#trusted(config) }
  }

  /**
   * Returns a string that changes whenever a key store or trust store file changes. Symbolic links are followed,
   * because Kubernetes updates mounted secrets by replacing a link.
   */
  stamp(config: TlsConfig): string {
    const stampOf = (kind: StoreAccess['kind']) => {
      const path = config[`ssl.${kind}.location`]
      try {
        const stats = path === null ? [] : this.#filesOf(resolve(path), kind).map((file) => this.#disk.stat(file))
        return stats.map((stat) => `${stat?.modifiedMs} ${stat?.size}`).join()
      } catch (error) {
        return (error as Error).message
      }
    }
    return `${stampOf('keystore')};${stampOf('truststore')}`
  }

  #identities(config: TlsConfig): Identity[] {
    const [key, chain] = [config['ssl.keystore.key'], config['ssl.keystore.certificate.chain']]
    if ((key === null) !== (chain === null))
      throw new TlsConfigError('ssl.keystore.key and ssl.keystore.certificate.chain must be set together')
    const text = key === null ? null : `${key}\n${chain}`
    const store = this.#store(config, 'keystore', text, 'ssl.keystore.key')
    if (store === undefined) return []
    const { name, identities } = store
    const [first] = identities
    if (first === undefined) throw new TlsConfigError(`${name} has no private key`)
    const usable = identities.filter(({ key }) => !CANNOT_SIGN.test(key.asymmetricKeyType ?? ''))
    if (usable.length > 0) return usable
    throw new TlsConfigError(
      `${name}: ${first.name} has the type ${first.key.asymmetricKeyType}, which cannot sign a TLS handshake; ` +
        'use an RSA, EC or EdDSA key',
    )
  }

  #trusted(config: TlsConfig): readonly X509Certificate[] | undefined {
    const store = this.#store(
      config,
      'truststore',
      config['ssl.truststore.certificates'],
      'ssl.truststore.certificates',
    )
    if (store?.trusted.length === 0) throw new TlsConfigError(`${store.name} has no certificate`)
    return store?.trusted
  }

  /**
   * Reads a key store or trust store. Returns its content and the name by which error messages refer to it, or
   * undefined if no such store is configured.
   */
  #store(config: TlsConfig, kind: StoreAccess['kind'], text: string | null, textKey: string) {
    const problem = problemOfKeys(config, kind, text === null ? undefined : textKey)
    if (problem !== undefined) throw new TlsConfigError(problem)
    const path = config[`ssl.${kind}.location`]
    if (path === null && text === null) return undefined
    const name = path === null ? textKey : `ssl.${kind}.location=${path}`
    const access = { kind, password: config[`ssl.${kind}.password`], keyPassword: config['ssl.key.password'] }
    try {
      return { name, ...(path === null ? readPem(text!, access) : this.#file(resolve(path), access)) }
    } catch (cause) {
      throw new TlsConfigError(`${name} cannot be read: ${(cause as Error).message}`, { cause })
    }
  }

  /** Returns the files of a store: the path itself, or the key and the certificate in the directory of a TLS Secret. */
  #filesOf(path: string, kind: StoreAccess['kind']): string[] {
    if (kind !== 'keystore' || !this.#disk.stat(path)?.isDirectory) return [path]
    const files = TLS_SECRET_FILES.map((name) => join(path, name))
    const missing = TLS_SECRET_FILES.filter((_, index) => this.#disk.stat(files[index]!) === undefined)
    if (missing.length > 0) throw new Error(`it is a directory without ${missing.join(' and ')}`)
    return files
  }

  #bytesOf(path: string): Buffer {
    const stat = this.#disk.stat(path)
    if (stat === undefined) throw new Error('there is no such file')
    if (stat.isDirectory) throw new Error('it is a directory')
    // The check for an empty file also refuses devices and pipes, because they report size 0. Reading a device or a
    // pipe could block forever.
    if (stat.size === 0) throw new Error('it is empty')
    return readLimited(this.#disk, path, MAX_STORE_BYTES)
  }

  #file(path: string, access: StoreAccess): StoreContent {
    const parts = this.#filesOf(path, access.kind).map((file) => this.#bytesOf(file))
    const bytes =
      parts.length === 1 ? parts[0]! : Buffer.from(parts.map((part) => decodeTextFile(part, 'latin1')).join('\n'))
    const id = JSON.stringify([path, access])
    const kept = this.#kept.get(id)
    if (kept?.bytes.equals(bytes)) return kept.content
    const content = readStore(bytes, access)
    if (this.#kept.size >= MAX_KEPT) this.#kept.clear()
    this.#kept.set(id, { bytes, content })
    return content
  }
}

/**
 * Validates the settings of a key store or trust store. Returns an error message, or undefined if they are valid. If
 * the store is configured as PEM text, `textKey` is the name of the setting that holds the text.
 */
function problemOfKeys(config: TlsConfig, kind: StoreAccess['kind'], textKey: string | undefined): string | undefined {
  const [typeKey, pathKey, passwordKey] = [`ssl.${kind}.type`, `ssl.${kind}.location`, `ssl.${kind}.password`] as const
  const type = config[typeKey].toUpperCase()
  const [hasPath, hasPassword] = [config[pathKey] !== null, config[passwordKey] !== null]
  if (STORE_CONTENT.test(config[pathKey] ?? '')) return `${pathKey} must be the path of a store, and not its content`
  if (!STORE_TYPES.includes(type))
    return `${typeKey}=${config[typeKey]} is not supported; use ${STORE_TYPES.join(', ')}`
  if (textKey !== undefined && type !== 'PEM') return `${textKey} needs ${typeKey}=PEM`
  if (textKey !== undefined && hasPath) return `${textKey} and ${pathKey} are both set; keep one of them`
  if (type === 'PEM' && hasPassword)
    return `${typeKey}=PEM takes no ${passwordKey}; the password of an encrypted key is ssl.key.password`
  return hasPassword && !hasPath ? `${passwordKey} is set, but ${pathKey} is not` : undefined
}
