import { evenReplicaCounts } from './even-replica-counts.ts'
import { Layout, lowest, type PlannedBroker, type PlannedPartition } from './layout.ts'
import type { Move, PlanView } from './view.ts'

/** Returns whether a broker is in the ISR of a partition. */
export type InSync = (index: number, brokerId: number) => boolean

/**
 * Plans the reassignments that change a topic's replication factor to `factor`. The plan only adds or removes replicas,
 * and never moves one. Returns undefined if too few brokers are available.
 */
export function planFactor(view: PlanView, topic: string, factor: number, inSync: InSync): Move[] | undefined {
  const layout = new Layout(view)
  for (const partition of layout.partitions) {
    if (partition.topic !== topic || partition.frozen) continue
    while (partition.replicas.length < factor) if (!grow(layout, partition)) return undefined
    while (partition.replicas.length > factor) shrink(layout, partition, inSync)
  }
  even(layout, topic, inSync)
  return layout.moves()
}

/**
 * Adjusts a plan for changing a topic's replication factor, so that the brokers end up with similar replica counts. The
 * adjustment only changes which brokers gain or lose a replica, so no extra data has to be copied.
 */
function even(layout: Layout, topic: string, inSync: InSync): void {
  const changed = layout.partitions.filter((one) => one.topic === topic && one.replicas.length !== one.original.length)
  const free = (from: PlannedBroker, to: PlannedBroker) =>
    changed.find(
      (partition) =>
        from.held.has(partition) &&
        !from.leads.has(partition) &&
        layout.canMove(partition, from, to) &&
        isEquallyGood(layout, partition, from, to, inSync),
    )
  evenReplicaCounts(layout, { canMove: (from, to) => free(from, to) !== undefined, choose: free })
}

/**
 * Returns whether a replica can go on broker `to` instead of `from` without extra copying. There are two such cases:
 * - Neither broker has the partition yet, so the data must be copied either way.
 * - Both brokers have the partition, and `to` is in sync.
 */
function isEquallyGood(
  layout: Layout,
  partition: PlannedPartition,
  from: PlannedBroker,
  to: PlannedBroker,
  inSync: InSync,
): boolean {
  if (layout.cost(partition, from, to) !== 0) return false
  return !partition.original.includes(to.id) || inSync(partition.index, to.id)
}

/**
 * Adds a replica to a partition. Prefers a rack that the partition does not use yet, and then a broker with few
 * replicas. Returns false if no broker is available.
 */
function grow(layout: Layout, partition: PlannedPartition): boolean {
  const to = lowest(layout.members, (member) =>
    member.held.has(partition) ? undefined : [layout.inRack(partition, member.rack), member.held.size, member.bytes],
  )
  if (to !== undefined) layout.add(partition, to)
  return to !== undefined
}

/**
 * Removes the least useful replica of a partition. In order of priority, this function picks a replica that:
 * 1. is out of sync,
 * 2. is not the preferred leader,
 * 3. shares its rack with another replica,
 * 4. is on a heavily loaded broker.
 */
function shrink(layout: Layout, partition: PlannedPartition, inSync: InSync): void {
  const brokers = partition.replicas.map((id) => layout.broker(id))
  const from = lowest(brokers, ({ id, rack, held, leads, bytes }) => [
    inSync(partition.index, id) ? 1 : 0,
    leads.has(partition) ? 1 : 0,
    -layout.inRack(partition, rack),
    -held.size,
    -bytes,
  ])
  layout.remove(partition, from!)
}
