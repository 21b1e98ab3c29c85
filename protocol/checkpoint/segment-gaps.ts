import type { Offsets } from '../offsets.ts'
import { decodePairs, encodePairs } from './number-pairs.ts'

export interface GapList {
  readonly gaps: readonly Offsets[]
  /** False for a list without a checksum. An earlier release wrote it, or a node that was not sure of it. */
  readonly isVerified: boolean
}

/** Returns the text of segment-gap-checkpoint, and of the other files that list ranges of a partition's offsets. */
export const encodeGapList = ({ gaps, isVerified }: GapList): string =>
  encodePairs(
    gaps.map(({ start, end }) => [start, end]),
    isVerified,
  )

/** @throws DecodeError if the text is malformed or damaged */
export function decodeGapList(text: string): GapList {
  const { pairs, hasChecksum } = decodePairs(text, 'list of offsets')
  return { gaps: pairs.map(([start, end]) => ({ start, end })), isVerified: hasChecksum }
}
