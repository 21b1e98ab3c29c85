import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto'
import { decryptKey } from './password-ciphers.ts'
import { identityIn, keyName, parseCertificate, type StoreAccess, type StoreContent } from './store-content.ts'

const BEGIN = '-----BEGIN '

/**
 * Reads keys and certificates from PEM text. It accepts spaces or a literal `\n` in place of line breaks, as is common
 * in properties files and environment variables.
 */
export function readPem(text: string, { kind, keyPassword }: StoreAccess): StoreContent {
  const keys: KeyObject[] = []
  const certificates: X509Certificate[] = []
  const [, ...blocks] = text.replace(/\\[nr]/g, '\n').split(BEGIN)
  for (const [index, block] of blocks.entries()) {
    const [, label = '', body] = /^([A-Z\d #.]+)-----([\s\S]*?)-----END \1-----/.exec(block) ?? []
    if (body === undefined) throw new Error(`PEM block ${index + 1} has no END line`)
    if (label.endsWith('CERTIFICATE'))
      certificates.push(parseCertificate(Buffer.from(body, 'base64'), `the certificate in PEM block ${index + 1}`))
    else if (label.endsWith('PRIVATE KEY') && kind === 'keystore') keys.push(pemKey(label, body, keyPassword))
  }
  if (kind === 'truststore') return { identities: [], trusted: certificates }
  return { identities: keys.map((key) => identityIn(certificates, key, keyName(undefined))), trusted: [] }
}

function pemKey(label: string, body: string, password: string | null): KeyObject {
  if (label.startsWith('OPENSSH')) throw new Error("the private key has OpenSSH's format; convert it to PKCS #8")
  // An encrypted key in OpenSSL's older PEM format names its cipher in header lines before the Base64 data.
  const [headers = '', cipher] = /^\s*Proc-Type: 4,ENCRYPTED\s+DEK-Info: (\S+)/.exec(body) ?? []
  const base64 = body.slice(headers.length).replace(/\s/g, '')
  const isEncrypted = cipher !== undefined || label.startsWith('ENCRYPTED')
  if (isEncrypted && password === null) throw new Error('the private key is encrypted; set ssl.key.password')
  if (label.startsWith('ENCRYPTED')) {
    const key = decryptKey(Buffer.from(base64, 'base64'), password!, keyName(undefined))
    if (key === undefined) throw new Error('ssl.key.password is wrong')
    return key
  }
  const lines = [
    ...(cipher === undefined ? [] : ['Proc-Type: 4,ENCRYPTED', `DEK-Info: ${cipher}`, '']),
    ...(base64.match(/.{1,64}/g) ?? []),
  ]
  try {
    const key = `${BEGIN}${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`
    return createPrivateKey({ key, passphrase: password ?? '' })
  } catch (cause) {
    const unreadable = 'the private key is damaged, or has a type that this version of Node does not support'
    throw new Error(isEncrypted ? 'ssl.key.password is wrong' : unreadable, { cause })
  }
}
