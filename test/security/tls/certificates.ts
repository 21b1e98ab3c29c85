import { createPublicKey, generateKeyPairSync, type KeyObject, sign, X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { der, oid, TAG } from '../../../src/security/tls/der.ts'
import { type CertificateRequest, type KeyAndCertificate, makeCertificate } from '../../../src/security/tls/local-ca.ts'

const LOOPBACK = ['localhost', '127.0.0.1', '::1']

/**
 * Creates a certificate authority for tests, with helpers that issue certificates and save them as PEM files in `dir`.
 */
export function testCa(dir: string, name = 'ca') {
  const ca = makeCertificate({ name, isCa: true })
  const write = (file: string, text: string) => {
    writeFileSync(join(dir, file), text)
    return join(dir, file)
  }
  const issue = (request: CertificateRequest) => makeCertificate(request, ca)
  const keyStore = (file: string, request: Partial<CertificateRequest> = {}) => {
    const { key, cert } = issue({ name: 'node', hosts: LOOPBACK, ...request })
    return write(file, key + cert)
  }
  return { ...ca, issue, keyStore, write, trustStore: write(`${name}.pem`, ca.cert) }
}

const sequence = (...parts: Buffer[]) => der(TAG.SEQUENCE, ...parts)
const extension = (id: string, value: Buffer) => sequence(oid(id), der(TAG.OCTET_STRING, value))
const nameOf = (name: string) =>
  sequence(der(TAG.SET, sequence(oid('2.5.4.3'), der(TAG.UTF8_STRING, Buffer.from(name)))))
const yearOf = (year: number) => der(TAG.GENERALIZED_TIME, Buffer.from(`${year}0101000000Z`))

const EXTENSIONS = {
  ca: extension('2.5.29.19', sequence(der(TAG.BOOLEAN, Buffer.of(0xff)))),
  keyCertSign: extension('2.5.29.15', der(TAG.BIT_STRING, Buffer.of(2, 0x84))),
  serverAuth: extension('2.5.29.37', sequence(oid('1.3.6.1.5.5.7.3.1'))),
  anyUsage: extension('2.5.29.37', sequence(oid('2.5.29.37.0'))),
}

export interface NamedCertificate extends KeyAndCertificate {
  readonly name: string
}

interface Unusual {
  /** The issuing certificate, which must have an EC key. Without an issuer the new certificate is self-signed. */
  readonly issuer?: NamedCertificate
  readonly key?: KeyObject
  /** The X.509 extensions to include. Without any extensions, the certificate is an X.509 version 1 certificate. */
  readonly extensions?: readonly (keyof typeof EXTENSIONS)[]
  readonly hash?: 'sha1' | 'sha256'
  readonly isExpired?: boolean
}

/** Makes a minimal certificate, which has no key identifiers and only the given extensions. */
export function unusualCertificate(name: string, options: Unusual = {}): NamedCertificate {
  const { issuer, extensions = [], hash = 'sha256', isExpired } = options
  const key = options.key ?? generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey
  const algorithm = sequence(oid(hash === 'sha1' ? '1.2.840.10045.4.1' : '1.2.840.10045.4.3.2'))
  const ifVersion3 = (field: Buffer) => (extensions.length === 0 ? [] : [field])
  const signed = sequence(
    ...ifVersion3(der(TAG.EXPLICIT, der(TAG.INTEGER, Buffer.of(2)))),
    der(TAG.INTEGER, Buffer.of(1)),
    algorithm,
    nameOf(issuer?.name ?? name),
    sequence(yearOf(2020), yearOf(isExpired ? 2021 : 2100)),
    nameOf(name),
    createPublicKey(key).export({ type: 'spki', format: 'der' }),
    ...ifVersion3(der(TAG.EXPLICIT + 3, sequence(...extensions.map((each) => EXTENSIONS[each])))),
  )
  const signature = der(TAG.BIT_STRING, Buffer.of(0), sign(hash, signed, issuer?.key ?? key))
  const cert = new X509Certificate(sequence(signed, algorithm, signature)).toString()
  return { name, key: key.export({ type: 'pkcs8', format: 'pem' }).toString(), cert }
}
