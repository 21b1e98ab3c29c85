import type { BatchView } from '../../../protocol/records/batch.ts'
import type { LocatedBatch, Reading } from '../files/disk-reader.ts'
import { isValidAt } from './scan-segment.ts'
import type { Segment } from './segment.ts'
import { SuspectedDamage } from './suspected-damage.ts'

/**
 * Searches the headers of a segment from `position`, and passes over known damage.
 * @throws SuspectedDamage where the batches do not follow each other up to the end of the file
 */
export function* walk(
  segment: Segment,
  position: number,
  matches: (batch: BatchView, position: number) => boolean,
): Reading<LocatedBatch | undefined> {
  const { writtenBytes } = segment
  let [expected, next] = [position, segment.baseOffset]
  const found = yield* segment.find(position, (batch, at) => {
    if (at !== segment.damage.intactFrom(expected) || batch.baseOffset < next)
      throw new SuspectedDamage(segment.path, expected)
    expected = at + batch.sizeInBytes
    next = batch.nextOffset
    return matches(batch, at)
  })
  if (found === undefined && segment.damage.intactFrom(expected) < writtenBytes)
    throw new SuspectedDamage(segment.path, expected)
  return found
}

/**
 * Finds the first batch that ends at or above `offset`.
 * @throws SuspectedDamage if the result may skip records
 */
export function* locate(segment: Segment, offset: number): Reading<LocatedBatch | undefined> {
  const { offsetIndex, baseOffset, damage } = segment
  const floor = damage.stretches.findLast(({ end }) => end <= offset)?.to ?? 0
  const nearest = offsetIndex.lookup(offset)
  // No start checks the indexes of closed segments, so an entry counts only if it fits its batch. Older releases of
  // Apache Kafka may name a later batch of the same append. Such a loose fit suffices for the entry before the nearest.
  const earlier = offsetIndex.lookup(nearest.offset - 1)
  const starts: [position: number, fits: (batch: BatchView) => boolean][] = [
    [nearest.position, (batch) => batch.lastOffset === nearest.offset && nearest.offset <= offset],
    [
      earlier.position,
      (batch) => batch.baseOffset >= baseOffset && batch.baseOffset <= Math.min(earlier.offset, offset),
    ],
  ]
  for (const [position, fits] of starts) {
    if (position <= floor || position >= segment.writtenBytes) continue
    try {
      return yield* locateFrom(segment, position, offset, fits)
    } catch (error) {
      if (!(error instanceof SuspectedDamage)) throw error
    }
  }
  return yield* locateFrom(segment, floor, offset, () => true)
}

function* locateFrom(
  segment: Segment,
  start: number,
  offset: number,
  fitsFirst: (batch: BatchView) => boolean,
): Reading<LocatedBatch | undefined> {
  let passed: number | undefined
  const found = yield* walk(segment, start, (batch, position) => {
    if (passed === undefined && !fitsFirst(batch)) throw new SuspectedDamage(segment.path, position)
    if (batch.lastOffset >= offset) return true
    passed = position
    return false
  })
  if (found !== undefined && found.batch.baseOffset <= offset) return found
  // The offset seems to lie in a gap. A wrong length or offset delta in the batch before it looks the same.
  const isGap =
    passed === undefined
      ? start === 0 || segment.damage.stretches.some(({ to }) => to === start)
      : yield* isValidAt(passed, segment.writtenBytes)
  if (!isGap) throw new SuspectedDamage(segment.path, passed ?? start)
  return found
}
