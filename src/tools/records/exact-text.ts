import { isUtf8 } from 'node:buffer'

const lengthOf = (first: number): number => (first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4)

/**
 * Returns bytes as the text that a test gets. A byte that is not part of UTF-8 becomes U+DC80 to U+DCFF, as with Python's
 * surrogateescape. With U+FFFD in its place, the Long keys 200 and 201 would be equal.
 */
export function exactText(bytes: Uint8Array | null): string | null {
  if (bytes === null) return null
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)
  const plain = buffer.toString()
  if (!plain.includes('\ufffd')) return plain
  let [text, start] = ['', 0]
  for (let at = 0; at < buffer.length;) {
    const first = buffer[at]!
    const isBegun = first >= 0xc2 && (buffer[at + 1]! & 0xc0) === 0x80
    if (first < 0x80 || (isBegun && isUtf8(buffer.subarray(at, at + lengthOf(first))))) at += lengthOf(first)
    else {
      text += (start < at ? buffer.toString('utf8', start, at) : '') + String.fromCharCode(0xdc00 + first)
      start = ++at
    }
  }
  return text + buffer.toString('utf8', start)
}
