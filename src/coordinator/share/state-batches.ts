import { placeOf, type StateBatch } from '../../../protocol/share/state.ts'

/**
 * Compares two delivery states of the same record by how far delivery has progressed. Writes can arrive out of order,
 * so the more advanced state wins, not the state that was written last.
 */
const compare = (one: StateBatch, other: StateBatch): number =>
  one.deliveryCount - other.deliveryCount || one.deliveryState - other.deliveryState

/**
 * Combines state batches into a sorted list without overlaps, leaving out offsets below `startOffset`. Where batches
 * overlap, the more advanced delivery state wins. Adjacent batches with the same state are merged.
 */
export function combineBatches(batches: readonly StateBatch[], startOffset: number): StateBatch[] {
  const valid = batches.filter(({ firstOffset, lastOffset }) => lastOffset >= Math.max(firstOffset, startOffset))
  // Split the batches into sorted lists, and merge those lists as a merge sort does. This avoids quadratic time when
  // many batches overlap. Most inputs yield only one or two lists.
  const lists: StateBatch[][] = []
  for (const [place, batch] of valid.entries()) {
    if (place === 0 || batch.firstOffset <= valid[place - 1]!.lastOffset) lists.push([])
    append(lists.at(-1)!, batch)
  }
  return from(startOffset, combine(lists))
}

/**
 * Merges `changes` into `stored`, which must be sorted and free of overlaps. Only the affected part of the list is
 * recomputed, so that a series of small updates does not take quadratic time.
 */
export function applyBatches(stored: StateBatch[], changes: readonly StateBatch[], startOffset: number): StateBatch[] {
  const sorted = combineBatches(changes, startOffset)
  if (sorted.length === 0) return from(startOffset, stored)
  const start = placeOf(stored, sorted[0]!.firstOffset - 1)
  const end = placeOf(stored, sorted.at(-1)!.lastOffset + 1) + 1
  return from(startOffset, stored.slice(0, start).concat(overlay(stored.slice(start, end), sorted), stored.slice(end)))
}

/** Returns the sorted state batches without the offsets below `startOffset`. */
function from(startOffset: number, sorted: StateBatch[]): StateBatch[] {
  if (sorted.length === 0 || sorted[0]!.firstOffset >= startOffset) return sorted
  const kept = sorted.slice(placeOf(sorted, startOffset))
  if (kept.length > 0 && kept[0]!.firstOffset < startOffset) kept[0] = { ...kept[0]!, firstOffset: startOffset }
  return kept
}

function combine(lists: readonly StateBatch[][]): StateBatch[] {
  if (lists.length <= 1) return lists[0] ?? []
  const middle = lists.length >>> 1
  return overlay(combine(lists.slice(0, middle)), combine(lists.slice(middle)))
}

const AFTER_ALL: StateBatch = {
  firstOffset: Number.POSITIVE_INFINITY,
  lastOffset: Number.POSITIVE_INFINITY,
  deliveryState: 0,
  deliveryCount: 0,
}

/**
 * Merges two sorted lists of state batches into one list without overlaps. Each iteration handles the offsets up to the
 * next start or end of a batch in either list.
 */
function overlay(left: readonly StateBatch[], right: readonly StateBatch[]): StateBatch[] {
  const result: StateBatch[] = []
  let offset = Number.NEGATIVE_INFINITY
  for (let l = 0, r = 0; l < left.length || r < right.length;) {
    const one = left[l] ?? AFTER_ALL
    const other = right[r] ?? AFTER_ALL
    const first = Math.max(offset, Math.min(one.firstOffset, other.firstOffset))
    const last = Math.min(nextEdge(one, first), nextEdge(other, first))
    const isOne = other.firstOffset > first || (one.firstOffset <= first && compare(one, other) > 0)
    append(result, withOffsets(isOne ? one : other, first, last))
    offset = last + 1
    if (one.lastOffset === last) l++
    if (other.lastOffset === last) r++
  }
  return result
}

/**
 * Returns the last offset of the batch or, if `offset` lies in the gap before the batch, the last offset of that gap.
 * For a batch of offsets 10 to 19, offset 12 gives 19 and offset 5 gives 9.
 */
const nextEdge = (batch: StateBatch, offset: number): number =>
  batch.firstOffset > offset ? batch.firstOffset - 1 : batch.lastOffset

const withOffsets = (batch: StateBatch, firstOffset: number, lastOffset: number): StateBatch =>
  batch.firstOffset === firstOffset && batch.lastOffset === lastOffset ? batch : { ...batch, firstOffset, lastOffset }

function append(batches: StateBatch[], batch: StateBatch): void {
  const previous = batches.at(-1)
  if (previous?.lastOffset !== batch.firstOffset - 1 || compare(previous, batch) !== 0) batches.push(batch)
  else batches[batches.length - 1] = { ...previous, lastOffset: batch.lastOffset }
}
