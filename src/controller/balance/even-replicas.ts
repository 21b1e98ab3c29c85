import { evenReplicaCounts } from './even-replica-counts.ts'
import { type Layout, lowest, type PlannedBroker, type PlannedPartition } from './layout.ts'

/** Evens out the number of replicas per broker, and copies as few replicas as possible. */
export function evenReplicas(layout: Layout): void {
  evenReplicaCounts(layout, {
    canMove: (from, to) => {
      for (const partition of from.held) if (layout.canMove(partition, from, to)) return true
      return false
    },
    choose: (from, to) => bestPartition(layout, from, to),
  })
}

/**
 * Chooses the partition whose replica should move from broker `from` to broker `to`. The first aim is to copy few
 * replicas. For example, redirecting a replica that the plan already moves needs no extra copy. The second aim is to
 * spread each topic evenly, and the third is to even out the disk usage of the two brokers.
 */
function bestPartition(layout: Layout, from: PlannedBroker, to: PlannedBroker): PlannedPartition | undefined {
  const gap = from.bytes - to.bytes
  return lowest(from.held, (partition) => {
    if (!layout.canMove(partition, from, to)) return undefined
    const { topic, bytes } = partition
    const surplus = (from.heldByTopic.get(topic) ?? 0) - (to.heldByTopic.get(topic) ?? 0)
    return [layout.cost(partition, from, to), -surplus, Math.abs(gap - 2 * bytes)]
  })
}
