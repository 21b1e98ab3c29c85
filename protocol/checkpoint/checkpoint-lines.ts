import { DecodeError } from '../errors.ts'
import { parseInt32 } from './numbers.ts'

const VERSION = 0
/** No node has that many partitions or leader epochs, and millions of short lines would exhaust the heap. */
export const MAX_CHECKPOINT_LINES = 500_000

/**
 * Returns the text of a checkpoint file. The first line holds the format version, the second holds the number of
 * entries, and each further line holds one entry.
 */
export function encodeCheckpoint(lines: readonly string[]): string {
  return [VERSION, lines.length, ...lines].map((line) => `${line}\n`).join('')
}

/**
 * Parses a checkpoint file, and returns each entry as a list of its fields. An empty file, such as a newly created one,
 * has no entries.
 *
 * @throws DecodeError if the version is unknown, or if the number of lines or fields is wrong
 */
export function decodeCheckpoint(text: string, what: string, fieldsPerLine: number): string[][] {
  if (text === '') return []
  const lines = text.split(/\r\n|\n|\r/, MAX_CHECKPOINT_LINES)
  if (lines.at(-1) === '') lines.pop()
  const version = parseInt32(lines[0], `${what}: version`)
  if (version !== VERSION) throw new DecodeError(`${what}: unknown version ${version}`)
  const count = parseInt32(lines[1], `${what}: number of entries`)
  const entries = lines.slice(2)
  if (entries.length !== count) throw new DecodeError(`${what}: expected ${count} entries, found ${entries.length}`)
  return entries.map((line) => {
    const fields = line.split(/\s+/)
    if (fields.length !== fieldsPerLine)
      throw new DecodeError(`${what}: malformed line ${JSON.stringify(line.slice(0, 500))}`)
    return fields
  })
}
