import { type DerValue, oidText, readValues, TAG } from './der.ts'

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
 * Returns the subject of a certificate as Java's X500Principal.getName writes it (RFC 2253), so that an ACL names the
 * same client on every node of a mixed cluster. Node's own text has another order, and loses the types of strings.
 */
export function subjectOf(certificate: Buffer): string {
  const [signed] = readValues(readValues(certificate)[0]!.content)
  const fields = readValues(signed!.content)
  // Serial number, signature algorithm, issuer and validity precede the subject, and so does the optional version.
  const subject = fields[fields[0]!.tag === TAG.EXPLICIT ? 5 : 4]!
  return readValues(subject.content)
    .reverse()
    .map((names) => readValues(names.content).map(attributeText).join('+'))
    .join(',')
}

function attributeText({ content }: DerValue): string {
  const [type, value] = readValues(content) as [DerValue, DerValue]
  const id = oidText(type.content)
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
