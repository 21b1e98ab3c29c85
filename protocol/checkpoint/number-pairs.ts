// The format of the checkpoint files that Odradek adds to a partition: two numbers in each line.
import { crc32c } from '../checksum.ts'
import { DecodeError } from '../errors.ts'
import { decodeCheckpoint, encodeCheckpoint } from './checkpoint-lines.ts'
import { parseInt53 } from './numbers.ts'

export type NumberPair = readonly [number, number]

const textOf = (pairs: readonly NumberPair[]): string => encodeCheckpoint(pairs.map((pair) => pair.join(' ')))

/** Both numbers are negative, so earlier releases take the line for an entry that matches no offset. */
const checksumOf = (pairs: readonly NumberPair[]): NumberPair => [-1, -1 - crc32c(Buffer.from(textOf(pairs)))]

export const encodePairs = (pairs: readonly NumberPair[], hasChecksum: boolean): string =>
  textOf(hasChecksum ? [...pairs, checksumOf(pairs)] : pairs)

/** @throws DecodeError if the text is malformed, or ends in a checksum that does not match */
export function decodePairs(text: string, what: string): { pairs: NumberPair[]; hasChecksum: boolean } {
  const all = decodeCheckpoint(text, what, 2).map(
    ([one, other]): NumberPair => [parseInt53(one, what), parseInt53(other, what)],
  )
  const pairs = all.filter(([first]) => first >= 0)
  const last = all.at(-1)
  const hasChecksum = last !== undefined && last[0] < 0
  if (hasChecksum && last.join() !== checksumOf(pairs).join()) throw new DecodeError(`${what}: wrong checksum`)
  return { pairs, hasChecksum }
}
