import { decodeCheckpoint, encodeCheckpoint } from './checkpoint-lines.ts'
import { parseInt32, parseInt53 } from './numbers.ts'

export interface EpochEntry {
  epoch: number
  /** First offset written under this leader epoch. */
  startOffset: number
}

/**
 * Returns the text of a partition's leader-epoch-checkpoint file (KIP-101). Both the epochs and the start offsets are
 * in ascending order.
 */
export function encodeLeaderEpochCheckpoint(entries: Iterable<EpochEntry>): string {
  return encodeCheckpoint(Array.from(entries, ({ epoch, startOffset }) => `${epoch} ${startOffset}`))
}

/** Parses a partition's leader-epoch-checkpoint file. Throws a DecodeError if the text is malformed. */
export function decodeLeaderEpochCheckpoint(text: string): EpochEntry[] {
  return decodeCheckpoint(text, 'leader epoch checkpoint', 2).map(([epoch, startOffset]) => ({
    epoch: parseInt32(epoch, 'leader epoch checkpoint: epoch'),
    startOffset: parseInt53(startOffset, 'leader epoch checkpoint: offset'),
  }))
}
