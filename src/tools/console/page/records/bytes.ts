import { hasControls, hex, integerOf } from '../../../records/appearance.ts'
import type { Data } from '../../answers.ts'

const BYTES_PER_LINE = 16

export interface Content {
  readonly bytes: Uint8Array
  readonly isCut: boolean
  /** The bytes as text, with U+FFFD in place of invalid UTF-8. */
  readonly text: string
  readonly isBinary: boolean
  /** The value of the bytes as a big-endian integer, or undefined if they have a format, or neither 4 nor 8 bytes. */
  readonly integer: bigint | undefined
}

export function contentOf(data: Data): Content {
  const bytes = Uint8Array.from(atob(data.base64), (sign) => sign.charCodeAt(0))
  const isCut = bytes.length < data.bytes
  // If the bytes were truncated, they may end in the middle of a character. The option `stream` makes the decoder drop
  // that partial character instead of treating it as invalid.
  const decode = (fatal: boolean) =>
    new TextDecoder('utf-8', { fatal, ignoreBOM: true }).decode(bytes, { stream: isCut })
  const { format } = data
  const integer = isCut || format !== null ? undefined : integerOf(bytes)
  try {
    const text = decode(true)
    return { bytes, isCut, text, isBinary: format === 'bytes' || (format !== 'text' && hasControls(text)), integer }
  } catch {
    return { bytes, isCut, text: decode(false), isBinary: true, integer }
  }
}

/** Returns a hex dump: each line has a position, bytes in hex, and the same bytes as ASCII. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += BYTES_PER_LINE) {
    const line = bytes.subarray(at, at + BYTES_PER_LINE)
    const signs = String.fromCharCode(...line).replace(/[^ -~]/g, '.')
    lines.push(`${at.toString(16).padStart(6, '0')}  ${hex(line).padEnd(3 * BYTES_PER_LINE)} ${signs}`)
  }
  return lines.join('\n')
}
