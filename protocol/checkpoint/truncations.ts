import { decodeCheckpoint, encodeCheckpoint } from './checkpoint-lines.ts'
import { parseInt32, parseInt53 } from './numbers.ts'

/** The batches of one leader epoch that a log has had at the offsets [from, to). */
export interface TruncatedRange {
  readonly epoch: number
  readonly from: number
  readonly to: number
}

/** Returns the text of truncation-checkpoint. */
export function encodeTruncations(ranges: readonly TruncatedRange[]): string {
  return encodeCheckpoint(ranges.map(({ epoch, from, to }) => `${epoch} ${from} ${to}`))
}

/** @throws DecodeError if the text is malformed */
export function decodeTruncations(text: string): TruncatedRange[] {
  return decodeCheckpoint(text, 'truncation checkpoint', 3).map(([epoch, from, to]) => ({
    epoch: parseInt32(epoch, 'truncation checkpoint: epoch'),
    from: parseInt53(from, 'truncation checkpoint: offset'),
    to: parseInt53(to, 'truncation checkpoint: offset'),
  }))
}
