// This file builds the error messages for refused certificates. OpenSSL decides whether to refuse a certificate, but
// OpenSSL's messages say neither which certificate is at fault nor how to fix the problem.
import { X509Certificate } from 'node:crypto'
import type { PeerCheck } from '../../base/network.ts'
import { fieldsOf, oidOf, TAG } from './der.ts'
import { issuerOf, signedFields, subjectOf } from './distinguished-name.ts'
import { chainFrom, isAmong, isIssuedBy, publicKeyOf } from './store-content.ts'

type Certificates = readonly X509Certificate[]

const WEAK_SIGNATURES: Readonly<Record<string, string>> = {
  '1.2.840.113549.1.1.4': 'MD5',
  '1.2.840.113549.1.1.5': 'SHA-1',
  '1.2.840.10040.4.3': 'SHA-1',
  '1.2.840.10045.4.1': 'SHA-1',
  '1.3.14.3.2.29': 'SHA-1',
}
const RSA_PSS = '1.2.840.113549.1.1.10'
/** The smallest RSA or DSA key size that all supported versions of Node accept. */
const MIN_KEY_BITS = 2048
const USAGE = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const
const FOR_TESTS = 'or in a test set-up set odradek.ssl.allow.weak.certificates=true'
const ADD_KEY_IDS = 'issue the certificate again with an authorityKeyIdentifier extension'

export const certificateName = ({ raw }: X509Certificate): string => `the certificate of ${subjectOf(raw)}`

/**
 * Returns a message that says which certificate of a chain has a weak signature or a short key, and how to fix that.
 * Returns undefined if no certificate has such a weakness.
 *
 * @param reason OpenSSL's error text, if OpenSSL has rejected the chain. The search is then limited to the kind of
 * weakness that the text names, such as "key too small".
 */
export function weaknessIn(chain: Certificates, reason?: string): string | undefined {
  const isAbout = (weakness: RegExp) => reason === undefined || weakness.test(reason)
  for (const certificate of chain) {
    const name = certificateName(certificate)
    // Skip self-signed certificates. Their signatures prove nothing, so OpenSSL does not check how strong those
    // signatures are.
    const hash = isAbout(/(md|algorithm) too weak/) && !isIssuedBy(certificate, certificate) && weakHashOf(certificate)
    if (hash) return `${name} is signed with ${hash}; have it signed with SHA-256, ${FOR_TESTS}`
    const bits = publicKeyOf(certificate)?.asymmetricKeyDetails?.modulusLength ?? MIN_KEY_BITS
    if (isAbout(/key too (small|weak)/) && bits < MIN_KEY_BITS)
      return `${name} has a key of only ${bits} bits; use a key of at least ${MIN_KEY_BITS} bits, ${FOR_TESTS}`
  }
  return undefined
}

function weakHashOf({ raw }: X509Certificate): string | undefined {
  const [id, parameters] = fieldsOf(signedFields(raw).signatureAlgorithm)
  if (oidOf(id) !== RSA_PSS) return WEAK_SIGNATURES[oidOf(id)]
  // An RSA-PSS signature names its hash function in its first parameter. If that parameter is missing, the function is
  // SHA-1.
  return fieldsOf(parameters)[0]?.tag === TAG.EXPLICIT ? undefined : 'SHA-1'
}

/** Returns a warning if two trusted CAs have the same subject and different keys. */
export function problemOfSameNames(trusted: Certificates): string | undefined {
  const keys = new Map<string, ReturnType<typeof publicKeyOf>>()
  for (const certificate of trusted.filter(maySign)) {
    const [key, other] = [publicKeyOf(certificate), keys.get(certificate.subject)]
    if (key && other && !key.equals(other))
      return (
        `the trust store has several CAs named ${subjectOf(certificate.raw)}, and a certificate without an ` +
        'authorityKeyIdentifier extension is checked against only one of them; give each CA a subject of its own'
      )
    keys.set(certificate.subject, key)
  }
  return undefined
}

/**
 * Returns whether a certificate may sign other certificates. RFC 5280 demands CA:TRUE in its basicConstraints
 * extension. X.509 version 1 certificates are exempt, because they have no extensions.
 */
const maySign = (certificate: X509Certificate): boolean => certificate.ca || signedFields(certificate.raw).isVersion1

/**
 * Returns a function that makes additional checks of a peer's certificate after OpenSSL has verified it.
 *
 * @param trusted the certificates of the trust store, or undefined if the public CAs are trusted
 * @param role whether the peer is a client or a server
 */
export function peerCheck(trusted: Certificates = [], role: keyof typeof USAGE): PeerCheck {
  const pinned = trusted.filter((certificate) => !maySign(certificate))
  return (readChain, reason) => {
    if (reason === undefined && pinned.length === 0) return undefined
    try {
      const chain = readChain().map((der) => new X509Certificate(der))
      if (reason === undefined) return problemOfIssuers(chainFrom(chain[0]!, chain), trusted)
      const explanation = weaknessIn(chain, reason) ?? explain(chain, trusted, role, reason)
      return explanation === undefined ? reason : `${reason}: ${explanation}`
    } catch {
      return reason ?? 'its chain cannot be read'
    }
  }
}

/**
 * Checks that every issuer in the peer's chain is a CA, and returns an error message if not. A peer whose own
 * certificate is in the trust store needs no check.
 * OpenSSL's own check is too lenient: any trusted certificate with the keyCertSign usage may act as a CA, even without
 * basicConstraints. The owner of such a certificate could then issue certificates for any principal.
 */
function problemOfIssuers(chain: Certificates, trusted: Certificates): string | undefined {
  if (isAmong(trusted, chain[0]!)) return undefined
  for (const [index, link] of chain.entries()) {
    if (trusted.some((anchor) => isIssuedBy(link, anchor) && maySign(anchor))) return undefined
    const issuer = chain[index + 1]
    if (!issuer?.ca || !isIssuedBy(link, issuer)) return notCa(issuerOf(link.raw))
  }
  return 'its chain is empty'
}

const notCa = (issuer: string): string =>
  `its issuer ${issuer} is not a CA; issue the certificate of that issuer again with basicConstraints=CA:TRUE`

function explain(chain: Certificates, trusted: Certificates, role: keyof typeof USAGE, reason: string) {
  const [own, last] = [chain[0]!, chain.at(-1)!]
  if (/has expired/.test(reason)) {
    const first = chain.reduce((one, other) => (Date.parse(other.validTo) < Date.parse(one.validTo) ? other : one))
    return `${certificateName(first)} expired on ${first.validTo}; renew it`
  }
  const unfit = /purpose/.test(reason) && problemOfUsage(chain, role)
  if (unfit) return unfit
  const issuer = trusted.find((anchor) => isIssuedBy(own, anchor))
  if (issuer === undefined) {
    const isKnown = trusted.length === 0 || trusted.some((anchor) => isIssuedBy(last, anchor))
    return isKnown ? undefined : `the trust store lacks its CA, ${issuerOf(last.raw)}`
  }
  if (!maySign(issuer)) return notCa(subjectOf(issuer.raw))
  if (/self.signed/.test(reason) && own.subject === issuer.subject)
    return `its subject equals that of its issuer; give it a subject of its own, or ${ADD_KEY_IDS}`
  if (/signature failure/.test(reason))
    return `the trust store has several CAs named ${subjectOf(issuer.raw)}; ${ADD_KEY_IDS}`
  return undefined
}

/** Returns a message if the extended key usage of a certificate in the chain rules out this role. */
export function problemOfUsage(chain: readonly X509Certificate[], role: keyof typeof USAGE): string | undefined {
  // Despite its name, Node's property `keyUsage` holds the certificate's extended key usage.
  const unfit = chain.find(({ keyUsage }) => keyUsage && !keyUsage.includes(USAGE[role]))
  return (
    unfit && `the extended key usage in ${certificateName(unfit)} lacks ${role}Auth; issue it again with that usage`
  )
}
