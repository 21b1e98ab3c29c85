// Reads PKCS12 stores (RFC 7292). The ready-made alternatives fall short:
// - Node's `pfx` option does not expose the certificates, and cannot read trust stores or stores written by Java 8.
// - Existing libraries re-encode the certificates, which can break their signatures.
import type { KeyObject, X509Certificate } from 'node:crypto'
import { type DerValue, fieldsOf, integerOf, octetsOf, oidOf, readValue } from './der.ts'
import { decrypt, decryptKey, isMacValid } from './password-ciphers.ts'
import {
  identityIn,
  keyName,
  parseCertificate,
  parseKey,
  type StoreAccess,
  type StoreContent,
} from './store-content.ts'

const VERSION = 3
const OID = {
  data: '1.2.840.113549.1.7.1',
  encryptedData: '1.2.840.113549.1.7.6',
  keyBag: '1.2.840.113549.1.12.10.1.1',
  shroudedKeyBag: '1.2.840.113549.1.12.10.1.2',
  certBag: '1.2.840.113549.1.12.10.1.3',
  friendlyName: '1.2.840.113549.1.9.20',
  localKeyId: '1.2.840.113549.1.9.21',
  /** Java's keytool sets this attribute on a certificate that was imported as a trusted certificate. */
  trustedByJava: '2.16.840.1.113894.746875.1.1',
} as const

/** One item of a store: a key, a certificate, or something that TLS does not need, such as a secret key or a CRL. */
interface Bag {
  readonly type: string
  readonly value: DerValue
  readonly alias: string | undefined
  /**
   * Whether this store entry has a key id. PKCS12 links a private key to its certificate by giving both the same key
   * id.
   */
  readonly hasKeyId: boolean
  readonly isTrusted: boolean
}

/** Reads the keys and certificates of a PKCS12 store. Throws a RangeError if the store is damaged. */
export function readPkcs12(bytes: Buffer, access: StoreAccess): StoreContent {
  const bags = bagsIn(bytes, access)
  const keys = bags.filter(({ type }) => type === OID.keyBag || type === OID.shroudedKeyBag)
  const certificates = bags.filter(({ type }) => type === OID.certBag)
  if (access.kind === 'truststore') {
    // A trust store may also contain a private key with a certificate chain. Like Java, trust only the key's own
    // certificate, not the rest of the chain.
    const trusted = certificates.filter(({ hasKeyId, isTrusted }) => keys.length === 0 || hasKeyId || isTrusted)
    return { identities: [], trusted: trusted.map(certificateOf) }
  }
  const parsed = certificates.map((bag) => ({ ...bag, certificate: certificateOf(bag) }))
  const identities = keys.map((bag) => {
    // Several certificates may match the private key. Prefer those stored with this key (0), then those stored with
    // another key (1). Certificates imported as trusted come last (2), since they may be outdated.
    const rank = (other: Bag) => (other.isTrusted ? 2 : other.hasKeyId && other.alias !== bag.alias ? 1 : 0)
    const ordered = parsed.toSorted((one, other) => rank(one) - rank(other)).map(({ certificate }) => certificate)
    return identityIn(ordered, keyOf(bag, access), keyName(bag.alias))
  })
  return { identities, trusted: [] }
}

function bagsIn(bytes: Buffer, { kind, password }: StoreAccess): Bag[] {
  const [version, authenticated, mac] = fieldsOf(readValue(bytes))
  if (integerOf(version) !== VERSION)
    throw new Error('it is a private key in DER, not a store; put the key and its certificate into one PEM file')
  const wrongPassword = () =>
    new Error(password === null ? `it is PKCS12, which needs ssl.${kind}.password` : `ssl.${kind}.password is wrong`)
  const content = octetsOf(contentOf(authenticated).value)
  // As in Java, the store's integrity is not verified if it is opened without a password.
  if (mac !== undefined && password !== null && !isMacValid(mac, content, password)) throw wrongPassword()
  return fieldsOf(readValue(content)).flatMap((part) => {
    const { type, value } = contentOf(part)
    if (type === OID.data) return fieldsOf(readValue(octetsOf(value))).map(bagOf)
    if (type !== OID.encryptedData) throw new Error('it is encrypted with a public key, not with a password')
    const [, algorithm, encrypted] = fieldsOf(fieldsOf(value)[1])
    const plain = decrypt(algorithm, octetsOf(encrypted), password ?? '')
    if (plain === undefined) throw wrongPassword()
    return fieldsOf(plain).map(bagOf)
  })
}

/**
 * Parses an ASN.1 sequence of the form `{ type OID, [0] EXPLICIT value, optional third field }`. PKCS12 uses this form
 * for the sections of a key store (ContentInfo) and for the items in a section (SafeBag). The third field holds an
 * item's attributes, and is returned as `rest`.
 */
function contentOf(sequence: DerValue | undefined): { type: string; value: DerValue; rest: DerValue | undefined } {
  const [type, explicit, rest] = fieldsOf(sequence)
  const [value] = fieldsOf(explicit)
  if (value === undefined) throw new RangeError('a content has no value')
  return { type: oidOf(type), value, rest }
}

function bagOf(sequence: DerValue): Bag {
  const { type, value, rest } = contentOf(sequence)
  const pairs = rest === undefined ? [] : fieldsOf(rest).map(fieldsOf)
  const attributes = new Map(pairs.map(([id, values]) => [oidOf(id), fieldsOf(values)[0]]))
  const name = attributes.get(OID.friendlyName)
  const alias = name && Buffer.from(name.content).swap16().toString('utf16le')
  return { type, value, alias, hasKeyId: attributes.has(OID.localKeyId), isTrusted: attributes.has(OID.trustedByJava) }
}

function certificateOf({ value, alias }: Bag): X509Certificate {
  const name = alias === undefined ? 'a certificate' : `the certificate ${JSON.stringify(alias)}`
  return parseCertificate(octetsOf(contentOf(value).value), name)
}

function keyOf({ type, value, alias }: Bag, { password, keyPassword }: StoreAccess): KeyObject {
  const name = keyName(alias)
  if (type === OID.keyBag) return parseKey(value.encoded, name)
  // ssl.key.password is tried first, and then the store's password. The second try is needed because Java's keytool
  // ignores its option -keypass for PKCS12, and encrypts the key with the store's password instead.
  for (const candidate of new Set([keyPassword ?? password ?? '', password ?? ''])) {
    const key = decryptKey(value.encoded, candidate, name)
    if (key !== undefined) return key
  }
  if (password === null && keyPassword === null) throw new Error('it is PKCS12, which needs ssl.keystore.password')
  throw new Error(`${name} has another password; check ssl.key.password`)
}
