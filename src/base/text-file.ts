import { isUtf8 } from 'node:buffer'

/** What to do with a file that has no byte-order mark and is not UTF-8. Java's properties files may be Latin-1. */
type UnmarkedText = 'refuse' | 'latin1'

const MARKS = { 'utf-8': 'efbbbf', 'utf-16le': 'fffe', 'utf-16be': 'feff' } as const
export type MarkedEncoding = keyof typeof MARKS

/** Returns the encoding that the byte-order mark at the start of these bytes names. */
export function markedEncoding(bytes: Uint8Array): MarkedEncoding | undefined {
  const start = Buffer.from(bytes.subarray(0, 3)).toString('hex')
  return (Object.keys(MARKS) as MarkedEncoding[]).find((encoding) => start.startsWith(MARKS[encoding]))
}

/**
 * Returns a decoder for the pieces of one text, which drops the byte-order mark. It throws an Error whose message is
 * worded to follow "cannot be read: ".
 */
export function textDecoder(encoding: MarkedEncoding = 'utf-8'): (bytes: Uint8Array, isLast: boolean) => string {
  const decoder = new TextDecoder(encoding, { fatal: true })
  return (bytes, isLast) => {
    try {
      return checked(decoder.decode(bytes, { stream: !isLast }))
    } catch (cause) {
      throw cause instanceof TypeError ? notText() : cause
    }
  }
}

/** Decodes UTF-8, or UTF-16 with a byte-order mark, and keeps the line ends. It throws as `textDecoder` does. */
export function decodeTextFile(bytes: Uint8Array, otherwise: UnmarkedText = 'refuse'): string {
  const encoding = markedEncoding(bytes)
  // TextDecoder would take the label latin1 for Windows-1252, which Java does not.
  if (otherwise === 'latin1' && !encoding && !isUtf8(bytes)) return checked(Buffer.from(bytes).toString('latin1'))
  return textDecoder(encoding)(bytes, true)
}

const notText = (): Error => new Error('it is not text in UTF-8, or in UTF-16 with a byte-order mark')

/** Any bytes are valid Latin-1, and a properties file accepts any key, so a wrong file would only lack its settings. */
function checked(text: string): string {
  if (text.includes('\0')) throw notText()
  return text
}
