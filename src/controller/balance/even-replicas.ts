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
 * Chooses the partition whose replica should move from broker `from` to broker `to`. The aims, in order of priority,
 * are to copy few replicas, to spread each topic evenly, and to even out the two brokers' disk usage.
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
