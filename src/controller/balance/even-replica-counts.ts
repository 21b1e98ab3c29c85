import { evenOut } from './even-out.ts'
import type { Layout, PlannedBroker, PlannedPartition } from './layout.ts'

export interface Choice {
  /**
   * Returns whether any replica can move from broker `from` to broker `to`. The planner calls this very often, so it
   * must be fast.
   */
  canMove(from: PlannedBroker, to: PlannedBroker): boolean
  /**
   * Returns the partition whose replica should move from broker `from` to broker `to`, or undefined if no replica can
   * move.
   */
  choose(from: PlannedBroker, to: PlannedBroker): PlannedPartition | undefined
}

/**
 * Evens out the number of replicas per broker. If broker A cannot give a replica directly to broker C, A may give one
 * to B while B gives another to C. If one move in such a chain is impossible, the chain's earlier moves are undone.
 */
export function evenReplicaCounts(layout: Layout, { canMove, choose }: Choice): void {
  let taken: { from: PlannedBroker; to: PlannedBroker; partition: PlannedPartition }[] = []
  evenOut({
    members: layout.members,
    load: ({ held }) => held.size,
    canMove,
    take: ({ from, to }) => {
      const partition = choose(from, to)
      if (partition === undefined) return false
      layout.move(partition, from, to)
      taken.push({ from, to, partition })
      return true
    },
    undo: () => {
      for (const { from, to, partition } of taken.toReversed()) layout.move(partition, to, from)
      taken = []
    },
    commit: () => {
      taken = []
    },
  })
}
