import { decodeCheckpoint, encodeCheckpoint } from './checkpoint-lines.ts'
import { parseInt53 } from './numbers.ts'

/**
 * A range of offsets that has no records. It extends from the end of a segment to the base offset of the next segment.
 */
export interface SegmentGap {
  readonly from: number
  readonly to: number
}

/** Returns the text of a partition's segment-gap-checkpoint. Apache Kafka does not have this file, and ignores it. */
export function encodeSegmentGaps(gaps: Iterable<SegmentGap>): string {
  return encodeCheckpoint(Array.from(gaps, ({ from, to }) => `${from} ${to}`))
}

/** Parses a partition's segment-gap-checkpoint file. Throws a DecodeError if the text is malformed. */
export function decodeSegmentGaps(text: string): SegmentGap[] {
  return decodeCheckpoint(text, 'segment gap checkpoint', 2).map(([from, to]) => ({
    from: parseInt53(from, 'segment gap checkpoint: offset'),
    to: parseInt53(to, 'segment gap checkpoint: offset'),
  }))
}
