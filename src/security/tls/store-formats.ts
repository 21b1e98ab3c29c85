import { decodeTextFile } from '../../base/text-file.ts'
import { fieldsOf, readValue, TAG } from './der.ts'
import { readJks } from './jks.ts'
import { readPem } from './pem.ts'
import { readPkcs12 } from './pkcs12.ts'
import { parseCertificate, type StoreAccess, type StoreContent } from './store-content.ts'

const JKS_MAGIC = 'feedfeed'
const JCEKS_MAGIC = 'cececece'

/**
 * Reads a key store or trust store, and detects its format from its content. The file name is no guide, since Java's
 * keytool writes PKCS12 even to files named `.jks`.
 *
 * @throws Error with a message that is worded to follow the text "cannot be read: "
 */
export function readStore(bytes: Buffer, access: StoreAccess): StoreContent {
  const magic = bytes.toString('hex', 0, 4)
  if (magic === JCEKS_MAGIC) throw new Error('it is a JCEKS store; convert it to PKCS12 with keytool -importkeystore')
  if (magic === JKS_MAGIC) return unlessDamaged('JKS', () => readJks(bytes, access))
  // A PKCS12 store begins with the ASN.1 SEQUENCE tag, 0x30. That is also the character "0", so rule out a text file by
  // requiring a non-ASCII second byte.
  if (bytes[0] === TAG.SEQUENCE && bytes[1]! >= 0x80) return unlessDamaged('PKCS12', () => readDer(bytes, access))
  if (bytes.toString('latin1').replaceAll('\0', '').includes('-----BEGIN '))
    return readPem(decodeTextFile(bytes, 'latin1'), access)
  const isBase64 = /^(MI[A-Za-z\d]|\/u3\+7Q)/.test(bytes.toString('latin1', 0, 6))
  throw new Error(`it is neither PEM, PKCS12 nor JKS${isBase64 ? '; it looks like Base64, so decode it first' : ''}`)
}

/**
 * Reads a DER file, which holds either a PKCS12 store or a single certificate. Both are an ASN.1 SEQUENCE, but only in
 * PKCS12 is the first field an INTEGER (the version).
 */
function readDer(bytes: Buffer, access: StoreAccess): StoreContent {
  if (fieldsOf(readValue(bytes))[0]?.tag === TAG.INTEGER) return readPkcs12(bytes, access)
  return { identities: [], trusted: [parseCertificate(bytes, 'the certificate')] }
}

/**
 * Runs `read`, and reports a RangeError as a damaged store. The readers of binary stores throw a RangeError for a field
 * that is missing or that runs past the end of the file.
 */
function unlessDamaged(format: string, read: () => StoreContent): StoreContent {
  try {
    return read()
  } catch (cause) {
    if (!(cause instanceof RangeError || (cause as { code?: string }).code?.startsWith('ERR_'))) throw cause
    throw new Error(`it is a damaged or incomplete ${format} store; was it copied as text?`, { cause })
  }
}
