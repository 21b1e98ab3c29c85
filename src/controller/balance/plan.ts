import { drain, spreadOverRacks } from './drain.ts'
import { evenBytes } from './even-bytes.ts'
import { evenLeaders } from './even-leaders.ts'
import { evenReplicas } from './even-replicas.ts'
import { byName, Layout } from './layout.ts'
import type { Move, PlanView } from './view.ts'

/** The planner repeats its balancing steps until the plan stops changing, but at most this many times. */
const MAX_ROUNDS = 10

/**
 * Plans the reassignments that balance a cluster, while copying few replicas. In a balanced cluster:
 * - Each partition has all its replicas on available brokers, in as many racks as possible.
 * - The brokers hold about the same number of bytes.
 * - Replica counts differ by at most one between brokers, as far as racks allow. So do preferred leader counts.
 *
 * The same input always gives the same plan. Once a plan has been applied, the next plan is empty.
 *
 * The most urgent reassignments come first: those of partitions that have lost a broker, then those that copy data,
 * then those that only reorder replicas.
 */
export function planRebalance(view: PlanView): Move[] {
  const layout = new Layout(view)
  if (layout.members.length === 0) return []
  drain(layout)
  for (let round = 0; round < MAX_ROUNDS; round++) {
    const before = copyOf(layout)
    spreadOverRacks(layout)
    evenReplicas(layout)
    evenLeaders(layout)
    evenBytes(layout)
    if (copyOf(layout) === before) break
  }
  return layout.moves().sort((one, other) => urgency(layout, one) - urgency(layout, other) || byName(one, other))
}

/**
 * Returns the ids of the brokers that gain a replica in this reassignment, and so have to copy the partition's data.
 */
export const copied = ({ from, to }: Pick<Move, 'from' | 'to'>): number[] => to.filter((id) => !from.includes(id))

function urgency(layout: Layout, move: Move): number {
  if (move.from.some((id) => layout.broker(id).role === 'drained')) return 0
  return copied(move).length > 0 ? 1 : 2
}

const copyOf = ({ partitions }: Layout): string => partitions.map(({ replicas }) => replicas.join()).join(';')
