import { type DerValue, fieldsOf, oidOf, readValue, TAG } from './der.ts'

/** The attribute types that have a keyword in RFC 2253. */
const KEYWORDS: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.1': 'UID',
  '0.9.2342.19200300.100.1.25': 'DC',
}

/**
 * Returns the subject of a certificate in the format of Java's X500Principal.getName (RFC 2253). Apache Kafka uses this
 * format, so an ACL matches the same client on Odradek and on Apache Kafka. Node's `X509Certificate.subject` cannot be
 * used, because it reverses the order of the attributes and loses their ASN.1 string types.
 */
export const subjectOf = (certificate: Buffer): string => nameText(signedFields(certificate).subject)

/** Returns the distinguished name of a certificate's issuer, in the same format that `subjectOf` uses. */
export const issuerOf = (certificate: Buffer): string => nameText(signedFields(certificate).issuer)

/** Parses the certificate fields that Node's X509Certificate does not expose (RFC 5280, section 4.1). */
export function signedFields(certificate: Buffer) {
  const fields = fieldsOf(fieldsOf(readValue(certificate))[0])
  // A certificate of version 1 has no version field, and no extensions.
  const isVersion1 = fields[0]?.tag !== TAG.EXPLICIT
  const [, signatureAlgorithm, issuer, , subject] = fields.slice(isVersion1 ? 0 : 1)
  return { isVersion1, signatureAlgorithm, issuer, subject }
}

const nameText = (name: DerValue | undefined): string =>
  fieldsOf(name)
    .reverse()
    .map((attributes) => fieldsOf(attributes).map(attributeText).join('+'))
    .join(',')

function attributeText(attribute: DerValue): string {
  const [type, value] = fieldsOf(attribute) as [DerValue, DerValue]
  const id = oidOf(type)
  const keyword = KEYWORDS[id]
  const text = keyword === undefined ? undefined : stringOf(value)
  return `${keyword ?? id}=${text === undefined ? `#${value.encoded.toString('hex')}` : escaped(text)}`
}

function stringOf({ tag, content }: DerValue): string | undefined {
  switch (tag) {
    case TAG.UTF8_STRING:
    case TAG.PRINTABLE_STRING:
    case TAG.IA5_STRING:
    case TAG.GENERAL_STRING:
      return content.toString('utf8')
    case TAG.T61_STRING:
      return content.toString('latin1')
    case TAG.BMP_STRING:
      return Buffer.from(content).swap16().toString('utf16le')
    default:
      return undefined
  }
}

const escaped = (text: string): string =>
  text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/^[ \r]+|(?<![ \r])[ \r]+$/g, (blanks) => blanks.replace(/[ \r]/g, '\\$&'))
