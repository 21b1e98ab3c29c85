// This file checks key stores and trust stores, so that an operator is warned before a faulty store causes an outage.
// These checks do not decide which peers are accepted. OpenSSL decides that in each handshake.
import type { X509Certificate } from 'node:crypto'
import { certificateName } from './certificate-problems.ts'
import type { TlsConfig } from './config.ts'
import { subjectOf } from './distinguished-name.ts'
import { isIssuedBy } from './store-content.ts'
import type { Stores } from './stores.ts'

/** Returns a message if the key store's certificate has expired or is not valid yet. */
export function problemOfValidity({ identities }: Stores, nowMs: number): string | undefined {
  const own = identities[0]?.chain[0]
  if (own === undefined) return undefined
  const name = certificateName(own)
  if (nowMs > Date.parse(own.validTo)) return `${name} expired on ${own.validTo}`
  return nowMs < Date.parse(own.validFrom) ? `${name} is not valid before ${own.validFrom}` : undefined
}

export function problemOfKeyType({ identities: [identity] }: Stores): string | undefined {
  if (identity?.key.asymmetricKeyType !== 'dsa') return undefined
  return `${identity.name} is a DSA key, which TLS 1.3 and most clients do not support; use an RSA, EC or EdDSA key`
}

/**
 * Returns whether a peer's trust store accepts the first certificate chain in the local key store. Also returns true if
 * there is nothing to compare: there is no local certificate, or the peer has no trust store.
 */
export function isTrustedBy(ours: Stores, { trusted }: Stores): boolean {
  const chain = ours.identities[0]?.chain
  if (chain === undefined || trusted === undefined) return true
  return chain.some((link) => trusted.some((anchor) => anchor.raw.equals(link.raw) || isIssuedBy(link, anchor)))
}

/**
 * Checks whether a running listener may switch to a new key store and trust store. Returns the reason if not. The rules
 * are those of Apache Kafka (KIP-978).
 */
export function problemOfChange(before: Stores, after: Stores, config: TlsConfig): string | undefined {
  if (before.trusted === undefined && after.trusted !== undefined)
    return 'a trust store cannot be added while the node runs'
  const [had, has] = [before.identities.length, after.identities.length]
  if (had !== has) return `the key store had ${had} keys and now has ${has}; this change needs a restart`
  for (const [index, { chain }] of before.identities.entries()) {
    const [old, next] = [chain[0], after.identities[index]!.chain[0]]
    const [oldSubject, subject] = [subjectOf(old.raw), subjectOf(next.raw)]
    if (!config['ssl.allow.dn.changes'] && oldSubject.toLowerCase() !== subject.toLowerCase())
      return `the subject would change from ${oldSubject} to ${subject}, which needs ssl.allow.dn.changes=true`
    const names = next.subjectAltName?.split(', ') ?? []
    const lost = old.subjectAltName?.split(', ').filter((name) => !names.includes(name)) ?? []
    if (!config['ssl.allow.san.changes'] && lost.length > 0)
      return `the new certificate lacks ${lost.join(', ')}, which needs ssl.allow.san.changes=true`
  }
  return undefined
}

/** Returns the certificate that expires first, among the key store's chain and the trusted CA that has issued it. */
export function firstToExpire({ identities, trusted = [] }: Stores): X509Certificate | undefined {
  const chain = identities[0]?.chain
  if (chain === undefined) return undefined
  const byEnd = (one: X509Certificate, other: X509Certificate) => Date.parse(one.validTo) - Date.parse(other.validTo)
  // A renewed CA may stand beside its predecessor.
  const issuers = trusted.filter((anchor) => isIssuedBy(chain.at(-1)!, anchor)).sort(byEnd)
  return [...chain, ...issuers.slice(-1)].sort(byEnd)[0]
}
