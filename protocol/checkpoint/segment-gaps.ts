import { decodePairs, encodePairs } from './number-pairs.ts'

/** The offsets [from, to), at which a log has no records. */
export interface SegmentGap {
  readonly from: number
  readonly to: number
}

export interface GapList {
  readonly gaps: readonly SegmentGap[]
  /** False for a list without a checksum. An earlier release wrote it, or a node that was not sure of it. */
  readonly isVerified: boolean
}

/** Returns the text of segment-gap-checkpoint, and of the other files that list ranges of a partition's offsets. */
export const encodeGapList = ({ gaps, isVerified }: GapList): string =>
  encodePairs(
    gaps.map(({ from, to }) => [from, to]),
    isVerified,
  )

/** @throws DecodeError if the text is malformed or damaged */
export function decodeGapList(text: string): GapList {
  const { pairs, hasChecksum } = decodePairs(text, 'list of offsets')
  return { gaps: pairs.map(([from, to]) => ({ from, to })), isVerified: hasChecksum }
}
