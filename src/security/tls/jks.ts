// This file reads JKS, Java's own key store format, as the class sun.security.provider.JavaKeyStore writes it.
import { createHash, type X509Certificate } from 'node:crypto'
import { fieldsOf, octetsOf, readValue } from './der.ts'
import { utf16 } from './password-ciphers.ts'
import {
  type Identity,
  keyName,
  parseCertificate,
  parseKey,
  type StoreAccess,
  type StoreContent,
} from './store-content.ts'

const ENTRY = { privateKey: 1, trustedCertificate: 2 } as const
const SHA1_BYTES = 20
const DATE_BYTES = 8
/** The checksum of a JKS file is the SHA-1 hash of the password, this fixed text, and the file's content. */
const CHECKSUM_SALT = Buffer.from('Mighty Aphrodite')

interface Entry {
  readonly alias: string
  /** The encrypted private key, or undefined if the entry is a trusted certificate. */
  readonly encryptedKey: Buffer | undefined
  readonly certificates: readonly Buffer[]
}

/** Reads the keys and certificates of a JKS store. Throws a RangeError if the store is damaged. */
export function readJks(bytes: Buffer, { kind, password, keyPassword }: StoreAccess): StoreContent {
  if (kind === 'keystore' && password === null) throw new Error('it is JKS, which needs ssl.keystore.password')
  const { entries, content, checksum } = parse(bytes)
  // As in Java, the checksum is not verified if the store is opened without a password.
  if (password !== null && !sha1(utf16(password), CHECKSUM_SALT, content).equals(checksum))
    throw new Error(`ssl.${kind}.password is wrong`)
  // A trust store may contain a private key with a certificate chain. Java trusts only the first certificate of that
  // chain, and not the issuers' certificates that follow it.
  if (kind === 'truststore') return { identities: [], trusted: entries.flatMap((entry) => chainOf(entry).slice(0, 1)) }
  const keys = entries.filter(({ encryptedKey }) => encryptedKey !== undefined)
  return { identities: keys.map((entry) => identityOf(entry, keyPassword ?? password!)), trusted: [] }
}

function parse(bytes: Buffer): { entries: Entry[]; content: Buffer; checksum: Buffer } {
  let at = 0
  const take = (length: number) => {
    if (at + length > bytes.length) throw new RangeError('the store ends within an entry')
    at += length
    return bytes.subarray(at - length, at)
  }
  const int = () => take(4).readUInt32BE()
  const text = () => take(take(2).readUInt16BE()).toString()
  const [, version, count] = [int(), int(), int()]
  const certificate = () => {
    // JKS version 2 stores the type of each certificate. The type is always X.509, so skip that field.
    if (version === 2) text()
    const length = int()
    // An empty certificate is refused, because a damaged file full of zero bytes would otherwise be read as millions of
    // certificates.
    if (length === 0) throw new RangeError('a certificate is empty')
    return take(length)
  }
  const entries: Entry[] = []
  while (entries.length < count) {
    const [type, alias] = [int(), text(), take(DATE_BYTES)]
    if (type !== ENTRY.privateKey && type !== ENTRY.trustedCertificate) throw new RangeError('unknown type of entry')
    const encryptedKey = type === ENTRY.privateKey ? take(int()) : undefined
    const certificates: Buffer[] = []
    for (let left = encryptedKey === undefined ? 1 : int(); left > 0; left--) certificates.push(certificate())
    entries.push({ alias, encryptedKey, certificates })
  }
  return { entries, content: bytes.subarray(0, at), checksum: take(SHA1_BYTES) }
}

const chainOf = ({ alias, certificates }: Entry): X509Certificate[] =>
  certificates.map((der) => parseCertificate(der, `a certificate of the entry ${JSON.stringify(alias)}`))

function identityOf(entry: Entry, password: string): Identity {
  const name = keyName(entry.alias)
  const der = decrypt(entry.encryptedKey!, utf16(password))
  if (der === undefined) throw new Error(`${name} has another password; check ssl.key.password`)
  const key = parseKey(der, name)
  const [own, ...issuers] = chainOf(entry)
  if (!own?.checkPrivateKey(key)) throw new Error(`it has no certificate for ${name}`)
  return { name, key, chain: [own, ...issuers] }
}

/**
 * Decrypts a private key, or returns undefined if the password is wrong. The encrypted key has three parts: a salt, the
 * ciphertext and a checksum. The ciphertext is the private key XORed with a chain of SHA-1 hashes.
 */
function decrypt(encryptedKey: Buffer, password: Buffer): Buffer | undefined {
  const data = octetsOf(fieldsOf(readValue(encryptedKey))[1])
  const key = Buffer.from(data.subarray(SHA1_BYTES, -SHA1_BYTES))
  let mask = data.subarray(0, SHA1_BYTES)
  for (let at = 0; at < key.length; at++) {
    if (at % SHA1_BYTES === 0) mask = sha1(password, mask)
    key[at]! ^= mask[at % SHA1_BYTES]!
  }
  return sha1(password, key).equals(data.subarray(-SHA1_BYTES)) ? key : undefined
}

const sha1 = (...parts: Buffer[]): Buffer => createHash('sha1').update(Buffer.concat(parts)).digest()
