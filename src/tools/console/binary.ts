// Decides whether the bytes of a record are shown as text, as an integer or as binary data. The web page and the record
// search use the same rules, so that a search finds what the page shows.

// biome-ignore lint/suspicious/noControlCharactersInRegex: text has none but tab, line ends and escape
const CONTROL = /[\x00-\x08\x0e-\x1a\x1c-\x1f]/

/**
 * Returns whether the text contains control characters other than white space and ESC. The console shows such text as
 * binary data, even though it is valid UTF-8.
 */
export const hasControls = (text: string): boolean => CONTROL.test(text)

/** Reads 4 or 8 bytes as the big-endian integer that Java's serializers write. Other sizes give undefined. */
export function integerOf(bytes: Uint8Array): bigint | undefined {
  if (bytes.length !== 4 && bytes.length !== 8) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  return bytes.length === 4 ? BigInt(view.getInt32(0)) : view.getBigInt64(0)
}

export const hex = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ')
