import { evenReplicaCounts } from './even-replica-counts.ts'
import { Layout, lowest, type PlannedBroker, type PlannedPartition } from './layout.ts'
import type { Move, PlanView } from './view.ts'

/** Returns whether a broker is in the ISR of a partition. */
export type InSync = (index: number, brokerId: number) => boolean

/**
 * Plans the reassignments that give every partition of a topic `factor` replicas. New replicas go to brokers with few
 * replicas, if possible in racks that the partition does not use yet. When the factor falls, replicas that are out of
 * sync are removed first, and the preferred leader stays if it is in sync. Among the other replicas, those that share a
 * rack go first, and then those on brokers with many replicas. No remaining replica is moved. Returns undefined if too
 * few brokers are available.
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
 * Evens out the number of replicas per broker in a plan that changes a topic's replication factor. It changes only
 * which brokers gain a new replica or lose an existing one, so the amount of data to copy stays the same.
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
 * Returns whether a planned replica can be placed on broker `to` instead of `from` without copying more data. That is
 * so if neither broker holds the partition yet, or if both hold it and `to` is in sync.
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

function grow(layout: Layout, partition: PlannedPartition): boolean {
  const to = lowest(layout.members, (member) =>
    member.held.has(partition) ? undefined : [layout.inRack(partition, member.rack), member.held.size, member.bytes],
  )
  if (to !== undefined) layout.add(partition, to)
  return to !== undefined
}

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
