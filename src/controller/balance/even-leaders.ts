import { evenOut, type Step } from './even-out.ts'
import { type Layout, lowest, type PlannedBroker, type PlannedPartition } from './layout.ts'

/**
 * Evens out the number of preferred leaders per broker. The first step is to reorder replica lists, which moves no
 * data. Where reordering is not enough, as with single-replica partitions, replicas are swapped between brokers.
 */
export function evenLeaders(layout: Layout): void {
  takeLeadsFromDrained(layout)
  rotate(layout)
  while (exchange(layout)) rotate(layout)
}

/** Moves preferred leadership off the brokers that are being drained, to other replicas of the same partitions. */
function takeLeadsFromDrained(layout: Layout): void {
  for (const partition of layout.partitions) {
    const first = partition.replicas[0]
    if (partition.frozen || first === undefined || layout.broker(first).role !== 'drained') continue
    const successor = lowest(
      partition.replicas.map((id) => layout.broker(id)),
      ({ role, leads }) => (role === 'member' ? [leads.size] : undefined),
    )
    if (successor !== undefined) layout.lead(partition, successor)
  }
}

function rotate(layout: Layout): void {
  let taken: { partition: PlannedPartition; before: readonly number[] }[] = []
  evenOut({
    members: layout.members,
    load: ({ leads }) => leads.size,
    canMove: (from, to) => transferable(from, to).next().value !== undefined,
    take: ({ from, to }) => {
      const partition = lowest(transferable(from, to), (candidate) => [rotationCost(candidate, to)])
      if (partition === undefined) return false
      taken.push({ partition, before: partition.replicas })
      layout.lead(partition, to)
      return true
    },
    undo: () => {
      for (const { partition, before } of taken.toReversed()) {
        layout.lead(partition, layout.broker(before[0]!))
        partition.replicas = [...before]
      }
      taken = []
    },
    commit: () => {
      taken = []
    },
  })
}

/** Yields the partitions whose preferred leadership could pass from broker `from` to broker `to`. */
function* transferable(from: PlannedBroker, to: PlannedBroker): Generator<PlannedPartition, undefined> {
  for (const partition of from.leads) if (!partition.frozen && to.held.has(partition)) yield partition
}

/**
 * Returns the cost of making broker `to` the partition's preferred leader. The costs favor small reassignment plans:
 * - 0 if the change restores the original preferred leader
 * - 1 if the partition is already in the plan
 * - 2 if the change adds the partition to the plan
 */
function rotationCost({ original, replicas }: PlannedPartition, to: PlannedBroker): number {
  if (original[0] === to.id) return 0
  return replicas.some((id, i) => id !== original[i]) ? 1 : 2
}

/**
 * Evens out leadership by swapping two replicas. A broker that leads many partitions gives a leader replica to a broker
 * that leads few, and takes a follower replica in return. Returns false if no swap is possible.
 */
function exchange(layout: Layout): boolean {
  const members = layout.members.toSorted((one, other) => other.leads.size - one.leads.size)
  for (const from of members) {
    for (const to of members.toReversed()) {
      if (from.leads.size - to.leads.size < 2) break
      if (exchangeBetween(layout, { from, to })) return true
    }
  }
  return false
}

function exchangeBetween(layout: Layout, { from, to }: Step): boolean {
  const there = lowest(from.leads, (partition) =>
    layout.canMove(partition, from, to) ? [layout.cost(partition, from, to)] : undefined,
  )
  const back = lowest(to.held, (partition) =>
    !to.leads.has(partition) && layout.canMove(partition, to, from) ? [layout.cost(partition, to, from)] : undefined,
  )
  if (there === undefined || back === undefined) return false
  layout.move(there, from, to)
  layout.move(back, to, from)
  return true
}
