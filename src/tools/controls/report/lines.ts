import { printable } from '../../../base/words.ts'
import { binaryText } from '../../records/guesses.ts'

const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`

/** Cuts a text to a length, and leaves only characters that a terminal prints and that XML allows. */
export function safeLine(text: string, maxLength: number): string {
  // The JUnit reporter of node:test does not escape `]]>`.
  const safe = printable(text.slice(0, maxLength + 1)).replace(/[\ufffe\uffff]|(?<=]])>/g, escaped)
  return (safe.length > maxLength ? `${safe.slice(0, maxLength - 1)}…` : safe).toWellFormed()
}

/** Shows a key or a value in one short piece. */
export function shownData(bytes: Uint8Array, maxLength: number): string {
  if (bytes.length === 0) return '(empty)'
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  // No character has more than four bytes.
  return safeLine(binaryText(buffer) ?? buffer.toString('utf8', 0, 4 * (maxLength + 1)), maxLength)
}

export interface Section {
  readonly title: string
  readonly lines: readonly string[]
  readonly maxLines: number
  readonly maxLength: number
  /** Says where the lines that do not fit can be found. */
  readonly rest: string
  /** Whether the last lines matter more than the first. */
  readonly keepsLast?: boolean
}

export function linesOf({ title, lines, maxLines, maxLength, rest, keepsLast }: Section): string[] {
  if (lines.length === 0) return []
  const kept = (keepsLast ? lines.slice(-maxLines) : lines.slice(0, maxLines)).map((line) => safeLine(line, maxLength))
  const omitted = lines.length - kept.length
  const note = omitted > 0 ? [`(${omitted} ${keepsLast ? 'earlier' : 'more'}, left out${rest && `: see ${rest}`})`] : []
  return [`${title}:`, ...(keepsLast ? [...note, ...kept] : [...kept, ...note]).map((line) => `  ${line}`)]
}
