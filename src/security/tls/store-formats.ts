import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { createRequire } from 'node:module'
import type Forge from 'node-forge'
import { decodeTextFile } from '../../base/text-file.ts'
import { TAG } from './der.ts'

/** What a key store or a trust store contains. */
export interface StoreContent {
  readonly keys: readonly KeyObject[]
  readonly certificates: readonly X509Certificate[]
}

export interface StoreAccess {
  /** The keys of a trust store are not needed, and may have other passwords. */
  readonly kind: 'keystore' | 'truststore'
  readonly password: string | null
  readonly keyPassword: string | null
}

const JKS_MAGIC = 'feedfeed'
const JCEKS_MAGIC = 'cececece'
const PEM_BLOCK = /-----BEGIN ([A-Z\d ]+)-----([\s\S]*?)-----END \1-----/g

/**
 * Reads a store in the format that its bytes have, since keytool writes PKCS12 also into files named `.jks`.
 * @throws Error whose message continues "cannot be read: "
 */
export function readStore(bytes: Buffer, access: StoreAccess): StoreContent {
  const magic = bytes.toString('hex', 0, 4)
  if (magic === JCEKS_MAGIC) throw new Error('it is a JCEKS store; convert it to PKCS12 with keytool -importkeystore')
  if (magic === JKS_MAGIC) return readJks(bytes, access)
  // The length of a real store or certificate takes several bytes, and text has no such byte after a 0.
  if (bytes[0] === TAG.SEQUENCE && bytes[1]! >= 0x80) return readCertificate(bytes) ?? readPkcs12(bytes, access)
  if (!bytes.toString('latin1').replaceAll('\0', '').includes('-----BEGIN '))
    throw new Error('it is neither PEM, PKCS12 nor JKS')
  return readPem(decodeTextFile(bytes, 'latin1'), access)
}

/** Reads PEM whose line ends may have become blanks or `\n`, as they do in properties and environment variables. */
export function readPem(text: string, { kind, keyPassword }: StoreAccess): StoreContent {
  const blocks = [...text.replace(/\\[nr]/g, '\n').matchAll(PEM_BLOCK)]
  if (blocks.length < text.split('-----BEGIN ').length - 1) throw new Error('a PEM block has no END line')
  const keys: KeyObject[] = []
  const certificates: X509Certificate[] = []
  for (const [, label = '', body = ''] of blocks) {
    if (label.endsWith('CERTIFICATE')) certificates.push(pemCertificate(body))
    else if (label.endsWith('PRIVATE KEY') && kind === 'keystore') keys.push(pemKey(label, body, keyPassword))
  }
  return { keys, certificates }
}

function pemCertificate(body: string): X509Certificate {
  const [certificate] = readCertificate(Buffer.from(body, 'base64'))?.certificates ?? []
  if (certificate === undefined) throw new Error('a certificate is damaged')
  return certificate
}

function pemKey(label: string, body: string, password: string | null): KeyObject {
  // OpenSSL's traditional encryption is named in headers.
  const [headers = '', cipher] = /^\s*Proc-Type: 4,ENCRYPTED\s+DEK-Info: (\S+)/.exec(body) ?? []
  const isEncrypted = cipher !== undefined || label.startsWith('ENCRYPTED')
  if (isEncrypted && password === null) throw new Error('the private key is encrypted; set ssl.key.password')
  const base64 = body.slice(headers.length).replace(/\s/g, '')
  const lines = [
    ...(cipher === undefined ? [] : ['Proc-Type: 4,ENCRYPTED', `DEK-Info: ${cipher}`, '']),
    ...(base64.match(/.{1,64}/g) ?? []),
  ]
  try {
    const key = `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`
    return createPrivateKey({ key, passphrase: password ?? '' })
  } catch (cause) {
    throw new Error(isEncrypted ? 'ssl.key.password is wrong' : 'the private key is damaged', { cause })
  }
}

/** Returns undefined unless the bytes are one certificate in DER. */
function readCertificate(bytes: Buffer): StoreContent | undefined {
  try {
    return { keys: [], certificates: [new X509Certificate(bytes)] }
  } catch {
    return undefined
  }
}

function readJks(bytes: Buffer, { kind, password, keyPassword }: StoreAccess): StoreContent {
  if (kind === 'keystore' && password === null) throw new Error('it is JKS, which needs ssl.keystore.password')
  const jks = createRequire(import.meta.url)('jks-js') as typeof import('jks-js')
  let entries: ReturnType<typeof jks.parseJks>
  try {
    entries = jks.parseJks(bytes, password ?? '')
  } catch (cause) {
    const isWrong = /password/i.test((cause as Error).message)
    throw new Error(isWrong ? `ssl.${kind}.password is wrong` : 'it is a damaged JKS store', { cause })
  }
  const keys = entries.flatMap((entry) => {
    if (!('chain' in entry) || kind === 'truststore') return []
    try {
      return [createPrivateKey(jks.decrypt(entry.protectedPrivateKey, keyPassword ?? password!))]
    } catch (cause) {
      throw new Error(`the key ${entry.alias} does not open; check ssl.key.password`, { cause })
    }
  })
  // Java trusts the certificate of a key, and not its issuers.
  const stored = entries.flatMap((entry) =>
    'chain' in entry ? entry.chain.slice(0, kind === 'truststore' ? 1 : undefined) : entry.cert,
  )
  return { keys, certificates: stored.map(({ value }) => new X509Certificate(value)) }
}

/** Attribute with which keytool marks a certificate that was imported as trusted. */
const JAVA_TRUSTED_OID = '2.16.840.1.113894.746875.1.1'

/** Node's own `pfx` reads neither trust stores nor those of Java 8, and does not show the certificates. */
function readPkcs12(bytes: Buffer, { kind, password }: StoreAccess): StoreContent {
  const { asn1, pkcs12, pki } = createRequire(import.meta.url)('node-forge') as typeof Forge
  // The library keeps only the attributes that it has a name for.
  pki.oids[JAVA_TRUSTED_OID] = 'trustedKeyUsage'
  let bags: Forge.pkcs12.Bag[]
  try {
    const store = pkcs12.pkcs12FromAsn1(asn1.fromDer(bytes.toString('latin1')), password ?? '')
    bags = store.safeContents.flatMap(({ safeBags }) => safeBags)
  } catch (cause) {
    throw new Error(pkcs12Problem((cause as Error).message, `ssl.${kind}.password`, password), { cause })
  }
  const encoded = (value: Forge.asn1.Asn1) => Buffer.from(asn1.toDer(value).getBytes(), 'latin1')
  const keys: KeyObject[] = []
  const certificates: X509Certificate[] = []
  // Java trusts the certificate of a key, and not its issuers.
  if (kind === 'truststore' && bags.some(({ type }) => type !== pki.oids.certBag))
    bags = bags.filter(({ attributes }) => attributes.localKeyId || attributes.trustedKeyUsage)
  // The library decodes what is RSA, and leaves all else as `asn1`.
  for (const bag of bags) {
    if (bag.type === pki.oids.certBag) {
      certificates.push(new X509Certificate(encoded(bag.cert ? pki.certificateToAsn1(bag.cert) : bag.asn1)))
    } else if (kind === 'keystore') {
      const info = bag.key ? pki.wrapRsaPrivateKey(pki.privateKeyToAsn1(bag.key)) : bag.asn1
      keys.push(createPrivateKey({ key: encoded(info), format: 'der', type: 'pkcs8' }))
    }
  }
  return { keys, certificates }
}

function pkcs12Problem(message: string, key: string, password: string | null): string {
  if (!message.includes('Invalid password')) {
    const isAscii = /^[ -~]*$/.test(password ?? '')
    return isAscii
      ? `it is not a valid PKCS12 store (${message})`
      : `${key} of a PKCS12 store must be ASCII, as in Java`
  }
  return password === null ? `it is PKCS12, which needs ${key}` : `${key} is wrong`
}
