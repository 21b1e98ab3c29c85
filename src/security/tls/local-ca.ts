import { createHash, createPrivateKey, createPublicKey, generateKeyPairSync, sign, X509Certificate } from 'node:crypto'
import { addressBytes } from '../../base/ip-address.ts'
import { der, oid, TAG } from './der.ts'

/** A certificate and its private key, in PEM. */
export interface KeyAndCertificate {
  readonly key: string
  readonly cert: string
}

export interface CertificateRequest {
  /** Common name of the subject. */
  readonly name: string
  /** Host names and IP addresses, for the certificate of a server. */
  readonly hosts?: readonly string[]
  readonly isExpired?: boolean
  readonly isCa?: boolean
}

/**
 * Generated certificates are valid from 2020 to 2100. With fixed dates, they keep working under a test's fake clock, or
 * after years on disk.
 */
const NOT_BEFORE = der(TAG.UTC_TIME, Buffer.from('200101000000Z'))
const NOT_AFTER = der(TAG.GENERALIZED_TIME, Buffer.from('21000101000000Z'))
const EXPIRED_ON = der(TAG.UTC_TIME, Buffer.from('210101000000Z'))

const OID = {
  commonName: '2.5.4.3',
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
  subjectKeyIdentifier: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  authorityKeyIdentifier: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
} as const
const TRUE = der(TAG.BOOLEAN, Buffer.of(0xff))
/**
 * The values of the X.509 key usage extension: keyCertSign and cRLSign for a CA, and digitalSignature for other
 * certificates. Each is an ASN.1 bit string, whose first byte is the number of unused bits.
 */
const KEY_USAGE = { ca: Buffer.of(1, 0x06), other: Buffer.of(7, 0x80) }
const [DNS_NAME, IP_ADDRESS] = [TAG.IMPLICIT + 2, TAG.IMPLICIT + 7]

const sequence = (...parts: Buffer[]) => der(TAG.SEQUENCE, ...parts)

/**
 * Generates a P-256 key and an X.509 certificate for that key (RFC 5280), for local development and tests. No
 * certificate library is used, because the existing libraries take half a second, which would slow down every test.
 * This function takes milliseconds.
 *
 * @param issuer a CA that this function has made. Without one the certificate is self-signed.
 */
export function makeCertificate(request: CertificateRequest, issuer?: KeyAndCertificate): KeyAndCertificate {
  const { privateKey, publicKey } = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  const signer = createPrivateKey(issuer?.key ?? privateKey)
  const signerId = keyId(createPublicKey(signer).export({ type: 'spki', format: 'der' }))
  const issuerName = issuer === undefined ? request.name : new X509Certificate(issuer.cert).subject.slice('CN='.length)
  const algorithm = sequence(oid(OID.ecdsaWithSha256))
  const signed = sequence(
    der(TAG.EXPLICIT, der(TAG.INTEGER, Buffer.of(2))),
    // The serial number is derived from the public key, so each certificate has a different number. A byte with the
    // value 1 is put in front, so that the number is positive as an ASN.1 integer.
    der(TAG.INTEGER, Buffer.of(1), keyId(publicKey).subarray(0, 15)),
    algorithm,
    nameOf(issuerName),
    sequence(NOT_BEFORE, request.isExpired ? EXPIRED_ON : NOT_AFTER),
    nameOf(request.name),
    publicKey,
    der(TAG.EXPLICIT + 3, sequence(...extensionsOf(request, keyId(publicKey), signerId))),
  )
  const signature = der(TAG.BIT_STRING, Buffer.of(0), sign('sha256', signed, signer))
  return { key: privateKey, cert: new X509Certificate(sequence(signed, algorithm, signature)).toString() }
}

function extensionsOf({ hosts = [], isCa = false }: CertificateRequest, id: Buffer, signerId: Buffer): Buffer[] {
  const extension = (type: string, value: Buffer, ...critical: Buffer[]) =>
    sequence(oid(type), ...critical, der(TAG.OCTET_STRING, value))
  const names = hosts.map((host) =>
    /:|^[\d.]+$/.test(host) ? der(IP_ADDRESS, addressBytes(host)) : der(DNS_NAME, Buffer.from(host)),
  )
  return [
    extension(OID.basicConstraints, isCa ? sequence(TRUE) : sequence(), TRUE),
    extension(OID.keyUsage, der(TAG.BIT_STRING, isCa ? KEY_USAGE.ca : KEY_USAGE.other), TRUE),
    extension(OID.subjectKeyIdentifier, der(TAG.OCTET_STRING, id)),
    extension(OID.authorityKeyIdentifier, sequence(der(TAG.IMPLICIT, signerId))),
    ...(isCa ? [] : [extension(OID.extendedKeyUsage, sequence(oid(OID.serverAuth), oid(OID.clientAuth)))]),
    ...(names.length === 0 ? [] : [extension(OID.subjectAltName, sequence(...names))]),
  ]
}

const nameOf = (commonName: string): Buffer =>
  sequence(der(TAG.SET, sequence(oid(OID.commonName), der(TAG.UTF8_STRING, Buffer.from(commonName)))))

const keyId = (publicKey: Buffer): Buffer => createHash('sha256').update(publicKey).digest().subarray(0, 20)
