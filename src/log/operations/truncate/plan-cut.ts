import type { Reading } from '../../files/disk-reader.ts'
import type { TimestampOffset } from '../../segment/indexes/time-index.ts'
import type { Segment, SegmentCut } from '../../segment/segment.ts'

/** Finds what is left of a segment without the batch that holds `wanted` and all later ones. It changes nothing. */
export function* planCut(segment: Segment, wanted: number): Reading<SegmentCut> {
  const { baseOffset, offsetIndex, timeIndex } = segment
  const batchPosition = (yield* segment.locate(wanted))?.position ?? segment.sizeBytes
  // The active segment never ends in damage.
  const last = segment.damage.stretches.find(({ to }) => to === batchPosition)
  const position = last?.from ?? batchPosition
  const offset = Math.min(wanted, last?.start ?? wanted)
  const place = { batchPosition, position, offset }
  const [indexed, timed] = [offsetIndex.lookup(offset - 1), timeIndex.lastBelow(offset)]
  const tail = yield* readHeaders(segment, indexed.position, position, timed)
  // No start checks the indexes of closed segments.
  const indexesFit =
    (indexed.offset === tail.firstLastOffset || (indexed.offset === baseOffset && indexed.position === 0)) &&
    tail.endPosition === position &&
    timed.offset >= baseOffset &&
    timed.offset < tail.endOffset
  if (!indexesFit) {
    const { endOffset, max } = yield* readHeaders(segment, 0, position, { timestamp: -1, offset: baseOffset })
    return { ...place, indexesFit, endOffset, max }
  }
  const { endOffset } = tail
  if (segment.age.isMaxConfirmed && segment.maxTimestamp.offset < endOffset)
    return { ...place, indexesFit, endOffset, max: segment.maxTimestamp }
  const from = offsetIndex.lookup(timed.offset).position
  const { max } = from === indexed.position ? tail : yield* readHeaders(segment, from, position, timed)
  return { ...place, indexesFit, endOffset, max }
}

interface Headers {
  /** The last offset of the first batch. */
  firstLastOffset?: number
  endPosition: number
  endOffset: number
  max: TimestampOffset
}

function* readHeaders(segment: Segment, from: number, to: number, max: TimestampOffset): Reading<Headers> {
  const seen: Headers = { endPosition: from, endOffset: segment.baseOffset, max }
  if (from >= to) return seen
  yield* segment.find(from, (batch, position) => {
    seen.firstLastOffset ??= batch.lastOffset
    seen.endPosition = position + batch.sizeInBytes
    seen.endOffset = batch.nextOffset
    if (batch.maxTimestamp > seen.max.timestamp) seen.max = { timestamp: batch.maxTimestamp, offset: batch.lastOffset }
    return seen.endPosition >= to
  })
  return seen
}
