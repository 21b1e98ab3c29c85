// Types and helpers for reading PEM, PKCS12 and JKS stores. Their error messages are worded to follow "<store> cannot
// be read: ".
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'

/** A private key and its certificate chain. The certificates are sent to peers exactly as they are stored. */
export interface Identity {
  /** The name by which error messages refer to this key, such as `the key "localhost"`. */
  readonly name: string
  readonly key: KeyObject
  readonly chain: readonly [own: X509Certificate, ...issuers: X509Certificate[]]
}

/**
 * The keys and certificates that were read from a store. A key store has only `identities`, and a trust store has only
 * `trusted`.
 */
export interface StoreContent {
  readonly identities: readonly Identity[]
  readonly trusted: readonly X509Certificate[]
}

export interface StoreAccess {
  /** The kind of store. Private keys in a trust store are never decrypted, so their passwords do not matter. */
  readonly kind: 'keystore' | 'truststore'
  readonly password: string | null
  readonly keyPassword: string | null
}

/** The maximum length of a certificate chain, which bounds the search for issuers. Real chains are far shorter. */
const MAX_CHAIN_LENGTH = 16

/**
 * Returns the name of a private key for use in error messages. The alias is quoted, since it may contain any character.
 */
export const keyName = (alias: string | undefined): string =>
  alias === undefined ? 'the private key' : `the key ${JSON.stringify(alias)}`

/** Parses a DER-encoded certificate. `name` identifies the certificate in the error message if parsing fails. */
export function parseCertificate(der: Buffer, name: string): X509Certificate {
  try {
    return new X509Certificate(der)
  } catch (cause) {
    throw new Error(`${name} is damaged`, { cause })
  }
}

/** Parses a private key in PKCS #8 that is not encrypted. */
export function parseKey(der: Buffer, name: string): KeyObject {
  try {
    return createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
  } catch (cause) {
    throw new Error(`${name} is damaged, or has a type that this version of Node does not support`, { cause })
  }
}

/**
 * Finds the certificate chain of a private key in a flat list of certificates. The chain begins with the certificate
 * that matches the key.
 */
export function identityIn(certificates: readonly X509Certificate[], key: KeyObject, name: string): Identity {
  const at = certificates.findIndex((certificate) => certificate.checkPrivateKey(key))
  if (at < 0) throw new Error(`it has no certificate for ${name}`)
  return {
    name,
    key,
    // In a store, a certificate is usually followed by its issuers, so search the later certificates first.
    chain: chainFrom(certificates[at]!, [...certificates.slice(at + 1), ...certificates.slice(0, at)]),
  }
}

/**
 * Returns a certificate, its issuer, the issuer of that issuer and so on. The chain ends at a self-signed certificate,
 * or when the next issuer is not among `candidates`.
 */
export function chainFrom(own: X509Certificate, candidates: readonly X509Certificate[]): Identity['chain'] {
  const chain: [X509Certificate, ...X509Certificate[]] = [own]
  for (let last = chain[0]; chain.length < MAX_CHAIN_LENGTH && !isIssuedBy(last, last); last = chain.at(-1)!) {
    const issuer = candidates.find((next) => isIssuedBy(last, next) && !isAmong(chain, next))
    if (issuer === undefined) break
    chain.push(issuer)
  }
  return chain
}

export const isAmong = (certificates: readonly X509Certificate[], { raw }: X509Certificate): boolean =>
  certificates.some((certificate) => certificate.raw.equals(raw))

/**
 * Returns whether `issuer` has issued the certificate, judging by the issuer name and the signature. It does not check
 * whether the issuer is entitled to sign certificates.
 */
export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  if (certificate.issuer !== issuer.subject && !certificate.checkIssued(issuer)) return false
  const key = publicKeyOf(issuer)
  return key !== undefined && certificate.verify(key)
}

/** Returns the public key of a certificate, or undefined if this version of Node does not support its type. */
export function publicKeyOf(certificate: X509Certificate): KeyObject | undefined {
  try {
    return certificate.publicKey
  } catch {
    return undefined
  }
}
