import { type Layout, lowest, type PlannedBroker, type PlannedPartition } from './layout.ts'

/** How much the data sizes of two brokers may differ, as a fraction of the average data size per broker. */
const TOLERANCE = 0.1
/** Two brokers count as balanced if the sizes of their data differ by no more than this many bytes. */
const SMALL_GAP = 64 * 1024 * 1024
/**
 * Moving a replica means copying its data, so a move must improve the balance by at least this much to be worthwhile.
 * The value is a fraction of the average bytes per broker.
 */
const MIN_IMPROVEMENT = 0.02
/**
 * Limits the search for a replica swap between two brokers. On the broker with more data, the search tries only the
 * largest replicas: this many leaders and this many followers.
 */
const MAX_CANDIDATES = 200
const MAX_STEPS = 10_000

interface Swap {
  readonly there: PlannedPartition
  readonly back: PlannedPartition
}

/**
 * Balances the disk usage of the brokers by swapping large replicas for small ones. A follower is swapped only for a
 * follower, and a leader only for a leader, so each broker keeps its numbers of replicas and leaders.
 */
export function evenBytes(layout: Layout): void {
  const { members } = layout
  const mean = members.reduce((sum, { bytes }) => sum + bytes, 0) / members.length
  for (let step = 0; step < MAX_STEPS && mean > 0; step++) if (!stepNearer(layout, mean)) return
}

function stepNearer(layout: Layout, mean: number): boolean {
  const members = layout.members.toSorted((one, other) => other.bytes - one.bytes)
  for (const from of members) {
    for (const to of members.toReversed()) {
      if (from.bytes - to.bytes <= Math.max(SMALL_GAP, TOLERANCE * mean)) break
      const swap = bestSwap(layout, from, to, MIN_IMPROVEMENT * mean)
      if (swap === undefined) continue
      layout.move(swap.there, from, to)
      layout.move(swap.back, to, from)
      return true
    }
  }
  return false
}

function bestSwap(layout: Layout, from: PlannedBroker, to: PlannedBroker, worth: number): Swap | undefined {
  const gap = from.bytes - to.bytes
  const swaps = [true, false].flatMap((leads) => {
    const there = movable(layout, from, to, leads).slice(0, MAX_CANDIDATES)
    const back = movable(layout, to, from, leads)
    return there.flatMap((one) => {
      const other = nearest(back, one.bytes - gap / 2)
      return other === undefined ? [] : [{ there: one, back: other }]
    })
  })
  return lowest(swaps, ({ there, back }) => {
    const shift = there.bytes - back.bytes
    const rest = Math.abs(gap - 2 * shift)
    return gap - rest < worth ? undefined : [rest, layout.cost(there, from, to) + layout.cost(back, to, from)]
  })
}

/** Returns the partitions whose replica can move from broker `from` to broker `to`, largest first. */
function movable(layout: Layout, from: PlannedBroker, to: PlannedBroker, leads: boolean): PlannedPartition[] {
  return [...from.held]
    .filter((partition) => from.leads.has(partition) === leads && layout.canMove(partition, from, to))
    .sort((one, other) => other.bytes - one.bytes)
}

/** Returns the partition whose size is nearest to `bytes`. The list `sorted` must be in descending order of size. */
function nearest(sorted: readonly PlannedPartition[], bytes: number): PlannedPartition | undefined {
  let low = 0
  let high = sorted.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (sorted[middle]!.bytes > bytes) low = middle + 1
    else high = middle
  }
  return lowest(sorted.slice(Math.max(0, low - 1), low + 1), (partition) => [Math.abs(partition.bytes - bytes)])
}
