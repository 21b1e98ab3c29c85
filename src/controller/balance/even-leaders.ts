import { evenOut, type Step } from './even-out.ts'
import { type Layout, lowest, type PlannedBroker, type PlannedPartition } from './layout.ts'

/**
 * Evens out the number of preferred leaders per broker. Usually it is enough to reorder the replicas of partitions,
 * which moves no data. Reordering cannot change the leader of a partition that has a single replica. If such partitions
 * prevent a balance, two brokers exchange replicas.
 */
export function evenLeaders(layout: Layout): void {
  demoteDrained(layout)
  rotate(layout)
  while (exchange(layout)) rotate(layout)
}

/**
 * If a partition's preferred leader is a broker that is being drained, chooses another of the partition's replicas as
 * the preferred leader. Only replicas on the brokers in `layout.members` can be chosen.
 */
function demoteDrained(layout: Layout): void {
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
 * Returns the cost of making broker `to` the preferred leader of a partition in a reassignment plan. The cost is 0 if
 * this restores the partition's original preferred leader, 1 if the plan changes the partition anyway, and 2 otherwise.
 */
function rotationCost({ original, replicas }: PlannedPartition, to: PlannedBroker): number {
  if (original[0] === to.id) return 0
  return replicas.some((id, i) => id !== original[i]) ? 1 : 2
}

/**
 * Swaps two replicas between a broker that leads many partitions and a broker that leads few. A leader replica moves to
 * the broker that leads few, and a follower replica of another partition moves in the opposite direction. Returns false
 * if no such swap is possible.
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
