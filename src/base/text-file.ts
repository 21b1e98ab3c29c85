import { isUtf8 } from 'node:buffer'

/**
 * What to do with a file of unknown encoding: refuse it, or read it as Latin-1. The encodings that can be recognized
 * are UTF-8, and UTF-16 with a byte-order mark.
 */
export type UnmarkedText = 'refuse' | 'latin1'

const NEWLINE = 0x0a
const UTF8_MARK = [0xef, 0xbb, 0xbf]
const UTF16_MARKS = [
  { bytes: [0xff, 0xfe], encoding: 'utf-16le' },
  { bytes: [0xfe, 0xff], encoding: 'utf-16be' },
] as const
const UTF32_MARKS = [
  [0xff, 0xfe, 0, 0],
  [0, 0, 0xfe, 0xff],
]

/**
 * Decodes a UTF-8 or UTF-16 text file. UTF-16, as written by PowerShell's `>` and by Notepad, must have a byte-order
 * mark. The mark is removed, and line ends are left unchanged.
 * @param otherwise what to do with lines that are not valid UTF-8. Pass 'latin1' for traditionally Latin-1 formats,
 *   such as Java's properties files.
 * @throws Error if the file cannot be decoded. The caller should prefix the message with "cannot be read: ".
 */
export function decodeTextFile(bytes: Uint8Array, otherwise: UnmarkedText = 'refuse'): string {
  const startsWith = (mark: readonly number[]) => mark.every((byte, index) => bytes[index] === byte)
  if (UTF32_MARKS.some(startsWith)) throw new Error('it is UTF-32 text; save it as UTF-8')
  const utf16 = UTF16_MARKS.find((mark) => startsWith(mark.bytes))
  if (utf16 !== undefined) return decode(bytes, utf16.encoding, 'UTF-16')
  if (startsWith(UTF8_MARK)) return decode(bytes, 'utf-8', 'UTF-8')
  if (bytes.includes(0)) throw new Error('it has NUL bytes, as UTF-16 text without a byte-order mark; save it as UTF-8')
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (isUtf8(text)) return text.toString('utf8')
  if (otherwise === 'refuse') throw new Error('it is neither UTF-8 nor UTF-16 text; save it as UTF-8')
  return linesOf(text)
    .map((line) => line.toString(isUtf8(line) ? 'utf8' : otherwise))
    .join('')
}

/**
 * Splits bytes into lines, keeping the line endings. Each line can then be decoded separately, so that a byte that is
 * invalid in UTF-8 affects only its own line.
 */
function linesOf(text: Buffer): Buffer[] {
  const lines: Buffer[] = []
  for (let start = 0; start < text.length; ) {
    const end = text.indexOf(NEWLINE, start)
    const next = end < 0 ? text.length : end + 1
    lines.push(text.subarray(start, next))
    start = next
  }
  return lines
}

function decode(bytes: Uint8Array, encoding: string, name: string): string {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch (cause) {
    throw new Error(`its byte-order mark says ${name}, but it is not valid ${name}; save it as UTF-8`, { cause })
  }
}
