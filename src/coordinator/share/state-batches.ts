import type { StateBatch } from '../../../protocol/share/state.ts'

/** Writes may arrive out of order. Delivery counts only grow, and within one delivery so do the numbers of states. */
const compare = (one: StateBatch, other: StateBatch): number =>
  one.deliveryCount - other.deliveryCount || one.deliveryState - other.deliveryState

/**
 * Returns the state of each offset from `startOffset` on, as sorted batches without overlaps. Where batches overlap,
 * the one that is further in its deliveries counts. Equal neighbours are joined.
 */
export function combineBatches(batches: readonly StateBatch[], startOffset: number): StateBatch[] {
  const valid = batches.filter(({ firstOffset, lastOffset }) => lastOffset >= Math.max(firstOffset, startOffset))
  return combine(valid, 0, valid.length)
    .map((batch) => (batch.firstOffset < startOffset ? { ...batch, firstOffset: startOffset } : batch))
    .filter(({ lastOffset }) => lastOffset >= startOffset)
}

/** Works like a merge sort, so that many overlaps cost no quadratic time. */
function combine(batches: readonly StateBatch[], from: number, to: number): StateBatch[] {
  if (to - from <= 1) return batches.slice(from, to)
  const middle = (from + to) >>> 1
  return overlay(combine(batches, from, middle), combine(batches, middle, to))
}

function overlay(left: readonly StateBatch[], right: readonly StateBatch[]): StateBatch[] {
  const result: StateBatch[] = []
  let offset = Number.NEGATIVE_INFINITY
  for (let l = 0, r = 0; l < left.length || r < right.length; ) {
    const next = [left[l], right[r]].filter((batch) => batch !== undefined)
    const first = Math.max(offset, Math.min(...next.map(({ firstOffset }) => firstOffset)))
    const last = Math.min(
      ...next.map((batch) => (batch.firstOffset > first ? batch.firstOffset - 1 : batch.lastOffset)),
    )
    const covering = next.filter(({ firstOffset }) => firstOffset <= first)
    append(result, { ...covering.sort(compare).at(-1)!, firstOffset: first, lastOffset: last })
    offset = last + 1
    if (left[l]?.lastOffset === last) l++
    if (right[r]?.lastOffset === last) r++
  }
  return result
}

function append(batches: StateBatch[], batch: StateBatch): void {
  const previous = batches.at(-1)
  if (previous?.lastOffset !== batch.firstOffset - 1 || compare(previous, batch) !== 0) batches.push(batch)
  else batches[batches.length - 1] = { ...previous, lastOffset: batch.lastOffset }
}
