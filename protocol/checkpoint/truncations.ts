import { crc32c } from '../checksum.ts'
import { DecodeError } from '../errors.ts'
import { decodeCheckpoint, encodeCheckpoint } from './checkpoint-lines.ts'

/** The batches of one leader epoch that a log has had at the offsets [from, to). */
export interface TruncatedRange {
  readonly epoch: number
  readonly from: number
  readonly to: number
  /** True once a batch of another epoch has taken the place of the first one. */
  readonly isReplaced: boolean
}

/** Returns the text of truncation-checkpoint. Each line ends with the CRC-32C of its other fields. */
export const encodeTruncations = (ranges: readonly TruncatedRange[]): string => encodeCheckpoint(ranges.map(lineOf))

/** @throws DecodeError if the text is malformed or damaged */
export function decodeTruncations(text: string): TruncatedRange[] {
  return decodeCheckpoint(text, 'truncation checkpoint', 5).map((fields) => {
    const [epoch, from, to, state] = fields
    const range = { epoch: Number(epoch), from: Number(from), to: Number(to), isReplaced: state === 'replaced' }
    if (lineOf(range) !== fields.join(' ')) throw new DecodeError('truncation checkpoint: wrong checksum')
    return range
  })
}

function lineOf({ epoch, from, to, isReplaced }: TruncatedRange): string {
  const fields = `${epoch} ${from} ${to} ${isReplaced ? 'replaced' : 'cut'}`
  return `${fields} ${crc32c(Buffer.from(fields))}`
}
