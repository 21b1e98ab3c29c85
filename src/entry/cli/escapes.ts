const ESCAPE = /\\(x[\da-fA-F]{2}|[nrt0\\])/
const BYTES: Readonly<Record<string, number>> = { n: 0x0a, r: 0x0d, t: 0x09, 0: 0, '\\': 0x5c }

/**
 * Converts a separator or a format string to bytes. As in kcat, the escape sequences `\t`, `\n`, `\r`, `\0` and `\\`,
 * and hexadecimal escapes such as `\x1f`, become the bytes that they stand for.
 */
export function unescapedBytes(text: string): Buffer {
  // After the split, every second element is an escape sequence without its backslash.
  const parts = text
    .split(ESCAPE)
    .map((part, index) =>
      index % 2 === 0 ? Buffer.from(part) : Buffer.of(BYTES[part] ?? Number.parseInt(part.slice(1), 16)),
    )
  return Buffer.concat(parts)
}
