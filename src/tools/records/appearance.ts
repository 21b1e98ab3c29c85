// How bytes without a format are shown: as text, as an integer or as hex. The page of the console and its search use the
// same rules, so that a search finds what the page shows. This file also runs in the browser.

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

/** Reads what `hex` prints for two or more bytes. */
export const bytesOfHex = (text: string): Uint8Array | undefined =>
  /^[\da-f]{2}(?: [\da-f]{2})+$/i.test(text)
    ? Uint8Array.from(text.split(' '), (digits) => Number.parseInt(digits, 16))
    : undefined

export const startsLikeJson = (text: string): boolean => /^\s*["[{]/.test(text)

const ESCAPE = /\\(?:ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|u[\da-f]{4}|.)/gi
/** JSON needs these escaped, or a reader could not see them. */
const STAYS_ESCAPED = /["\\\p{C}\p{Zl}\p{Zp}]/u

/**
 * Replaces the escapes that JSON does not need, such as Python's `\u00fc`, Go's `\u0026` and PHP's `\/`. The result is
 * the same JSON value. The text may be any piece of a document.
 */
export const unescaped = (json: string): string =>
  json.replace(ESCAPE, (found) => {
    if (found === '\\/') return '/'
    if (found.length === 2 || found.includes('U')) return found
    const sign: string = JSON.parse(`"${found}"`)
    return STAYS_ESCAPED.test(sign) ? found : sign
  })

/** Other text than JSON keeps its backslashes, as in a path of Windows. */
export const shownText = (text: string): string =>
  text.includes('\\') && startsLikeJson(text) ? unescaped(text) : text
